"""orders: widen message id

Migrate first, then deploy the code, which stores keys that did not fit before.

Instances running the previous release keep working. They still reject such keys, so
only the new code can process those messages.

The downgrade aborts if a stored key does not fit the old type.

Locks on SQL Server: Runs in one transaction that locks the table exclusively until
it ends. Each statement waits at most 5 seconds for its lock. If it times out,
everything is rolled back; run the revision again.

Locks on MySQL and MariaDB: The server copies the table and blocks writers until it
finishes. Writers are also blocked while it waits for its metadata lock, for at most
5 seconds. If it times out, run the revision again.

Revision ID: 956ea08cb961
Revises: 45bf8e243cc6
"""

from __future__ import annotations

import logging
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from typing import NamedTuple

import sqlalchemy as sa
from alembic import op
from alembic.util import CommandError
from sqlalchemy import exc

revision: str = "956ea08cb961"
down_revision: str | Sequence[str] | None = "45bf8e243cc6"
branch_labels: str | Sequence[str] | None = None
depends_on: str | Sequence[str] | None = None

# The DDL is literal SQL, so that no SQLAlchemy naming convention can rename the unique
# key, which the generated code identifies by name.
UPGRADE: dict[str, tuple[str, ...]] = {
    "postgresql": (),
    "mssql": (
        "SET LOCK_TIMEOUT 5000",
        "DROP INDEX IF EXISTS [ix_inbox_message_id_consumer] ON [inbox]",
        "ALTER TABLE [inbox] ALTER COLUMN [message_id] NVARCHAR(64) COLLATE Latin1_General_100_BIN2 NOT NULL",
        """IF NOT EXISTS (
    SELECT 1 FROM sys.indexes WHERE object_id = OBJECT_ID(N'[inbox]') AND name = N'ix_inbox_message_id_consumer'
        AND is_unique = 1 AND is_unique_constraint = 0 AND is_disabled = 0
        AND has_filter = 0 AND ignore_dup_key = 0 AND (
            SELECT STRING_AGG(COL_NAME(part.object_id, part.column_id), N', ')
                WITHIN GROUP (ORDER BY part.key_ordinal)
            FROM sys.index_columns AS part
            WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id
                AND part.key_ordinal > 0
        ) = N'message_id, consumer' COLLATE Latin1_General_100_BIN2
)
    EXEC (N'CREATE UNIQUE NONCLUSTERED INDEX [ix_inbox_message_id_consumer] ON [inbox] ([message_id], [consumer])')""",
        "SET LOCK_TIMEOUT -1",
    ),
    "sqlite": (),
    "mysql": (
        "SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",
        "ALTER TABLE `inbox` MODIFY COLUMN `message_id` VARCHAR(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin NOT NULL, ALGORITHM=COPY, LOCK=SHARED",
        "SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT",
    ),
    "mariadb": (
        "SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",
        "ALTER TABLE `inbox` MODIFY COLUMN `message_id` VARCHAR(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL, ALGORITHM=COPY, LOCK=SHARED",
        "SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT",
    ),
}

DOWNGRADE: dict[str, tuple[str, ...]] = {
    "postgresql": (),
    "mssql": (
        "SET LOCK_TIMEOUT 5000",
        "DROP INDEX IF EXISTS [ix_inbox_message_id_consumer] ON [inbox]",
        "ALTER TABLE [inbox] ALTER COLUMN [message_id] VARCHAR(64) COLLATE Latin1_General_100_BIN2 NOT NULL",
        """IF NOT EXISTS (
    SELECT 1 FROM sys.indexes WHERE object_id = OBJECT_ID(N'[inbox]') AND name = N'ix_inbox_message_id_consumer'
        AND is_unique = 1 AND is_unique_constraint = 0 AND is_disabled = 0
        AND has_filter = 0 AND ignore_dup_key = 0 AND (
            SELECT STRING_AGG(COL_NAME(part.object_id, part.column_id), N', ')
                WITHIN GROUP (ORDER BY part.key_ordinal)
            FROM sys.index_columns AS part
            WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id
                AND part.key_ordinal > 0
        ) = N'message_id, consumer' COLLATE Latin1_General_100_BIN2
)
    EXEC (N'CREATE UNIQUE NONCLUSTERED INDEX [ix_inbox_message_id_consumer] ON [inbox] ([message_id], [consumer])')""",
        "SET LOCK_TIMEOUT -1",
    ),
    "sqlite": (),
    "mysql": (
        "SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",
        "ALTER TABLE `inbox` MODIFY COLUMN `message_id` VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL, ALGORITHM=COPY, LOCK=SHARED",
        "SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT",
    ),
    "mariadb": (
        "SET SESSION lock_wait_timeout = 5, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')",
        "ALTER TABLE `inbox` MODIFY COLUMN `message_id` VARCHAR(64) CHARACTER SET ascii COLLATE ascii_nopad_bin NOT NULL, ALGORITHM=COPY, LOCK=SHARED",
        "SET SESSION lock_wait_timeout = DEFAULT, sql_mode = DEFAULT",
    ),
}


