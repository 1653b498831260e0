"""Keeps the commands from reporting one attempt's error as the result of another.

An operator decides by that error whether to repeat an external effect. The invariant:
while a claim may have had an effect, a dead letter's error is listed, counted and
selected only if the claim's latest attempt raised it.

Every attempt gives the claim a lease and a new fencing token. Only the knowledge that
no attempt had an effect clears the lease. An error that leaves the result unknown is
stored with its attempt's token, so the order of the writes does not matter.
"""

from collections.abc import Sequence

import sqlalchemy as sa

from ...operations.status.state import MarkerRow
from ..attempts.stored_errors import stored_token
from ..letter import Row
from ..status import STATE_ERRORS
from .letters import ROWS_PER_QUERY
from .with_letters import MessagesWithLetters


def is_unconfirmed(row: Row, marker: MarkerRow | None) -> bool:
    """Return whether the row's error may not be the result of its claim.

    That includes the errors of release 0.22 and earlier, which stored no token.
    """
    if row["error"] is None or marker is None or marker.leased_until is None:
        return False
    if marker.state == "done" and (row["error_class"] or "").endswith(STATE_ERRORS):
        return False  # It explains why the row remains, and no attempt can follow.
    return marker.token is None or stored_token(row["error"]) != marker.token


def find_unconfirmed(
    connection: sa.Connection, messages: MessagesWithLetters, ids: Sequence[int]
) -> set[int]:
    """Return those of these dead letters whose error is unconfirmed."""
    found: set[int] = set()
    if messages.markers.state is None:  # The inbox has no claims.
        return found
    for start in range(0, len(ids), ROWS_PER_QUERY):
        page = ids[start : start + ROWS_PER_QUERY]
        # Read the errors first, so that no claim is older than its row's error.
        rows = messages.letters.select(connection, ["id", "error", "error_class"], page)
        markers = {
            status.letter.id: status.marker
            for status in messages.find_letters(connection, page)
            if status.letter
        }
        found.update(
            row["id"] for row in rows if is_unconfirmed(row, markers.get(row["id"]))
        )
    return found
