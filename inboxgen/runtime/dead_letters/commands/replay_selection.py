"""Chooses the dead letters of a replay, and their order."""

from argparse import Namespace
from datetime import datetime
from typing import NamedTuple

import sqlalchemy as sa

from ...operations.status.state import FINISHED_STATES, LetterRow, State, Status
from ..status import DEAD
from .selection import Selection
from .with_letters import MessagesWithLetters


class Selected(NamedTuple):
    """The dead letters to replay, in order."""

    ids: list[int]
    consumers: set[str]  # by stored name


def select_for_replay(
    connection: sa.Connection,
    messages: MessagesWithLetters,
    options: Namespace,
    *,
    is_webhook: bool,
) -> Selected:
    """Return the rows that the command names, or those that --all selects."""
    selection = Selection(connection, messages, options)
    if not options.all:
        named = selection.statuses(connection, options.ids)
        return Selected(options.ids, {status.consumer for status in named})

    order: list[tuple[bool, datetime, int]] = []
    consumers: set[str] = set()
    for status in selection.statuses(connection):
        letter = status.letter
        if letter and _needs_replay(letter, status, is_webhook=is_webhook):
            # The items of a request are not inserted in their own order.
            arrival = letter.first_at if is_webhook else datetime.min
            # A message that crashed a process may crash this one too, so it goes last.
            order.append((letter.may_have_crashed, arrival, letter.id))
            consumers.add(letter.consumer)
    return Selected([letter_id for _, _, letter_id in sorted(order)], consumers)


def _needs_replay(letter: LetterRow, status: Status, *, is_webhook: bool) -> bool:
    if letter.state == DEAD:
        return True
    if is_webhook:  # A provider may never resend a failing message.
        return status.state is not State.RUNNING
    # A redriven message looks like a first delivery, so its success leaves its row.
    # The replay deletes that row, and the marker keeps the handler from running.
    return status.alerts or status.state in FINISHED_STATES
