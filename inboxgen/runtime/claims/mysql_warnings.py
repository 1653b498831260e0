"""Keeps a MySQL driver from reporting the warning of each duplicate that IGNORE skips.

The server could drop them with max_error_count, but on MySQL that needs a privilege.
"""

from collections.abc import Generator
from contextlib import contextmanager
from typing import Any

from sqlalchemy import Connection


async def _show_nothing() -> None:
    return None


# The attribute of the driver's connection, and the value that silences it.
_SILENCERS: dict[str, tuple[str, object]] = {
    "aiomysql": ("show_warnings", _show_nothing),
    "asyncmy": ("show_warnings", _show_nothing),
    "mysqlconnector": ("get_warnings", False),
}


@contextmanager
def without_warnings(connection: Connection) -> Generator[None, None, None]:
    """Surround a statement whose warnings the driver must neither log nor raise."""
    if connection.dialect.driver not in _SILENCERS:
        yield
        return
    name, silent = _SILENCERS[connection.dialect.driver]
    dbapi_connection: Any = connection.connection.dbapi_connection
    driver = connection.dialect.get_driver_connection(dbapi_connection)
    original = getattr(driver, name)
    setattr(driver, name, silent)
    try:
        yield
    finally:
        setattr(driver, name, original)
