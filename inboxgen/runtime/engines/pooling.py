"""Disables named prepared statements, which can silently change what is stored.

- Every client connection numbers its prepared statements in the same way. After a
  transaction pooler moves a client to another server connection, a name can refer to
  another client's statement, which then runs without any error.
- With or without a pooler, a statement keeps its parameters' types after a migration
  has changed the columns, so values are still converted to the old types.
"""

from logging import Logger
from typing import Any

from sqlalchemy import make_url
from sqlalchemy.engine import ExceptionContext

from .socket_internals import pg8000_pid

# invalid_sql_statement_name and duplicate_prepared_statement
_NAME_ERRORS = ("26000", "42P05")


def connect_args_for(url: str) -> dict[str, object]:
    """Return the driver arguments that disable named prepared statements."""
    driver = make_url(url).get_driver_name()
    if driver in ("psycopg", "psycopg_async"):
        return {"prepare_threshold": None}
    if driver == "asyncpg":
        return {
            "statement_cache_size": 0,
            "prepared_statement_cache_size": 0,
            "prepared_statement_name_func": lambda: "",
        }
    return {}


def announced_pid(driver: Any) -> object:
    """Return the process id that the server sent when the connection was opened."""
    if hasattr(driver, "get_server_pid"):  # asyncpg
        return driver.get_server_pid()
    if hasattr(driver, "info"):  # psycopg and psycopg2
        return driver.info.backend_pid
    return pg8000_pid(driver)


class NameErrorReporter:
    """Logs the fix when the server first rejects the name of a prepared statement."""

    def __init__(self, log: Logger) -> None:
        self._log = log
        self._has_logged = False

    def report(self, context: ExceptionContext) -> None:
        """Check an error. This is a listener for the event `handle_error`."""
        sqlstate = getattr(context.original_exception, "sqlstate", None)
        if self._has_logged or sqlstate not in _NAME_ERRORS:
            return
        self._has_logged = True
        self._log.error(
            "A prepared statement is missing or already exists. Behind a transaction "
            "pooler, a handler can then run the wrong statement. Create the engine "
            "with connect_args=%s.pooling.connect_args_for(url) (for "
            "psycopg: prepare_threshold=None). PgBouncer's max_prepared_statements "
            "also prevents this, but its statements keep old column types, which can "
            "truncate values. With it, stop the consumers for each migration, and run "
            "RECONNECT and WAIT_CLOSE in PgBouncer before you start them.",
            self._log.name,  # that of the generated package `operations`
        )
