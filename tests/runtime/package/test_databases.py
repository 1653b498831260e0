"""The generator and the runtime agree about each database and driver."""

import pytest

from inboxgen.dialects import DATABASES
from inboxgen.dialects.drivers import (
    DRIVERS,
    DRIVERS_FOR_OLDEST_SQLALCHEMY,
    OLDEST_SQLALCHEMY,
    SQLALCHEMY_FOR_ALL_DRIVERS,
)
from inboxgen.model import Dialect
from inboxgen.runtime.claims.asyncpg_internals import PostgreSQLWithAsyncpg
from inboxgen.runtime.claims.database import Database
from inboxgen.runtime.claims.mssql import SQLServer
from inboxgen.runtime.claims.mysql import MySQL
from inboxgen.runtime.claims.sqlite import SQLite

CLASSES: dict[Dialect, type[Database]] = {
    Dialect.POSTGRESQL: PostgreSQLWithAsyncpg,
    Dialect.MYSQL: MySQL,
    Dialect.MARIADB: MySQL,
    Dialect.MSSQL: SQLServer,
    Dialect.SQLITE: SQLite,
}


@pytest.mark.parametrize("name", DRIVERS)
def test_import_requires_the_version_that_the_generator_recommends(name: str) -> None:
    driver = DRIVERS[name]
    recommended = OLDEST_SQLALCHEMY if name in DRIVERS_FOR_OLDEST_SQLALCHEMY else SQLALCHEMY_FOR_ALL_DRIVERS
    for dialect in driver.dialects:
        required = CLASSES[dialect](drivers=[driver.sqlalchemy]).minimum_sqlalchemy
        assert ".".join(map(str, required)) == recommended


@pytest.mark.parametrize("dialect", Dialect)
def test_migrations_and_the_runtime_read_the_same_clock(dialect: Dialect) -> None:
    assert CLASSES[dialect].clock == DATABASES[dialect].clock
