"""Keeps asyncpg's prepared statements on connections that have no pooler.

Without SQLAlchemy's cache of them, every statement takes two round trips. But a
statement is kept only if it cannot store another value than on a new connection.
"""

import re
from contextvars import ContextVar
from itertools import count
from typing import Any
from uuid import uuid4

from sqlalchemy import Engine, event

from ..claims.database import cached_by_sql
from ..engines.pooling import announced_pid
from ..guards.asyncpg_recovery import has_lost_statements

_CACHE_SIZE = 100  # SQLAlchemy's default
# SQLAlchemy casts the parameters of its expressions, but not those of text().
_PARAMETER_OF_BUILT_IN_TYPE = re.compile(r"""(?ix) \$\d+::
    (?: SMALLINT | INTEGER | BIGINT | NUMERIC | DECIMAL | FLOAT | REAL | BOOLEAN
      | DOUBLE\ PRECISION | CHAR | VARCHAR | TEXT | BYTEA | UUID | JSONB?
      | DATE | TIME | TIMESTAMP | INTERVAL ) (?![\w.])""")
_is_single_use = ContextVar("is_single_use", default=False)
_numbers = count()


def cache_on_direct_connections(engine: Engine) -> None:
    """Make the engine cache prepared statements wherever that is safe."""
    size = engine.url.query.get("prepared_statement_cache_size", _CACHE_SIZE)
    event.listen(engine, "do_connect", _Connector(int(str(size))).connect)
    event.listen(engine, "do_execute", _execute, named=True)
    event.listen(engine, "do_execute_no_params", _execute, named=True)


class _Connector:
    """Opens the connections of one engine."""

    def __init__(self, size: int) -> None:
        self._size = size

    def connect(self, dialect: Any, _record: object, args: Any, options: Any) -> Any:
        """Return a connection with a cache, or None to get one from `options`."""
        if not self._size or has_lost_statements(dialect):
            return None
        # The cache cannot be enabled later. asyncpg's own stays disabled, because
        # asyncpg can use that one while it connects.
        with_cache = {
            "prepared_statement_cache_size": self._size,
            "prepared_statement_name_func": _statement_name,
        }
        connection = dialect.connect(*args, **(options | with_cache))
        try:
            if connection.run_async(_is_direct):
                return connection
        except BaseException:
            connection.driver_connection.terminate()
            raise
        self._size = 0  # so that later connections to the pooler are opened only once
        connection.close()
        return None


def _statement_name() -> str:
    """Name a statement, unless it is used once: closing it would take a round trip."""
    return "" if _is_single_use.get() else f"inbox_{uuid4().hex}"


@cached_by_sql
def _can_become_stale(sql: str) -> bool:
    """Return whether preparing `sql` fixes something that can differ at a later use.

    - A parameter keeps the type that the server found for it, although a migration or
      the search path can change that. asyncpg would then turn 19.99 into 19.
    - A string constant keeps its converted value, which can depend on the time zone or,
      for 'now', on the clock.
    """
    rest = _PARAMETER_OF_BUILT_IN_TYPE.sub("", sql)
    return "$" in rest or "'" in rest  # dollar signs also quote strings


def _execute(cursor: Any, statement: str, parameters: object = (), **_: object) -> bool:
    """Prepare a statement for one use. Return False to leave it to the cache."""
    if not _can_become_stale(statement):
        return False
    token = _is_single_use.set(True)
    try:
        # The text is the key in the cache, so a new comment makes the lookup miss.
        cursor.execute(f"{statement}\n-- {next(_numbers)}", parameters)
    finally:
        _is_single_use.reset(token)
    return True


async def _is_direct(driver: Any) -> bool:
    """Compare the process ids as engine.py does, without preparing a statement."""
    query = f"SELECT WHERE pg_backend_pid() = {announced_pid(driver)}"
    status: str = await driver.execute(query)
    return status == "SELECT 1"
