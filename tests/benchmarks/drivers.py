"""The drivers that the library benchmarks compare."""

from collections.abc import Callable
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from sqlalchemy import URL

from tests.benchmarks.latency import time_mysql, time_postgresql
from tests.support.servers import POSTGRESQL_DRIVER, mariadb_database, mysql_database, postgresql_database

DIALECTS = ["postgresql", "mysql", "mariadb", "sqlite"]


class Driver(NamedTuple):
    title: str
    name: str  # in a URL
    create_database: Callable
    time_round_trip: Callable | None = None  # for latency.proxy_to
    round_trips_ms: tuple[int, ...] = ()  # at which it is measured, besides loopback

    @property
    def api(self):
        return "async" if URL.create(self.name).get_dialect().is_async else "sync"

    @contextmanager
    def database(self):
        """Yield the URL of a temporary database."""
        with self.create_database() as url:
            yield url.set(drivername=self.name)

    def for_setup(self, url):
        """Return the URL with a synchronous driver."""
        return url.set(drivername=POSTGRESQL_DRIVER) if self.api == "async" else url


@contextmanager
def _sqlite_database():
    with TemporaryDirectory() as folder:
        yield URL.create("sqlite", database=str(Path(folder, "orders.db")))


_POSTGRESQL = postgresql_database, time_postgresql, (1, 5)
DRIVERS = {
    "psycopg": Driver("psycopg", POSTGRESQL_DRIVER, *_POSTGRESQL),
    "psycopg-async": Driver("Async psycopg", "postgresql+psycopg_async", *_POSTGRESQL),
    "asyncpg": Driver("asyncpg", "postgresql+asyncpg", *_POSTGRESQL),
    "psycopg2": Driver("psycopg2", "postgresql+psycopg2", *_POSTGRESQL),
    "mysql": Driver("MySQL", "mysql+pymysql", mysql_database, time_mysql, (1,)),
    "mariadb": Driver("MariaDB", "mariadb+pymysql", mariadb_database, time_mysql, (1,)),
    "sqlite": Driver("SQLite", "sqlite+pysqlite", _sqlite_database),
}