def upgrade() -> None:
    """Run the UPGRADE statements for the target database."""
    _migrate("upgrade", UPGRADE)


def downgrade() -> None:
    """Run the DOWNGRADE statements for the target database."""
    _migrate("downgrade", DOWNGRADE)


# --- Safety checks, run before the DDL ---


class Check(NamedTuple):
    """A query that aborts the migration if it returns a row."""

    query: str
    message: str
    heading: str  # introduces the rows that the query returns


CHECKS: dict[tuple[str, str], list[Check]] = {
    ("downgrade", "mssql"): [
        Check(
            query="""SELECT [message_id]
FROM [inbox]
WHERE [message_id] LIKE N'%[^' + NCHAR(1) + N'-' + NCHAR(127) + N']%' COLLATE Latin1_General_100_BIN2""",
            message="inbox has markers whose message_id contains non-ASCII characters. "
            "Delete them once their messages can no longer be redelivered, or keep "
            "the current type",
            heading="Values",
        ),
        Check(
            query="""SELECT [message_id], DATALENGTH([message_id]) / 2
FROM [inbox]
WHERE DATALENGTH([message_id]) / 2 > 64""",
            message="inbox has markers whose message_id is longer than 64. Delete them once"
            " their messages can no longer be redelivered, or keep the current "
            "length",
            heading="Values and lengths",
        ),
    ],
    ("downgrade", "mysql"): [
        Check(
            query="""SELECT `message_id`
FROM `inbox`
WHERE OCTET_LENGTH(`message_id`) > CHAR_LENGTH(`message_id`)""",
            message="inbox has markers whose message_id contains non-ASCII characters. "
            "Delete them once their messages can no longer be redelivered, or keep "
            "the current type",
            heading="Values",
        ),
        Check(
            query="""SELECT `message_id`, CHAR_LENGTH(`message_id`)
FROM `inbox`
WHERE CHAR_LENGTH(`message_id`) > 64""",
            message="inbox has markers whose message_id is longer than 64. Delete them once"
            " their messages can no longer be redelivered, or keep the current "
            "length",
            heading="Values and lengths",
        ),
    ],
    ("downgrade", "mariadb"): [
        Check(
            query="""SELECT `message_id`
FROM `inbox`
WHERE OCTET_LENGTH(`message_id`) > CHAR_LENGTH(`message_id`)""",
            message="inbox has markers whose message_id contains non-ASCII characters. "
            "Delete them once their messages can no longer be redelivered, or keep "
            "the current type",
            heading="Values",
        ),
        Check(
            query="""SELECT `message_id`, CHAR_LENGTH(`message_id`)
FROM `inbox`
WHERE CHAR_LENGTH(`message_id`) > 64""",
            message="inbox has markers whose message_id is longer than 64. Delete them once"
            " their messages can no longer be redelivered, or keep the current "
            "length",
            heading="Values and lengths",
        ),
    ],
}


# --- Support code ---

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
    with _reporting_blockers():
        op.execute(_text(statement))


@contextmanager
def _reporting_blockers() -> Generator[None, None, None]:
    """Report the blocking sessions after a lock timeout."""
    try:
        yield
    except exc.DBAPIError as error:
        if not _is_lock_timeout(error.orig):
            raise
        raise CommandError(
            "Timed out waiting for a lock on the inbox. Run the revision again. "
            f"Blocking sessions: {_blocking_sessions()}"
        ) from None


LOCK_TIMEOUT_CODES = (1222, "HYT00", 1205)


def _is_lock_timeout(error: BaseException | None) -> bool:
    """Check the error code, which each driver stores in a different place."""
    argument: object = error.args[0] if error and error.args else None
    codes: list[object] = [argument]
    codes += [getattr(error, name, None) for name in ("sqlstate", "pgcode", "errno")]
    # pyodbc has the error number only in its text, and mssql-python has none.
    if "(1222) (SQL" in str(error) or "]Lock request time out" in str(error):
        return True
    return any(code in LOCK_TIMEOUT_CODES for code in codes)


BLOCKING_SESSION_QUERIES = {
    "mssql": """SELECT session_id, login_name, program_name, last_request_start_time FROM sys.dm_exec_sessions
WHERE database_id = DB_ID() AND open_transaction_count > 0 AND session_id <> @@SPID
ORDER BY last_request_start_time""",
    "mysql": """SELECT DISTINCT processlist_id, processlist_user, processlist_host, processlist_time
FROM performance_schema.metadata_locks JOIN performance_schema.threads ON thread_id = owner_thread_id
WHERE object_schema = DATABASE() AND object_name IN ('inbox') AND processlist_id <> CONNECTION_ID()
ORDER BY processlist_time DESC""",
    "mariadb": """SELECT id, user, host, trx_started FROM information_schema.innodb_trx
JOIN information_schema.processlist ON id = trx_mysql_thread_id
WHERE db = DATABASE() AND id <> CONNECTION_ID() ORDER BY trx_started""",
}


