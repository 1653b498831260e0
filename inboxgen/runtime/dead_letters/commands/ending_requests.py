"""Deletes the webhook requests of an event that a command has ended."""

from collections.abc import Iterable

import sqlalchemy as sa

from ...operations.status.state import HoldingRequest
from ..table import LetterTable


def end_requests(
    connection: sa.Connection, letters: LetterTable, requests: Iterable[HoldingRequest]
) -> None:
    """Delete the removable requests, except those that a worker has taken since."""
    # One by one, so that InnoDB locks no range of the queue.
    for request in requests:
        if request.is_removable:
            connection.execute(letters.delete(request.identity))
