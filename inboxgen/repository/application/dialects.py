"""Find the databases that an application and its tests use."""

import re
from collections.abc import Collection, Iterable
from typing import NamedTuple

from inboxgen.model import Dialect

_DRIVER_PACKAGES = {
    Dialect.POSTGRESQL: {"asyncpg", "pg8000", "psycopg", "psycopg2", "psycopg2-binary"},
    Dialect.MSSQL: {"aioodbc", "mssql-python", "pymssql", "pyodbc"},
    Dialect.SQLITE: {"aiosqlite"},
    Dialect.MYSQL: {"aiomysql", "asyncmy", "mysql-connector-python", "mysqlclient", "pymysql"},
    Dialect.MARIADB: {"mariadb"},
}
_URL = re.compile(
    rf"""
    (?: ["'] | =[ \t]* ) ({"|".join(Dialect)})
    (?: \+\w+ (?: :// | ["'] )  # A scheme with a driver can also be an argument of URL.create().
      | :// (?!["'])            # A bare prefix is usually part of a test such as startswith(),
      | (?<=sqlite) :// )       # but SQLite's is the URL of an in-memory database.
    """,
    re.VERBOSE,
)
_DIALECT_IMPORT = re.compile(r"^(?:lazy )?(?:from|import) sqlalchemy\.dialects(?:\.| import )(\w+)", re.MULTILINE)
_COMMENT_LINE = re.compile(r"^[ \t]*[#;].*", re.MULTILINE)


class DetectedDialects(NamedTuple):
    """The databases in use, and those that have only a driver among the dependencies."""

    used: tuple[Dialect, ...]
    unused: tuple[Dialect, ...]


def detect_dialects(dependencies: Collection[str], texts: Collection[str], tests: Iterable[str]) -> DetectedDialects:
    """Return the databases that have a URL in `texts`, or a driver. SQLite is added if `tests` have a URL for it."""
    with_driver = {dialect for dialect, drivers in _DRIVER_PACKAGES.items() if not drivers.isdisjoint(dependencies)}
    with_url = _with_url(texts)
    imported = {*_DIALECT_IMPORT.findall(text) for text in texts}
    confirmed = {dialect for dialect in with_driver if dialect in with_url or dialect in imported}
    # Once the code names its server, other drivers probably serve connectors. SQLite does not settle that: it is
    # often the default for development, while the server's URL is only in the environment.
    used = with_url | (confirmed if confirmed - {Dialect.SQLITE} else with_driver)
    # The tests alone say nothing about production.
    if used and Dialect.SQLITE in _with_url(tests):
        used.add(Dialect.SQLITE)
    return DetectedDialects(_in_order(used), _in_order(with_driver - used))


def _with_url(texts: Iterable[str]) -> set[Dialect]:
    code = (_COMMENT_LINE.sub("", text) for text in texts if any(dialect in text for dialect in Dialect))
    return {Dialect(scheme) for text in code for scheme in _URL.findall(text)}


def _in_order(dialects: Collection[Dialect]) -> tuple[Dialect, ...]:
    return tuple(dialect for dialect in _DRIVER_PACKAGES if dialect in dialects)
