"""The database drivers that generated code supports.

python-tds is missing because SQLAlchemy has no dialect for it (https://docs.sqlalchemy.org/en/21/dialects/).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from inboxgen.model import Api, Dialect, Inbox

# Every driver for which this version of SQLAlchemy has a dialect works with it.
SQLALCHEMY_FOR_ALL_DRIVERS = "2.0.40"
SQLALCHEMY_FOR_MSSQL_PYTHON = "2.1"  # the first with a dialect for it
# These drivers also work with older versions, which read an INSERT's row count only after closing the cursor.
OLDEST_SQLALCHEMY = "2.0.23"
DRIVERS_FOR_OLDEST_SQLALCHEMY = ("psycopg2", "sqlite3", "pymysql")


@dataclass(frozen=True, slots=True)
class Driver:
    """A database driver. `name` is its own name, and `sqlalchemy` is its name in SQLAlchemy URLs."""

    name: str
    apis: tuple[Api, ...]
    sqlalchemy: str
    dialects: tuple[Dialect, ...]

    @property
    def urls(self) -> Mapping[Dialect, str]:
        """The SQLAlchemy URL scheme for each dialect."""
        return {dialect: f"{dialect}+{self.sqlalchemy}" for dialect in self.dialects}


def _driver(name: str, apis: tuple[Api, ...], dialects: tuple[Dialect, ...], sqlalchemy: str = "") -> Driver:
    return Driver(name, apis, sqlalchemy or name, dialects)


_SYNC = (Api.SYNC,)
_ASYNC = (Api.ASYNC,)
_POSTGRESQL = (Dialect.POSTGRESQL,)
_SQLITE = (Dialect.SQLITE,)
_MSSQL = (Dialect.MSSQL,)
_MYSQL_AND_MARIADB = (Dialect.MYSQL, Dialect.MARIADB)

DRIVERS: Mapping[str, Driver] = frozendict(
    {
        driver.name: driver
        for driver in (
            _driver("psycopg", (Api.SYNC, Api.ASYNC), _POSTGRESQL),
            _driver("psycopg2", _SYNC, _POSTGRESQL),
            _driver("pg8000", _SYNC, _POSTGRESQL),
            _driver("asyncpg", _ASYNC, _POSTGRESQL),
            _driver("sqlite3", _SYNC, _SQLITE, sqlalchemy="pysqlite"),
            _driver("aiosqlite", _ASYNC, _SQLITE),
            _driver("pymysql", _SYNC, _MYSQL_AND_MARIADB),
            _driver("mysqlclient", _SYNC, _MYSQL_AND_MARIADB, sqlalchemy="mysqldb"),
            _driver("mysql-connector", _SYNC, _MYSQL_AND_MARIADB, sqlalchemy="mysqlconnector"),
            _driver("mariadb", _SYNC, (Dialect.MARIADB,), sqlalchemy="mariadbconnector"),
            _driver("aiomysql", _ASYNC, _MYSQL_AND_MARIADB),
            _driver("asyncmy", _ASYNC, _MYSQL_AND_MARIADB),
            _driver("pyodbc", _SYNC, _MSSQL),
            _driver("pymssql", _SYNC, _MSSQL),
            _driver("mssql-python", _SYNC, _MSSQL, sqlalchemy="mssqlpython"),
            _driver("aioodbc", _ASYNC, _MSSQL),
        )
    }
)


def minimum_sqlalchemy(inbox: Inbox) -> str:
    """Return the oldest version of SQLAlchemy with which the package has a working driver for each dialect."""
    if drivers_for(Dialect.MSSQL, inbox.drivers) == ("mssql-python",):
        return SQLALCHEMY_FOR_MSSQL_PYTHON
    drivers = [name for name in inbox.drivers if name in DRIVERS_FOR_OLDEST_SQLALCHEMY]
    has_blocks = inbox.caller_transaction and not inbox.standalone
    if has_blocks or not all(drivers_for(dialect, drivers) for dialect in inbox.dialects):
        return SQLALCHEMY_FOR_ALL_DRIVERS
    return OLDEST_SQLALCHEMY


def drivers_for(dialect: Dialect, names: Iterable[str]) -> tuple[str, ...]:
    """Return the drivers in `names` that support `dialect`, preserving their order."""
    return tuple(name for name in names if dialect in DRIVERS[name].urls)


def supported_drivers(dialect: Dialect, api: Api) -> tuple[str, ...]:
    """Return the names of all drivers that support both `dialect` and `api`."""
    return tuple(name for name in drivers_for(dialect, DRIVERS) if api in DRIVERS[name].apis)
