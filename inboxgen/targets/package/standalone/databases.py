"""The databases that a standalone package has code for.

A database is named after its `fault_module`, so "mysql" stands for MariaDB too.
"""

from __future__ import annotations

from collections.abc import Mapping

from inboxgen.dialects import databases_of
from inboxgen.dialects.mssql import standalone as mssql
from inboxgen.dialects.mysql import standalone as mysql
from inboxgen.dialects.postgresql import standalone as postgresql
from inboxgen.dialects.sqlite import standalone as sqlite
from inboxgen.dialects.standalone import StandaloneRules
from inboxgen.model import Inbox

# In the order of their definitions in the generated code. MySQL is last, and so needs no test of its two dialect names.
RULES: Mapping[str, StandaloneRules] = {
    "postgresql": postgresql.RULES,
    "sqlite": sqlite.RULES,
    "mssql": mssql.RULES,
    "mysql": mysql.RULES,
}


def database_by_dialect(inbox: Inbox) -> dict[str, str]:
    """Return the database for each value that SQLAlchemy's `dialect.name` can have."""
    return {name: database.fault_module for database in databases_of(inbox.dialects) for name in database.url_names}


def rules_by_database(inbox: Inbox) -> dict[str, StandaloneRules]:
    """Return the rules of the spec's databases."""
    databases = database_by_dialect(inbox).values()
    return {database: rules for database, rules in RULES.items() if database in databases}
