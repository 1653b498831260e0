"""Keeps asyncpg's prepared statements on connections that have no pooler.

Without SQLAlchemy's cache of them, every statement takes two round trips.
"""

import re
from time import monotonic
from typing import Any
from uuid import uuid4

from sqlalchemy import Engine, ExceptionContext, event

from ..commands.pooling import announced_pid

_CACHE_SIZE = 100  # SQLAlchemy's default
# SQLAlchemy casts the parameters of its expressions, but not those of text().
_UNCAST_PARAMETER = re.compile(r"\$\d+(?!\d|::)")
_MAX_AGE_SECONDS = 1
# data_exception (asyncpg cannot encode a value), datatype_mismatch and
# undefined_function. SQLAlchemy itself handles a changed result type.
_STALE_PARAMETER_ERRORS = ("22000", "42804", "42883")


def cache_on_direct_connections(engine: Engine) -> None:
    """Make the engine cache prepared statements wherever that is safe."""
    size = engine.url.query.get("prepared_statement_cache_size", _CACHE_SIZE)
    event.listen(engine, "do_connect", _Connector(int(str(size))).connect)
    types = _ParameterTypes()
    event.listen(engine, "do_execute", types.execute)
    event.listen(engine, "handle_error", types.expire_after_error)


class _Connector:
    """Opens the connections of one engine."""

    def __init__(self, size: int) -> None:
        self._size = size

    def connect(self, dialect: Any, _record: object, args: Any, options: Any) -> Any:
        """Return a connection with a cache, or None to get one from `options`."""
        if not self._size:
            return None
        # The cache cannot be enabled later. asyncpg's own stays disabled, because
        # asyncpg can use that one while it connects.
        with_cache = {
            "prepared_statement_cache_size": self._size,
            "prepared_statement_name_func": lambda: f"inbox_{uuid4().hex}",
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


class _ParameterTypes:
    """Prepares a statement again if its parameters' types may have become stale.

    PostgreSQL infers the type of a parameter that has no cast when it prepares the
    statement. After a migration widens the column, asyncpg would go on converting to
    the old type, which silently turns 19.99 into 19.
    """

    def __init__(self) -> None:
        self._generation = 0
        self._expires_at = 0.0

    def execute(self, cursor: Any, sql: str, values: object, _context: object) -> bool:
        """Execute such a statement with a comment that changes its key in the cache."""
        if not _UNCAST_PARAMETER.search(sql):
            return False
        if monotonic() >= self._expires_at:
            self._generation += 1
            self._expires_at = monotonic() + _MAX_AGE_SECONDS
        cursor.execute(f"{sql}\n-- {self._generation}", values)
        return True

    def expire_after_error(self, context: ExceptionContext) -> None:
        """Spare the next messages an error that a stale type may have caused."""
        sqlstate = getattr(context.original_exception, "sqlstate", None)
        if sqlstate in _STALE_PARAMETER_ERRORS:
            self._expires_at = 0.0


async def _is_direct(driver: Any) -> bool:
    """Compare the process ids as engine.py does, without preparing a statement."""
    query = f"SELECT WHERE pg_backend_pid() = {announced_pid(driver)}"
    status: str = await driver.execute(query)
    return status == "SELECT 1"
