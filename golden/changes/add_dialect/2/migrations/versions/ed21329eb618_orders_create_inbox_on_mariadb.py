"""orders: create inbox on mariadb

Migrate first, then deploy the code. This revision creates the inbox on MariaDB and
does nothing on other databases.

Instances running the previous release are unaffected.

The downgrade drops the inbox, so stop the consumers first. It aborts if the table
holds a marker. To skip that check: `alembic -x drop_inbox=inbox downgrade ...`.

Revision ID: ed21329eb618
Revises: c5c7992c5420
"""

from __future__ import annotations

import logging
import shlex
from collections.abc import Sequence
from typing import NamedTuple

import sqlalchemy as sa
from alembic import context, op
from alembic.util import CommandError
from sqlalchemy import exc

revision: str = "ed21329eb618"
down_revision: str | Sequence[str] | None = "c5c7992c5420"
branch_labels: str | Sequence[str] | None = None
depends_on: str | Sequence[str] | None = None

# The DDL is literal SQL, so that no SQLAlchemy naming convention can rename the unique
# key, which the generated code identifies by name.
UPGRADE: dict[str, tuple[str, ...]] = {
    "mariadb": (
        """CREATE TABLE `inbox` (
    `id` BIGINT NOT NULL AUTO_INCREMENT,
    `message_id` VARCHAR(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
    `consumer` VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
    `received_at` DATETIME(6) NOT NULL,
    `processed_at` DATETIME(6),
    CONSTRAINT `pk_inbox` PRIMARY KEY (`id`),
    UNIQUE INDEX `ix_inbox_message_id_consumer` (`message_id`, `consumer`)
) ENGINE=InnoDB COMMENT='Processed messages. Deleting a row lets its message be processed again.'""",
    ),
}

DOWNGRADE: dict[str, tuple[str, ...]] = {
    "mariadb": (
        "DROP TABLE `inbox`",
        "UNLOCK TABLES",
    ),
}


def upgrade() -> None:
    """Run the UPGRADE statements for the target database."""
    try:
        _migrate("upgrade", UPGRADE)
    except exc.DBAPIError:
        _raise_if_table_exists()
        raise


def downgrade() -> None:
    """Run the DOWNGRADE statements for the target database."""
    _migrate("downgrade", DOWNGRADE)


# --- Safety checks, run before the DDL ---


class Check(NamedTuple):
    """A query that aborts the migration if it returns a row."""

    query: str
    message: str
    heading: str  # introduces the rows that the query returns
    override: str = ""  # `alembic -x <override>=<table>` skips the check


CHECKS: dict[tuple[str, str], list[Check]] = {
    ("downgrade", "mariadb"): [
        Check(
            query="""SELECT total FROM (
SELECT COUNT(*) AS total
FROM `inbox`
) AS counted WHERE total > 0""",
            message="inbox holds a marker. If the table is dropped, redelivered messages "
            "are processed twice",
            heading="Marker count",
            override="drop_inbox",
        ),
    ],
}

# Taken before the checks, so that they also count the markers of open transactions.
TABLE_LOCKS = {
    ("downgrade", "mariadb"): "LOCK TABLES `inbox` WRITE",
}


# --- Support code ---

TABLE = "inbox"
SCHEMA = None

MAX_REPORTED_ROWS = 5


def _migrate(direction: str, statements: dict[str, tuple[str, ...]]) -> None:
    """Execute the target database's statements, or print them in offline mode."""
    dialect = _dialect_name()
    if dialect not in statements:
        logger = logging.getLogger("alembic.inbox")
        logger.warning("revision %s has no SQL for %s", revision, dialect)
        return
    if op.get_context().as_sql:
        _print_script(direction, dialect, statements[dialect])
        return
    if lock := TABLE_LOCKS.get((direction, dialect)):
        op.execute(_text(lock))
    _run_checks(direction, dialect)
    for statement in statements[dialect]:
        _execute(statement)


def _dialect_name() -> str:
    dialect = op.get_context().dialect
    # A mysql:// URL can point to MariaDB, which has different collations.
    if getattr(dialect, "is_mariadb", False):
        return "mariadb"
    return dialect.name


def _text(statement: str) -> sa.TextClause:
    """Escape colons, which SQLAlchemy would read as bind parameters."""
    return sa.text(statement.replace(":", r"\:"))


def _execute(statement: str) -> None:
    op.execute(_text(statement))


def _active_checks(direction: str, dialect: str) -> list[Check]:
    """Return the checks that no `-x` argument overrides."""
    return [
        check
        for check in CHECKS.get((direction, dialect), [])
        if not _is_overridden(check)
    ]


def _is_overridden(check: Check) -> bool:
    arguments = context.get_x_argument(as_dictionary=True)
    return bool(check.override) and arguments.get(check.override) == TABLE


