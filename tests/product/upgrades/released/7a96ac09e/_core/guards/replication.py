"""Detect a COMMIT that PostgreSQL's synchronous standby has not confirmed.

If the wait for the standby is canceled, the COMMIT succeeds with only a warning. A
failover could still undo it, so the message must not be acknowledged.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from sqlalchemy import Connection, event, exc
from sqlalchemy.orm import Session

from ..faults.postgresql import UnconfirmedCommit

# The warning's source function is the same in every language. Only its text is
# available with psycopg2, and when Citus relays it from a worker node.
_ROUTINE = "SyncRepWaitForLSN"
_MESSAGE = "canceling wait for synchronous replication"

# Stops collecting notices.
_Stop = Callable[[], None]


class ConfirmingCommit:
    """Raises a transient error if the enclosed commit did not wait for the standby."""

    def __init__(self, session: Session, connection: Connection) -> None:
        self._session = session
        self._connection = connection
        self._notices: list[str] = []

    def __enter__(self) -> None:
        dialect = self._connection.dialect
        if collect := _COLLECTORS.get(dialect.driver):
            # The pool's `driver_connection` is None for a detached connection.
            dbapi_connection: Any = self._connection.connection.dbapi_connection
            driver = dialect.get_driver_connection(dbapi_connection)
            self._session.info[__name__] = collect(driver, self._notices)

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        _stop_collecting(self._session)
        if error_type is None and any(map(_is_canceled_wait, self._notices)):
            cause = UnconfirmedCommit(
                "the wait for the synchronous standby was canceled, so only the "
                "primary is known to have this commit"
            )
            raise exc.OperationalError("COMMIT", None, cause)


def _is_canceled_wait(notice: str) -> bool:
    return _ROUTINE in notice or _MESSAGE in notice


def _stop_collecting(session: Session) -> None:
    if stop := session.info.pop(__name__, None):
        stop()


def _after_commit(session: Session) -> None:
    """Stop before the pool can give the connection to another session."""
    if __name__ in session.info and not session.in_nested_transaction():
        _stop_collecting(session)


def _collect_from_psycopg(driver: Any, notices: list[str]) -> _Stop:
    def on_notice(notice: Any) -> None:
        notices.append(f"{notice.source_function}: {notice.message_primary}")

    driver.add_notice_handler(on_notice)
    return partial(driver.remove_notice_handler, on_notice)


def _collect_from_asyncpg(driver: Any, notices: list[str]) -> _Stop:
    def on_notice(_connection: object, notice: Any) -> None:
        notices.append(f"{notice.server_source_function}: {notice.message}")

    driver.add_log_listener(on_notice)
    return partial(driver.remove_log_listener, on_notice)


def _collect_from_attribute(driver: Any, notices: list[str]) -> _Stop:
    """Collect what the driver appends to its `notices`, and pass that on afterwards."""
    original = driver.notices
    received: list[object] = []
    driver.notices = received

    def stop() -> None:
        driver.notices = original
        for notice in received:
            original.append(notice)
            notices.append(str(notice))

    return stop


_COLLECTORS: dict[str, Callable[[Any, list[str]], _Stop]] = {
    "psycopg": _collect_from_psycopg,
    "asyncpg": _collect_from_asyncpg,
    "psycopg2": _collect_from_attribute,
    "pg8000": _collect_from_attribute,
}

event.listen(Session, "after_commit", _after_commit)
