"""Sets up and checks the engine that a command creates for a database URL."""

import sys
from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from sqlalchemy import Engine, event, make_url
from sqlalchemy.engine.interfaces import DBAPIConnection

from ..support.command_results import UsageError
from ..support.dialects import dialect_name
from .keepalives import detect_vanished_hosts
from .pooling import connect_args_for


class EngineSetup:
    """The setup for a command that uses few connections."""

    def options(self, url: str) -> dict[str, object]:
        """Return the keyword arguments with which the engine is created."""
        return {"connect_args": self.connect_args(url)}

    def connect_args(self, url: str) -> dict[str, object]:
        """Return the driver's arguments."""
        if make_url(url).get_driver_name() == "aioodbc":
            # Calls that wait for a lock could take all threads of asyncio's executor,
            # and leave none for the lock's holder. This one starts a thread only when
            # all are busy, so the pool limits their number. They end with the engine.
            return {"executor": ThreadPoolExecutor(sys.maxsize, "aioodbc")}
        return connect_args_for(url)

    def configure(self, engine: Engine) -> None:
        """Add listeners to the new engine."""
        detect_vanished_hosts(engine)
        if engine.dialect.name == "mssql":
            event.listen(engine, "connect", _set_lock_timeout)


def check_database(engine: Engine, dialects: Collection[str]) -> None:
    """Raise UsageError if the engine's URL cannot be that of the inbox's database."""
    if dialect_name(engine.dialect) not in dialects:
        raise UsageError(
            f"the database URL is for {engine.dialect.name}, but this inbox supports "
            f"{', '.join(dialects)}. Change the URL, or `dialects` in the spec."
        )
    # SQLite would silently create an empty database.
    file = engine.url.database if engine.dialect.name == "sqlite" else None
    if file and not file.startswith((":", "file:")) and not Path(file).exists():
        raise UsageError(
            f"the SQLite file {file} does not exist. Check the database URL."
        )


def _set_lock_timeout(connection: DBAPIConnection, _record: object) -> None:
    """Limit lock waits on SQL Server, where neither a URL nor a login can do so."""
    with closing(connection.cursor()) as cursor:
        cursor.execute("SET LOCK_TIMEOUT 30000")
    connection.commit()
