"""Fresh databases with the tables of a generated package and of the shop."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType
from uuid import uuid4

from sqlalchemy import URL, Engine, create_engine

from tests.support import shop
from tests.support.servers import (
    MARIADB_DRIVER,
    MYSQL_DRIVER,
    POSTGRESQL_DRIVER,
    embedded_postgresql,
    mariadb_database,
    mssql_database,
    mysql_database,
    postgresql_database,
)

_SERVERS = {
    "postgresql": (postgresql_database, POSTGRESQL_DRIVER),
    "mariadb": (mariadb_database, MARIADB_DRIVER),
    "mysql": (mysql_database, MYSQL_DRIVER),
    "mssql": (mssql_database, ""),
}
SHORT_LOCK_TIMEOUT = {
    "postgresql": "SET lock_timeout = 200",
    "mariadb": "SET SESSION innodb_lock_wait_timeout = 1",
    "mysql": "SET SESSION innodb_lock_wait_timeout = 1",
    "sqlite": "PRAGMA busy_timeout = 200",
    "mssql": "SET LOCK_TIMEOUT 200",
}


@contextmanager
def database(on: str, package: ModuleType, folder: Path, journal_mode: str = "delete") -> Iterator[Engine]:
    """Yield an engine for a new database. `folder` and `journal_mode` apply to SQLite."""
    if on == "sqlite":
        url = URL.create("sqlite", database=str(folder / f"{uuid4().hex}.sqlite"))
        with _tables(url, package) as engine:
            with engine.connect() as connection:
                connection.exec_driver_sql(f"PRAGMA journal_mode={journal_mode}")
            yield engine
        return
    create, driver = _SERVERS[on]
    with create() as url, _tables(url.set(drivername=driver or url.drivername), package) as engine:
        yield engine


@contextmanager
def fragile_database(package: ModuleType) -> Iterator[tuple[Engine, Callable[[], None]]]:
    """Yield an engine for a private PostgreSQL server, and a function that crashes and restarts it."""
    server = embedded_postgresql()
    with _tables(server.url.set(drivername=POSTGRESQL_DRIVER), package) as engine:

        def restart() -> None:
            server.restart()
            engine.dispose()

        yield engine, restart


@contextmanager
def _tables(url: URL, package: ModuleType) -> Iterator[Engine]:
    engine = create_engine(url)
    with engine.begin() as connection:
        shop.create_tables(connection, package)
    try:
        yield engine
    finally:
        engine.dispose()
