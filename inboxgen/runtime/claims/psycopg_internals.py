"""PostgreSQL's hold on psycopg, whose pipeline saves the hold's round trips.

psycopg's own pipeline() is not used, because leaving it has two harmful effects. After
an interruption, it can wait forever for a lock or a reply. It also sends a Flush, which
stops the server's timer for idle_in_transaction_session_timeout.

This module uses psycopg's private `_pipeline` and `_sync_gen`. If either is renamed,
the only cost is more round trips.
"""

from collections.abc import Callable, Generator
from contextlib import suppress
from functools import partial
from typing import Any

from .errors import AtomicityError
from .hold_statements import Send
from .postgresql_hold import CLOSE, DECLARE, CursorHold
from .sqlalchemy_internals import wait_for

_IDLE, _IN_TRANSACTION = 0, 2  # libpq's PQTRANS_IDLE and PQTRANS_INTRANS
_IN_PIPELINE = (
    "SQLAlchemy cannot read the result of a claim inside psycopg's pipeline(). Claim "
    "the message before the pipeline begins."
)


class PsycopgHold(CursorHold):
    """Sends DECLARE with BEGIN and the claim, and CLOSE with COMMIT."""

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        if self._is_in_pipeline():
            raise AtomicityError(_IN_PIPELINE, misconfigured=True)
        return super()._send_claim(send, cursor, sql, context)

    def _declare_and_send(self, send: Send, sql: str) -> None:
        # SQLAlchemy's async cursor would look for the rows before a pipeline has ended.
        if self._returns_rows and self._dialect.is_async:
            super()._declare_and_send(send, sql)
        else:
            self._send_together(DECLARE, partial(send, sql))

    def _declare(self) -> None:
        self._send_together(DECLARE, lambda: None)  # with any BEGIN

    def _close_and_commit(self) -> None:
        """Send CLOSE and COMMIT together. If CLOSE fails, the server skips COMMIT."""
        if self._is_in_pipeline():
            super()._close_and_commit()
        else:
            commit = partial(_execute, "COMMIT", self._dialect, self._driver)
            self._send_together(CLOSE, commit)

    def _is_in_pipeline(self) -> bool:
        return bool(self._driver.pgconn.pipeline_status)

    def _send_together(self, sql: str, send_next: Callable[[], None]) -> None:
        """Use psycopg's pipeline, and never keep a connection that is still in it."""
        dialect, driver = self._dialect, self._driver
        try:
            _send_in_pipeline(sql, send_next, dialect, driver, self._is_interruption)
        finally:
            # Leave a closed connection to SQLAlchemy, which must detect the disconnect
            # itself in order to replace the pool's other connections.
            if not driver.closed and self._is_in_pipeline():
                self.connection.invalidate()


def _execute(sql: str, dialect: Any, driver: Any, prepare: bool | None = False) -> None:
    """Use psycopg's own cursor, because a `cursor_factory` may not accept `prepare`."""
    cursor = dialect.dbapi.AsyncCursor if dialect.is_async else dialect.dbapi.Cursor
    _result(dialect, cursor(driver).execute(sql, prepare=prepare))


def _send_in_pipeline(
    sql: str,
    send_next: Callable[[], None],
    dialect: Any,
    driver: Any,
    is_interruption: Callable[[BaseException], bool],
) -> None:
    """Send any BEGIN, `sql` and the next statement. An error skips what follows it.

    If replies remain unread, the connection stays in pipeline mode, and must be closed.
    """
    # `driver` can be a tracer's or a wrapper's proxy, which may not forward the
    # assignment to `_pipeline`. A bound method leads to the real connection.
    connection: Any = getattr(driver.pipeline, "__self__", None)
    if not _can_pipeline(connection, dialect):
        _execute(sql, dialect, driver)
        send_next()
        return
    psycopg = dialect.dbapi
    pipeline_class = psycopg.AsyncPipeline if dialect.is_async else psycopg.Pipeline
    pipeline = pipeline_class(connection)
    enter = pipeline.__aenter__ if dialect.is_async else pipeline.__enter__
    _result(dialect, enter())
    try:
        connection._pipeline = pipeline
        pipeline._sync_gen = _send_nothing  # psycopg would wait after its BEGIN.
        try:
            # With prepare=None, psycopg prepares `sql` as it would any other statement,
            # which saves the server much of the cost.
            _execute(sql, dialect, connection, prepare=None)
        finally:
            del pipeline._sync_gen
        send_next()
        _result(dialect, pipeline.sync())
    except BaseException as error:
        if not is_interruption(error):
            with suppress(psycopg.Error):  # The first error is the cause.
                _result(dialect, pipeline.sync())  # Read the remaining replies.
        raise
    finally:
        connection._pipeline = None
        with suppress(psycopg.Error):
            connection.pgconn.exit_pipeline_mode()


def _can_pipeline(connection: Any, dialect: Any) -> bool:
    return (
        "_pipeline" in getattr(connection, "__dict__", ())
        and dialect.dbapi.Pipeline.is_supported()
        # A failed or lost connection must raise its error in the usual way.
        and connection.pgconn.transaction_status in (_IDLE, _IN_TRANSACTION)
    )


def _send_nothing() -> Generator[Any, Any, None]:
    yield from ()


def _result(dialect: Any, result: Any) -> Any:
    return wait_for(result) if dialect.is_async else result
