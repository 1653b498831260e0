"""The registry of supported databases."""

from collections.abc import Collection, Mapping

from inboxgen.dialects.alter import AltersInPlace, RebuildsTable
from inboxgen.dialects.mariadb import MariaDB
from inboxgen.dialects.mssql import SQLServer
from inboxgen.dialects.mysql import MySQL
from inboxgen.dialects.postgresql import PostgreSQL
from inboxgen.dialects.sqlite import SQLite
from inboxgen.model import Dialect

DATABASES: Mapping[Dialect, AltersInPlace | RebuildsTable] = frozendict(
    {database.dialect: database for database in (PostgreSQL(), SQLite(), SQLServer(), MySQL(), MariaDB())}
)


def databases_of(dialects: Collection[str]) -> tuple[AltersInPlace | RebuildsTable, ...]:
    """Return the databases for `dialects`, in the order that generated code lists them."""
    return tuple(database for dialect, database in DATABASES.items() if dialect in dialects)
