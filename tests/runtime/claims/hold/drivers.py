"""The drivers, and the marks that choose among them."""

import pytest

from tests.runtime.guards.claim_counts import DRIVERS

SQL_SERVER_DRIVERS = ("pymssql", "pyodbc", "mssqlpython")
# For each driver: the server, the URL scheme, and whether it is async.
ALL_DRIVERS = DRIVERS | {name: ("mssql", f"mssql+{name}", False) for name in SQL_SERVER_DRIVERS}

POSTGRESQL = ("psycopg", "psycopg2", "pg8000", "psycopg-async", "asyncpg")
SQLITE = ("sqlite3", "aiosqlite")
MYSQL = ("pymysql", "mysqlclient-on-mysql", "aiomysql", "asyncmy-on-mysql")  # and MariaDB
EVERY_DRIVER = POSTGRESQL + SQLITE + MYSQL
# For the tests of code that depends little on the driver.
MAIN_DRIVERS = ("psycopg", "psycopg2", "asyncpg", *SQLITE, "pymysql", "asyncmy-on-mysql")


# Every driver whose server is not a stand-in. For the tests of code that depends much on the driver.
REAL_DRIVERS = tuple(DRIVERS)
# mariadb 1.1 releases a connection reference that it does not own when a cursor is garbage collected. The process
# crashes some time after any error between creating a cursor and executing its statement.
SAFE_TO_REFUSE = tuple(driver for driver in REAL_DRIVERS if driver != "mariadb")


def drivers_of(*servers):
    return tuple(driver for driver in REAL_DRIVERS if ALL_DRIVERS[driver][0] in servers)


def is_async(driver):
    return ALL_DRIVERS[driver][2]


def on(*drivers):
    return pytest.mark.parametrize("driver", drivers)


def on_sync(*drivers):
    return on(*(driver for driver in drivers if not is_async(driver)))


def on_async(*drivers):
    return on(*filter(is_async, drivers))
