"""Sizes the worker's connection pool, and limits how long it waits for the database.

A timeout that is set in the URL, or for the role on PostgreSQL, is left as it is.
"""

from collections.abc import Mapping
from contextlib import closing
from typing import Any

from sqlalchemy import Engine, event, make_url

from ..engines.pooling import announced_pid
from ..engines.setup import EngineSetup
from ..engines.socket_internals import find_socket
from ..support.dialects import dialect_name
from .asyncpg_cache import cache_on_direct_connections

CONNECT_SECONDS = 10
LOCK_SECONDS = 30
_TIMEOUT = {"timeout": CONNECT_SECONDS}
_CONNECT_TIMEOUT = {"connect_timeout": CONNECT_SECONDS}
_SQL_ATTR_LOGIN_TIMEOUT = 103  # defined by ODBC
_TIMEOUTS: dict[str, Mapping[str, object]] = {
    **dict.fromkeys(("psycopg", "psycopg_async", "psycopg2"), _CONNECT_TIMEOUT),
    **dict.fromkeys(("asyncpg", "pg8000", "pyodbc", "aioodbc"), _TIMEOUT),
    **dict.fromkeys(("aiomysql", "asyncmy", "pymysql", "mysqldb"), _CONNECT_TIMEOUT),
    **dict.fromkeys(("mariadbconnector", "mysqlconnector"), _CONNECT_TIMEOUT),
    "pymssql": {"login_timeout": CONNECT_SECONDS},
    # Older versions apply the argument `timeout` to every statement instead.
    "mssqlpython": {"attrs_before": {_SQL_ATTR_LOGIN_TIMEOUT: CONNECT_SECONDS}},
}


class WorkerEngineSetup(EngineSetup):
    """The setup for `concurrency` simultaneous handlers."""

    def __init__(self, concurrency: int) -> None:
        self._concurrency = concurrency

    def options(self, url: str) -> dict[str, object]:
        """Return the pool's size and the driver's arguments."""
        parsed = make_url(url)
        timeouts = _TIMEOUTS.get(parsed.get_driver_name(), {})
        missing = {
            name: value for name, value in timeouts.items() if name not in parsed.query
        }
        connect_args = {**missing, **self.connect_args(url)}
        is_in_memory = (
            parsed.database in (None, "", ":memory:")
            or parsed.query.get("mode") == "memory"
        )
        if parsed.get_backend_name() == "sqlite" and is_in_memory:
            # This pool has no size, and closes the connections of all threads at exit.
            return {"connect_args": {**connect_args, "check_same_thread": False}}
        return {
            "connect_args": connect_args,
            "pool_size": self._concurrency,
            # For lease renewals, and handlers that open another connection.
            "max_overflow": max(self._concurrency, 10),
        }

    def configure(self, engine: Engine) -> None:
        """Set up each new connection. By default, some wait forever for a lock."""
        super().configure(engine)  # also limits the wait on SQL Server
        if dialect_name(engine.dialect) == "postgresql":
            event.listen(engine, "connect", _configure_postgresql)
        if engine.driver == "asyncpg":
            cache_on_direct_connections(engine)
        if engine.driver == "pg8000" and "timeout" not in engine.url.query:
            event.listen(engine, "connect", _end_pg8000_timeout)


def _end_pg8000_timeout(connection: object, _record: object) -> None:
    """Remove the connect timeout, which pg8000 would also apply to every statement."""
    socket: Any = find_socket("pg8000", connection)
    if socket:
        socket.settimeout(None)


def _configure_postgresql(connection: Any, record: Any) -> None:
    """Limit the wait for a lock, which is safe only without a pooler."""
    driver = record.driver_connection
    with closing(connection.cursor()) as cursor:
        cursor.execute("SELECT current_setting('lock_timeout'), pg_backend_pid()")
        timeout, backend_pid = cursor.fetchone()
        # A pooler announces its own process id. There, SET would affect other clients.
        is_direct = backend_pid == announced_pid(driver)
        if is_direct and timeout == "0":
            cursor.execute(f"SET lock_timeout = {int(1000 * LOCK_SECONDS)}")
    connection.commit()
