"""The context of the templates in `package/faults/`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from inboxgen.dialects import DATABASES
from inboxgen.model import Inbox
from inboxgen.model.partitions import partition_prefix

# Each table maps a value to the drivers that need it. A package is where a driver's exception classes are defined.
_PSYCOPG_PACKAGES = {"psycopg": {"psycopg"}, "psycopg2": {"psycopg2"}}
_MYSQL_PACKAGES = {
    "pymysql": {"pymysql", "aiomysql"},
    "MySQLdb": {"mysqlclient"},
    "mysql": {"mysql-connector"},
    "mariadb": {"mariadb"},
    "asyncmy": {"asyncmy"},
}
_POSTGRESQL_DISCONNECT_MESSAGES = {
    "connection is closed": {"pg8000", "asyncpg"},
    "connection already closed": {"psycopg2"},
    "network error": {"pg8000"},
}


def fixed_schema(inbox: Inbox) -> str | None:
    """Return the inbox's schema, or None if it depends on the connection or the tenant."""
    return None if inbox.table.per_tenant else inbox.table.schema


def has_faults_package(inbox: Inbox) -> bool:
    """Return whether `faults` is a package. With `transaction: caller`, one database's codes are in `faults.py`."""
    return not inbox.caller_transaction or len({DATABASES[dialect].fault_module for dialect in inbox.dialects}) > 1


@dataclass(frozen=True)
class FaultsContext:
    """How the spec's drivers report errors, and how each database names the deduplication key in them."""

    inbox: Inbox

    @property
    def has_faults_package(self) -> bool:
        """Whether `Fault` is defined in another module."""
        return has_faults_package(self.inbox)

    @property
    def fixed_schema(self) -> str | None:
        """The schema that an error must name, if any."""
        return fixed_schema(self.inbox)

    @property
    def key_names(self) -> tuple[str, ...]:
        """The names of the deduplication key. There can be several during a schema change."""
        return tuple(dict.fromkeys(key.name for key in self.inbox.known_keys))

    @property
    def partition_key_prefixes(self) -> tuple[str, ...]:
        """The text before the partition's number in the names of its deduplication key."""
        return tuple(map(partition_prefix, self.key_names))

    @property
    def psycopg_packages(self) -> tuple[str, ...]:
        """The packages whose exceptions have a `diag` attribute."""
        return self._for_drivers(_PSYCOPG_PACKAGES)

    @property
    def postgresql_disconnect_messages(self) -> tuple[str, ...]:
        """The endings of the error texts that mean a lost connection."""
        return self._for_drivers(_POSTGRESQL_DISCONNECT_MESSAGES)

    @property
    def mysql_packages(self) -> tuple[str, ...]:
        """The packages that define the exceptions of the MySQL and MariaDB drivers."""
        return self._for_drivers(_MYSQL_PACKAGES)

    @property
    def mysql_quoted_keys(self) -> tuple[str, ...]:
        """The key's names as MariaDB and MySQL quote them in an error."""
        qualifiers = ("", f"{self.inbox.table.name}.")
        return tuple(f"'{qualifier}{name}'" for name in self.key_names for qualifier in qualifiers)

    @property
    def sqlite_duplicate_messages(self) -> tuple[str, ...]:
        """SQLite's complete error texts for a violation of the key."""
        messages = []
        for key in self.inbox.known_keys:
            columns = ", ".join(f"{self.inbox.table.name}.{column}" for column in key.columns)
            messages.append(f"UNIQUE constraint failed: {columns}")
        return tuple(dict.fromkeys(messages))

    @property
    def uses_pyodbc(self) -> bool:
        """Whether a driver raises pyodbc's exceptions."""
        return "pyodbc" in self.inbox.drivers or "aioodbc" in self.inbox.drivers

    def _for_drivers(self, table: Mapping[str, set[str]]) -> tuple[str, ...]:
        return tuple(value for value, drivers in table.items() if drivers.intersection(self.inbox.drivers))
