"""Guards a transaction on MySQL and MariaDB."""

from collections.abc import Sequence
from functools import lru_cache
from typing import Any

import sqlalchemy as sa
from sqlalchemy import exc

from ..databases.mysql import MySQL
from ..text import describe
from . import AtomicityError
from .guard import GUARD_KEY, SAVEPOINT, Guard, GuardedDatabase


class GuardedMySQL(MySQL, GuardedDatabase):
    """MySQL, with the checks of a managed transaction."""

    # SQLAlchemy's test for a table, and the claim of a standalone inbox.
    may_fail_options = ("skip_user_error_events", "is_inbox_claim")
    checks_table = True
    rolls_back_by_closing = True

    def check_table(self, engine: sa.Engine, table: sa.Table) -> str | None:
        """Require InnoDB."""
        try:
            _require_innodb(engine, table)
        except (exc.NoSuchTableError, exc.DBAPIError) as error:
            # The claim usually fails too, with a clearer error. If not, this is logged.
            return f"InnoDB check failed: {describe(error)}"
        return None


class GuardedMariaDB(GuardedMySQL):
    """Also sends the claim and its savepoint in one round trip, if the server can."""

    def insert(self, table: sa.Table, key: Sequence[sa.Column[Any]]) -> sa.Insert:
        """Mark the claim for before_statement()."""
        return super().insert(table, key).execution_options(takes_savepoint=True)

    def before_statement(
        self, guard: Guard, sql: str, parameters: object, context: Any
    ) -> str:
        """Add the savepoint to a claim. MySQL has no such syntax."""
        if (
            context.execution_options.get("takes_savepoint")
            and context.dialect.is_mariadb
        ):
            guard.unfinished_at_savepoint[SAVEPOINT] = 0
            return with_savepoint(sql)
        return sql

    def set_savepoint(self, connection: sa.Connection) -> None:
        """Set the savepoint, unless it was sent with the claim."""
        if SAVEPOINT not in connection.info[GUARD_KEY].unfinished_at_savepoint:
            super().set_savepoint(connection)


def with_savepoint(claim: str) -> str:
    """Return MariaDB's compound statement, whose row count is that of the claim."""
    return f"BEGIN NOT ATOMIC\n{claim};\nSAVEPOINT {SAVEPOINT};\nEND"


@lru_cache(maxsize=64)
def _require_innodb(engine: sa.Engine, table: sa.Table) -> None:
    """Raise AtomicityError if the inbox table cannot roll back. Success is cached."""
    options = sa.inspect(engine).get_table_options(table.name, table.schema)
    # After a rename, the previous release sees a view, which has no storage engine.
    storage_engine = options.get(f"{engine.name}_engine", "InnoDB")
    if storage_engine != "InnoDB":
        path = engine.dialect.identifier_preparer.format_table(table)
        raise AtomicityError(
            f"table {table.name} must use InnoDB, but uses {storage_engine}. "
            f"Run: ALTER TABLE {path} ENGINE=InnoDB",
            misconfigured=True,
        )
