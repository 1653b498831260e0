"""The context of `package/classifier.py.j2`."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from inboxgen.dialects import databases_of
from inboxgen.model import Dialect, Inbox
from inboxgen.model.partitions import partition_prefix
from inboxgen.runtime.claims import mssql, mysql, postgresql, sqlite

# By module of `runtime/claims/`: the codes of a duplicate, each with its name.
UNIQUE_VIOLATIONS: Mapping[str, Mapping[Any, str]] = {
    "postgresql": postgresql.UNIQUE_VIOLATIONS,
    "sqlite": sqlite.UNIQUE_VIOLATIONS,
    "mysql": mysql.UNIQUE_VIOLATIONS,
    "mssql": mssql.UNIQUE_VIOLATIONS,
}

# By module of `runtime/claims/`: the packages that define exceptions, each with the drivers that raise them.
_DRIVER_PACKAGES = {
    "postgresql": {name: {name} for name in ("psycopg", "psycopg2", "pg8000", "asyncpg")},
    "sqlite": {"sqlite3": {"sqlite3", "aiosqlite"}},
    "mysql": {
        "pymysql": {"pymysql", "aiomysql"},
        "MySQLdb": {"mysqlclient"},
        "mysql": {"mysql-connector"},
        "mariadb": {"mariadb"},
        "asyncmy": {"asyncmy"},
    },
    "mssql": {"pyodbc": {"pyodbc", "aioodbc"}, "pymssql": {"pymssql"}, "mssql_python": {"mssql-python"}},
}


@dataclass(frozen=True)
class ClassifierContext:
    """How errors name the deduplication key, and what distinguishes the inbox's statements from a handler's."""

    inbox: Inbox

    @property
    def fixed_schema(self) -> str | None:
        """The inbox's schema, or None if it depends on the connection or the tenant."""
        return None if self.inbox.table.per_tenant else self.inbox.table.schema

    @property
    def key_names(self) -> tuple[str, ...]:
        """The names of the deduplication key. There can be several during a schema change."""
        return tuple(dict.fromkeys(key.name for key in self.inbox.known_keys))

    @property
    def partition_key_prefixes(self) -> tuple[str, ...]:
        """The text before the partition's number in the names of its deduplication key."""
        return tuple(map(partition_prefix, self.key_names))

    @property
    def sqlite_duplicate_messages(self) -> tuple[str, ...]:
        """SQLite's complete error texts for a violation of the key."""
        messages = []
        for key in self.inbox.known_keys:
            columns = ", ".join(f"{self.inbox.table.name}.{column}" for column in key.columns)
            messages.append(f"UNIQUE constraint failed: {columns}")
        return tuple(dict.fromkeys(messages))

    @property
    def other_tables(self) -> tuple[str, ...]:
        """The names of the inbox's tables, except the marker table."""
        outbox = self.inbox.outbox.table if self.inbox.outbox else None
        return tuple(table.name for table in (self.inbox.versions, self.inbox.letters, outbox) if table)

    @property
    def quoted_tables(self) -> tuple[str, ...]:
        """Every spelling of the inbox's tables in a statement. SQLAlchemy quotes a schema only where necessary."""
        schema = self.fixed_schema
        names = (self.inbox.table.name, *self.other_tables)
        spellings = []
        for database in databases_of(self.inbox.dialects):
            for name in map(database.quoted, names):
                spellings += [f"{database.quoted(schema)}.{name}", f"{schema}.{name}"] if schema else [name]
        return tuple(dict.fromkeys(spellings))

    @property
    def commands(self) -> tuple[str, ...]:
        """The commands besides INSERT and SELECT that can be the first to find a table or privilege missing."""
        if self.inbox.letters:
            return ("UPDATE", "DELETE FROM")
        updates_markers = any(consumer.result or consumer.is_external for consumer in self.inbox.consumers)
        updates_versions_first = self.inbox.versions and Dialect.MSSQL in self.inbox.dialects
        return ("UPDATE",) if updates_markers or updates_versions_first else ()

    def duplicate_codes(self, fault_module: str) -> tuple[int | str, ...]:
        """Return the codes with which one database reports the violation of any unique key."""
        return tuple(UNIQUE_VIOLATIONS[fault_module])

    def duplicate_code_names(self, fault_module: str) -> str:
        """Return the names of those codes in the same order, for a comment."""
        return ", ".join(UNIQUE_VIOLATIONS[fault_module].values())

    def driver_packages(self, fault_module: str) -> tuple[str, ...]:
        """Return the packages that define the exceptions of the spec's drivers for one database."""
        packages = _DRIVER_PACKAGES[fault_module]
        return tuple(package for package, drivers in packages.items() if drivers.intersection(self.inbox.drivers))
