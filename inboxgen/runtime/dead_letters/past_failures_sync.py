# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Keeps the row of a redelivered message up to date, and deletes it after success."""

from collections.abc import Callable
from functools import partial
from typing import Generic, TypeVar

import sqlalchemy as sa
from sqlalchemy.orm import Session

from ..consume.own_work_sync import in_transaction
from ..inbox.definition import Key
from ..inbox.outcomes import Report
from ..sessions.factories_sync import Factory, require_factory, unscoped
from ..sessions.flavor_sync import core_connection
from .failure import AmbiguousLetter, MismatchLetter, Noted
from .status import ATOMICITY_ERRORS, MISMATCH, STATE_ERRORS
from .store import DeadLetters
from .writes_sync import write_with_retries

_K = TypeVar("_K", bound=Key)
_S = TypeVar("_S", bound=Session)
_M = TypeVar("_M")
_R = TypeVar("_R")

_SCHEMAS = "schema_translate_map"


class PastFailures(Generic[_K]):
    """The row that counted a delivery's earlier failures, if it is `noted`.

    `consumer` is the stored name. `content` is the message's key and fingerprint, if
    its consumer compares content.
    """

    def __init__(
        self,
        letters: DeadLetters[_K],
        sessions: Session | Factory,
        consumer: str,
        noted: Noted | None,
        content: tuple[_K, str] | None = None,
    ) -> None:
        self._letters = letters
        if noted is not None:  # otherwise, there is no row to work on
            self._sessions = require_factory(sessions, "a delivery with `noted`")
        self._noted = noted
        self._content = content
        self._accepted_as: str | None = None
        if noted is not None and letters.fingerprints:
            self._accepted_as = letters.fingerprints.accepted_consumer(consumer, noted)
        self.consumer = self._accepted_as or consumer  # the name to write in the marker

    def delete_with(
        self, handler: Callable[[_S, _M], _R], *, is_brief: bool = False
    ) -> Callable[[_S, _M], _R]:
        """Wrap `handler` so that its transaction also deletes the row.

        That happens first, because a handler may change the role or the search path.
        But MariaDB also locks the gap before the row, where others insert theirs, so
        there it happens last, unless the handler `is_brief`.
        """
        if self._noted is None:
            return handler
        delete = self._letters.delete(self._noted.letter)
        bind = self._letters.inbox.bind

        def delete_and_handle(session: _S, message: _M) -> _R:
            connection = session.connection(bind_arguments=dict(bind))
            # The dialect's name is "mysql" if the URL says so.
            if is_brief or not getattr(connection.dialect, "is_mariadb", False):
                connection.execute(delete)
                return handler(session, message)
            # The handler may select a tenant's schema in these options.
            schemas = core_connection(connection).get_execution_options().get(_SCHEMAS)
            result = handler(session, message)
            connection.execute(delete, execution_options={_SCHEMAS: schemas})
            return result

        return delete_and_handle

    def delete_with_completion(
        self, complete: Callable[[_S, _M], _R]
    ) -> Callable[[_S, _M], _R]:
        """Wrap the last transaction of an external effect, which calls no handler."""
        return self.delete_with(complete, is_brief=True)

    def forget_error(self) -> None:
        """Erase the row's error, because an attempt at an external effect begins.

        If that attempt never reports back, an operator must not mistake an earlier
        "connection refused" for its result. The commands compare the error with the
        claim, but cannot find that of a row without a current key. In the claim's
        transaction, this could deadlock with `drop`, which locks the row first.
        """
        if self._noted is None:
            return
        column = self._letters.column
        is_state = sa.or_(*map(column.error_class.endswith, STATE_ERRORS))
        update = self._letters.update(self._noted.letter).where(
            column.error.is_not(None), column.error_class.is_(None) | ~is_state
        )
        erase = update.values({column.error_class: None, column.error: None})
        write_with_retries(
            self._letters.inbox,
            unscoped(self._sessions),  # like the claim
            lambda connection: connection.execute(erase),
        )

    def delete_if_done(self, report: Report[_R]) -> Report[_R]:
        """Delete the row if another delivery processed the message."""
        if self._noted is not None and self._is_done(report):
            is_proven = self._proven_rows(report)
            delete = self._letters.delete(self._noted.letter).where(is_proven)
            write_with_retries(
                self._letters.inbox,
                self._sessions,
                lambda connection: connection.execute(delete),
            )
        return report

    def _is_done(self, report: Report[_R]) -> bool:
        if report.status == "lease lost":
            # With a `retry_after`, the worker that took over has not finished.
            return report.retry_after is None
        is_unproven = isinstance(self._noted, MismatchLetter | AmbiguousLetter)
        return report.status == "duplicate" and not is_unproven

    def _proven_rows(self, report: Report[_R]) -> sa.ColumnElement[bool]:
        """Return the condition under which the marker proves the row's effect."""
        letters = self._letters
        column = letters.column
        broke_atomicity = sa.or_(*map(column.error_class.endswith, ATOMICITY_ERRORS))
        is_proven: sa.ColumnElement[bool] = (
            column.error_class.is_(None) | ~broke_atomicity
        )
        if self._accepted_as:
            return is_proven
        is_proven &= column.reason != MISMATCH
        if letters.fingerprints and self._content and report.status == "duplicate":
            key, fingerprint = self._content
            covered_rows = partial(
                letters.fingerprints.covered_rows,
                letters=letters,
                consumer=self.consumer,
                key=key,
                fingerprint=fingerprint,
            )
            is_proven &= in_transaction(letters.inbox, self._sessions, covered_rows)
        return is_proven
