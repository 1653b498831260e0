# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Writes dead letters in transactions of their own, and retries write conflicts."""

import time
from collections.abc import Callable
from random import uniform
from typing import TypeVar

from sqlalchemy import Connection
from sqlalchemy.exc import StatementError

from ..claims.classifier import Fault
from ..consume.own_work_sync import in_transaction
from ..inbox.definition import InboxDefinition, Key
from ..sessions.factories_sync import Factory
from .failure import Change
from .letter import Letter, Values
from .status import Transition
from .store import DeadLetters
from .writing import write_letter

_K = TypeVar("_K", bound=Key)
_R = TypeVar("_R")

# Simultaneous copies of a message race to insert its row, and race again whenever one
# of them deletes it. Every conflict means that another copy has made progress.
_WRITE_ATTEMPTS = 30
_MAX_WRITE_PAUSE = 0.05  # seconds
_WRITE_CONFLICTS = (Fault.RETRY, Fault.UNIQUE_OTHER)


def change_letter(
    letters: DeadLetters[_K],
    sessions: Factory,
    letter: Letter,
    transition: Transition,
    details: Values | None = None,
) -> Change:
    """Apply `transition` in its own transaction.

    `details` are the columns that describe the latest failure.
    """

    def write(connection: Connection) -> Change:
        return write_letter(connection, letters, letter, transition, details)

    return write_with_retries(letters.inbox, sessions, write)


def write_with_retries(
    inbox: InboxDefinition, sessions: Factory, write: Callable[[Connection], _R]
) -> _R:
    """Run `write` in its own transaction, and again after a write conflict."""
    attempt = 1
    while True:
        try:
            return in_transaction(inbox, sessions, write)
        except StatementError as error:
            error.hide_parameters = True  # they include the message body
            is_conflict = inbox.classifier.diagnose(error) in _WRITE_CONFLICTS
            if attempt == _WRITE_ATTEMPTS or not is_conflict:
                raise
            inbox.log.info("retrying the write of a dead letter: %s", error.orig)
        time.sleep(uniform(0, _MAX_WRITE_PAUSE))
        attempt += 1