def _run_checks(direction: str, dialect: str) -> None:
    """Raise CommandError for the first check that returns rows."""
    for check in _active_checks(direction, dialect):
        rows = op.get_bind().execute(_text(check.query)).fetchmany(MAX_REPORTED_ROWS)
        if not rows:
            continue
        if dialect == "mariadb":
            op.execute(_text("UNLOCK TABLES"))  # a rollback would keep the lock
        details = "; ".join(", ".join(map(_format_value, row)) for row in rows)
        message = f"{check.message}. {check.heading}: {details}"
        if check.override:
            argument = f"{check.override}={shlex.quote(TABLE)}"
            message += f". To skip this check: alembic -x {argument} {direction} ..."
        raise CommandError(message)


def _format_value(value: object) -> str:
    return value.hex() if isinstance(value, bytes) else str(value)


def _raise_if_table_exists() -> None:
    """Report an existing table, such as one that this revision's SQL file created."""
    connection = op.get_bind()
    connection.connection.rollback()  # a failed transaction may reject queries
    inspector = sa.inspect(connection)
    if not inspector.has_table(TABLE, schema=SCHEMA):
        return
    if _table_matches_revision(inspector):
        # The rollback may also have undone earlier revisions.
        commands = "alembic upgrade c5c7992c5420, then alembic stamp ed21329eb618"
        raise CommandError(
            f"Table {TABLE} already exists and matches this revision. "
            f"To record it as applied, run: {commands}"
        )
    raise CommandError(
        f"Table {TABLE} already exists and does not match this revision. Rename it, "
        "set another `table` in the spec, or adopt it with "
        f"`table: {{name: {TABLE}, was: {TABLE}}}`"
    )


def _table_matches_revision(inspector: sa.Inspector) -> bool:
    """Check that the table has the columns and the unique key that UPGRADE creates."""
    expected_columns = ["id", "message_id", "consumer", "received_at", "processed_at"]
    expected_key = ["message_id", "consumer"]
    columns = inspector.get_columns(TABLE, schema=SCHEMA)
    if [column["name"] for column in columns] != expected_columns:
        return False
    create_table = UPGRADE[_dialect_name()][0]
    quote = inspector.dialect.identifier_preparer.quote_identifier
    for column in columns:
        column_type = column["type"].compile(inspector.dialect)
        # The server may report a display width that the DDL does not have.
        column_type = column_type.replace("BIGINT(20)", "BIGINT")
        if f"{quote(column['name'])} {column_type}" not in create_table:
            return False
    indexes = inspector.get_indexes(TABLE, schema=SCHEMA, include_auto_indexes=True)
    unique_keys = [index["column_names"] for index in indexes if index["unique"]]
    return expected_key in unique_keys


# --- Support code for offline mode (--sql) ---


class ScriptGuard(NamedTuple):
    """SQL that keeps a script safe under a client that continues after an error."""

    prologue: str = ""
    before_statement: str = ""
    epilogue: str = ""


MARIADB_GUARD = ScriptGuard(
    prologue="""SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);""",
    before_statement="SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);",
    epilogue="SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);",
)

SCRIPT_GUARDS = {
    ("upgrade", "mariadb"): MARIADB_GUARD,
    ("downgrade", "mariadb"): MARIADB_GUARD,
}


def _print_script(direction: str, dialect: str, statements: Sequence[str]) -> None:
    """Print this revision's part of the offline script."""
    guard = SCRIPT_GUARDS.get((direction, dialect), ScriptGuard())
    _print_guard(guard.prologue)
    if (direction, dialect) in CHECKS:
        _print_checks(direction, dialect)
    for statement in statements:
        _print_statement(guard, f"{statement};")
    _print_guard(guard.epilogue)


def _print_guard(sql: str) -> None:
    migration = op.get_context()
    if sql:
        migration.impl.static_output(sql)


def _print_statement(guard: ScriptGuard, sql: str) -> None:
    prefix = guard.before_statement
    op.get_context().impl.static_output(f"{prefix}\n{sql}".lstrip())


# Statements that fail if a check's query returns a row.
ABORT_STATEMENTS = {
    "mariadb": """SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
{query}
));""",
}


def _print_checks(direction: str, dialect: str) -> None:
    """Print the safety checks as statements that abort the script."""
    guard = SCRIPT_GUARDS.get((direction, dialect), ScriptGuard())
    if lock := TABLE_LOCKS.get((direction, dialect)):
        _print_statement(guard, f"{lock};")
    for check in _active_checks(direction, dialect):
        explanation = f"{check.message}. {check.heading}"
        comment = f"-- Abort if this query returns a row. {explanation}:"
        sql = ABORT_STATEMENTS[dialect].replace("{query}", check.query)
        sql = sql.replace("{advice}", check.message.replace("'", "''"))
        _print_statement(guard, f"{comment}\n{sql}")
