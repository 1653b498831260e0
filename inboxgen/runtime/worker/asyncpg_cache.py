"""Keeps asyncpg's prepared statements on connections that have no pooler.

Without SQLAlchemy's cache of them, every statement takes two round trips.
"""

from typing import Any
from uuid import uuid4

import sqlalchemy as sa

from ..commands.pooling import announced_pid
from ..guards import private_api

_CACHE_SIZE = 100  # SQLAlchemy's default
# A prepared statement keeps its parameters' types after a migration changes a column.
# It then fails with data_exception (asyncpg cannot encode a value), datatype_mismatch
# or undefined_function. SQLAlchemy only notices a changed result type.
_STALE_PARAMETER_ERRORS = ("22000", "42804", "42883")


def cache_on_direct_connections(engine: sa.Engine) -> None:
    """Make the engine cache prepared statements wherever that is safe."""
    size = engine.url.query.get("prepared_statement_cache_size", _CACHE_SIZE)
    # Only a private method empties the caches. Without it, stale statements would stay.
    if private_api.is_tested("sqlalchemy", sa.__version__):
        sa.event.listen(engine, "do_connect", _Connector(int(str(size))).connect)
        sa.event.listen(engine, "handle_error", _discard_if_stale)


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


def _discard_if_stale(context: sa.ExceptionContext) -> None:
    """Make all connections prepare their statements again, if that may help."""
    sqlstate = getattr(context.original_exception, "sqlstate", None)
    if sqlstate in _STALE_PARAMETER_ERRORS:
        private_api.discard_asyncpg_statements(context.dialect)


async def _is_direct(driver: Any) -> bool:
    """Compare the process ids as engine.py does, without preparing a statement."""
    query = f"SELECT WHERE pg_backend_pid() = {announced_pid(driver)}"
    status: str = await driver.execute(query)
    return status == "SELECT 1"