def _blocking_sessions() -> str:
    """Describe the sessions that may hold the lock."""
    query = BLOCKING_SESSION_QUERIES[_dialect_name()]
    connection = op.get_bind()
    connection.connection.rollback()  # a failed transaction may reject queries
    try:
        rows = connection.execute(_text(query)).fetchmany(MAX_REPORTED_ROWS)
    except exc.DBAPIError:
        return f"(run this as a privileged user) {' '.join(query.split())}"
    return "; ".join(", ".join(map(str, row)) for row in rows) or "none remaining"


def _active_checks(direction: str, dialect: str) -> list[Check]:
    return CHECKS.get((direction, dialect), [])


def _run_checks(direction: str, dialect: str) -> None:
    """Raise CommandError for the first check that returns rows."""
    for check in _active_checks(direction, dialect):
        if dialect == "mssql":
            _execute("SET LOCK_TIMEOUT 5000")  # here, queries wait for writers too
        with _reporting_blockers(), op.get_bind().execute(_text(check.query)) as result:
            rows = result.fetchmany(MAX_REPORTED_ROWS)
        if not rows:
            continue
        details = "; ".join(", ".join(map(_format_value, row)) for row in rows)
        message = f"{check.message}. {check.heading}: {details}"
        raise CommandError(message)


def _format_value(value: object) -> str:
    return value.hex() if isinstance(value, bytes) else str(value)


# --- Support code for offline mode (--sql) ---


class ScriptGuard(NamedTuple):
    """SQL that keeps a script safe under a client that continues after an error."""

    prologue: str = ""
    before_statement: str = ""
    epilogue: str = ""


MSSQL_GUARD = ScriptGuard(
    prologue="""BEGIN TRANSACTION;
GO

SET QUOTED_IDENTIFIER ON;
SET XACT_ABORT ON;
BEGIN TRY
IF @@TRANCOUNT <> 2
    THROW 50002, N'this script must run inside exactly one transaction, the one that Alembic begins', 1;""",
    epilogue="""COMMIT;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK;
    THROW;
END CATCH
GO

SET NOEXEC OFF;
SET LOCK_TIMEOUT -1;
SET XACT_ABORT OFF;
IF @@TRANCOUNT <> 1
BEGIN
    IF @@TRANCOUNT > 0
        ROLLBACK;
    RAISERROR (N'nothing was changed: the migration failed. Run SET NOEXEC OFF to use this connection again', 16, 1);
    SET NOEXEC ON;
END
GO""",
)

MYSQL_GUARD = ScriptGuard(
    prologue="""SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = 1;""",
    before_statement="SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);",
    epilogue="SET SESSION transaction_read_only = IF(@@error_count = 0 AND @inbox_script, @@transaction_read_only, 1);",
)

MARIADB_GUARD = ScriptGuard(
    prologue="""SET NAMES utf8mb4;
-- An error makes this session read-only. Reconnect before you run the script again.
SET @inbox_script = (SELECT 1 FROM (SELECT 1) AS own);""",
    before_statement="SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);",
    epilogue="SET SESSION tx_read_only = IF(@@error_count = 0 AND @inbox_script, @@tx_read_only, 1);",
)

SCRIPT_GUARDS = {
    ("upgrade", "mssql"): MSSQL_GUARD,
    ("upgrade", "mysql"): MYSQL_GUARD,
    ("upgrade", "mariadb"): MARIADB_GUARD,
    ("downgrade", "mssql"): MSSQL_GUARD,
    ("downgrade", "mysql"): MYSQL_GUARD,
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
    # env.py can configure another batch separator.
    separator = getattr(migration.impl, "batch_separator", "")
    sql = sql.replace("\nGO", f"\n{separator}")
    if sql:
        migration.impl.static_output(sql)


def _print_statement(guard: ScriptGuard, sql: str) -> None:
    prefix = guard.before_statement
    op.get_context().impl.static_output(f"{prefix}\n{sql}".lstrip())


# Statements that fail if a check's query returns a row.
ABORT_STATEMENTS = {
    "mssql": """SET LOCK_TIMEOUT 5000;
IF EXISTS (
{query}
) THROW 50003, N'{advice}', 1;""",
    "mysql": """SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
{query}
));""",
    "mariadb": """SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (
{query}
));""",
}


def _print_checks(direction: str, dialect: str) -> None:
    """Print the safety checks as statements that abort the script."""
    guard = SCRIPT_GUARDS.get((direction, dialect), ScriptGuard())
    for check in _active_checks(direction, dialect):
        explanation = f"{check.message}. {check.heading}"
        comment = f"-- Abort if this query returns a row. {explanation}:"
        sql = ABORT_STATEMENTS[dialect].replace("{query}", check.query)
        sql = sql.replace("{advice}", check.message.replace("'", "''"))
        _print_statement(guard, f"{comment}\n{sql}")
