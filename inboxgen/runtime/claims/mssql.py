"""SQL Server: its statements, drivers and syntax, its hold, and its errors."""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any, ClassVar
from weakref import ref

import sqlalchemy as sa
from sqlalchemy import Connection, Select, exc
from sqlalchemy.ext.compiler import compiles

from .checked_hold import CheckedHold
from .classifier import DatabaseErrors, Fault, package_of
from .database import COMMENTS, Database, Driver, KeyParameter, Syntax
from .errors import AtomicityError
from .hold_statements import ENDED, Send
from .mssql_internals import discard_results, skip_row_counts

# Selects the number of COMMITs that SQL Server needs to make the transaction durable.
TRANCOUNT = sa.select(sa.literal_column("@@TRANCOUNT", sa.Integer))
XACT_ABORT = "SELECT @@OPTIONS & 16384"  # the bit for SET XACT_ABORT ON

# Transact-SQL needs no semicolons, so a command counts anywhere. Two statements are
# allowed when sent alone, because SQLAlchemy uses them for savepoints: a conditional
# BEGIN TRANSACTION, and ROLLBACK TRANSACTION with a name. A routine's definition takes
# the rest of its batch, and runs none of it. A placeholder has its column's name.
_SYNTAX = Syntax(
    keywords=re.compile("COMMIT|ROLLBACK|TRAN|USE|EXEC"),
    ignored=rf"""(?isx)
    \A{COMMENTS}(?:CREATE\s+OR\s+ALTER|CREATE|ALTER)\s+(?:PROC|PROCEDURE|TRIGGER)\b.*
    | '[^']*' | "[^"]*" | --[^\r\n]* | /\*.*?(?:\*/|\Z)
    | \[(?>[^\]]+|\]\])*+\]? | %\([^()\s]+\)s""",
    ending=r"""(?ix)
    \A(?!\s*(?:ROLLBACK\s+TRAN(?:SACTION)?\s+[\w@#$]+
    |IF\s+@@TRANCOUNT\s*=\s*0\s+BEGIN\s+TRANSACTION)\s*(?:;\s*)?\Z)
    [\s\S]*?(?<![\w@#$])
    (COMMIT|ROLLBACK|BEGIN\s+(?:DISTRIBUTED\s+)?TRAN(?:SACTION)?
    |SET\s+IMPLICIT_TRANSACTIONS)(?![\w@#$])""",
    lasting=r"""(?ix)
    (?<![\w@#$])(USE(?!\s+(?:HINT|PLAN)\b)|EXEC(?:UTE)?\s+AS)(?![\w@#$])""",
    cleanup=r"""(?ix) SET \s+ \w+ \s+ (?:[\w.#]+\s+)? (?:ON|OFF|-?\d+)
    | DROP \s+ TABLE \s+ (?:IF\s+EXISTS\s+)? \#\w+""",
)


def _pymssql_autocommits(connection: Any) -> object:
    return connection.autocommit_state


class SQLServer(Database):
    """SQL Server."""

    names = ("mssql",)
    known_drivers: ClassVar[Mapping[str, Driver]] = {
        "pyodbc": Driver(),
        "pymssql": Driver(_pymssql_autocommits),
        # Only SQLAlchemy 2.1 can create its engine. The import does not require that
        # version, because the package may be used with another database.
        "mssqlpython": Driver(),
        "aioodbc": Driver(),
    }
    syntax = _SYNTAX
    clock = "SYSUTCDATETIME()"
    # DATEADD rejects a NULL that has no type.
    clock_plus_seconds = (
        "DATEADD(second, CAST(:inbox__seconds AS int), SYSUTCDATETIME())"
    )
    lookup_takes_locks = True
    # With XACT_ABORT ON, a rejected INSERT would end the transaction. The savepoint
    # undoes a row that the claim cannot recognize as its own.
    claims_cautiously = True

    def insert(self, table: sa.Table, key: Sequence[sa.Column[Any]]) -> sa.Insert:
        """Select the id of the new row."""
        return _InsertSelectingId(table)

    def lookup(self, query: sa.Select[Any], table: sa.Table) -> sa.Select[Any]:
        """Take a lock, or READ UNCOMMITTED could return an uncommitted marker."""
        return query.with_hint(table, "WITH (READCOMMITTEDLOCK)", "mssql")

    def same_text(
        self, column: sa.Column[str], value: sa.ColumnElement[str]
    ) -> sa.ColumnElement[bool]:
        """Use a binary collation. It ignores trailing spaces, which no key has."""
        return column.collate("Latin1_General_100_BIN2") == value

    def confirm_claim(self, *is_marker: sa.ColumnElement[bool]) -> sa.Select[Any]:
        """Select @@TRANCOUNT, or no row if the claimed marker was rolled back."""
        return TRANCOUNT.where(*is_marker)

    def explain_ending(self, command: str, commit_advice: str) -> str:
        """Give other advice for a command that only nests a transaction."""
        if command.upper() in ("COMMIT", "ROLLBACK"):
            return super().explain_ending(command, commit_advice)
        return (
            f"{command} is not allowed after a claim, whose transaction already makes "
            "the work atomic. Delete it, with its COMMIT and any ROLLBACK. To fail, "
            "use THROW."
        )


class _InsertSelectingId(sa.Insert):
    """An INSERT that selects the new row's id, because SET NOCOUNT hides the row count.

    It selects nothing if a trigger or IGNORE_DUP_KEY discarded the row.
    """

    inherit_cache = True


@compiles(_InsertSelectingId, "mssql")
def _compile_insert(insert: _InsertSelectingId, compiler: Any, **options: Any) -> str:
    # The first statement covers a transaction that a handler ended without the driver
    # noticing. The marker would otherwise be committed without its effect.
    #
    # SCOPE_IDENTITY() keeps the id of an earlier INSERT, so it is compared with its
    # previous value. That INSERT can be into another table, and have the same id by
    # chance. The claim then looks rejected, and gets a higher id on its second attempt.
    # Distinguishing the two would cost every claim a read of the table.
    return (
        "IF @@TRANCOUNT = 0 AND @@OPTIONS & 2 = 0 "
        "THROW 50001, 'inbox claim needs an open transaction', 1;\n"
        "DECLARE @last decimal(38) = SCOPE_IDENTITY();\n"
        f"{compiler.visit_insert(insert, **options)};\n"
        "SELECT SCOPE_IDENTITY()\n"
        "WHERE @@ROWCOUNT = 1 AND SCOPE_IDENTITY() <> COALESCE(@last, 0)"
    )


class CastVarchar(sa.TypeDecorator[str]):
    """Casts a parameter. No key is this long, so the cast truncates none."""

    impl = sa.VARCHAR
    cache_ok = True

    def bind_expression(self, bindparam: Any) -> sa.ColumnElement[str]:
        return sa.cast(bindparam, sa.VARCHAR(8000))


@compiles(KeyParameter, "mssql")
def _compile_key(parameter: KeyParameter, compiler: Any, **options: Any) -> str:
    # pymssql sends text as nvarchar, and SQL Server would convert a varchar column.
    if not parameter.type.compile(compiler.dialect).startswith("VARCHAR"):
        return str(compiler.visit_bindparam(parameter, **options))
    if not parameter.expanding:
        return (
            f"CAST({compiler.visit_bindparam(parameter, **options)} AS VARCHAR(8000))"
        )
    each_cast = sa.bindparam(parameter.key, type_=CastVarchar(), expanding=True)
    return str(compiler.visit_bindparam(each_cast, **options))


# --------------------------------------------------------------------------------------
# The hold on SQL Server, which nests transactions, and whose drivers hide errors.

_BEGIN_IF_ENDED = "IF @@TRANCOUNT = 0 BEGIN TRANSACTION"
_LEAVE_NESTED = "IF @@TRANCOUNT > 1 COMMIT TRANSACTION"


class SQLServerHold(CheckedHold):
    """Asks the server for the state of the transaction."""

    _may_have_written = False
    # The newest statement's execution context, which lives as long as its result.
    _last_context: "ref[Any] | None" = None

    def release(self) -> None:
        """Check even a transaction without a new marker, if it has writes to lose."""
        if self._may_have_written:
            self.take()
        super().release()

    def complete_savepoint(self) -> None:
        """Send nothing, because SQL Server has no RELEASE to test a savepoint."""

    def resume_after_rejection(self) -> bool:
        """Raise if the rejected INSERT has ended the transaction."""
        super().resume_after_rejection()
        if self.connection.exec_driver_sql(XACT_ABORT).scalar():
            self._close()  # Later statements could commit by themselves.
            raise AtomicityError("XACT_ABORT ended the transaction. Retry.") from None
        return True

    def _send(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Raise any error that the driver has held back."""
        self._may_have_written |= not isinstance(context.invoked_statement, Select)
        send(sql)
        skip_row_counts(cursor, context)
        self._last_context = ref(context)
        return int(context.cursor.rowcount)

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Look for the id, because SET NOCOUNT hides the row count."""
        self._send(send, cursor, sql, context)
        row = cursor.fetchone()
        self._new_id = None if row is None else int(row[0])
        return 0 if row is None else 1

    def _take(self) -> None:
        """Set no savepoint, because SQL Server cannot release one."""

    def _release(self) -> None:
        """Require that one COMMIT makes the work durable."""
        # ODBC's COMMIT would discard unread rows, but they block the query before it.
        if self._last_context and (context := self._last_context()):
            with suppress(self._dialect.loaded_dbapi.Error):  # It may be closed.
                discard_results(context)
        if self._markers:
            marker = self._markers[0]
            query = marker.inbox.backend(self._dialect).confirm_claim
            assert query is not None  # SQLServer provides it.
            values, options = marker.values, marker.options
            depth = self.connection.scalar(query, values, execution_options=options)
            if depth == 0:
                # Another commit has stored the marker, and each later statement has
                # committed by itself. The driver's COMMIT needs a transaction.
                self.connection.exec_driver_sql(_BEGIN_IF_ENDED)
                return
        elif self._has_begun:
            depth = self.connection.scalar(TRANCOUNT)
        else:
            return
        if not depth:
            raise AtomicityError(ENDED)
        if depth != 1:
            self._close()  # The cause can outlast a rollback.
            raise AtomicityError(
                f"@@TRANCOUNT must be 1 at commit, got {depth}. Look for an unmatched "
                "BEGIN TRANSACTION or for SET IMPLICIT_TRANSACTIONS ON."
            )

    def _commit_deletion(self, connection: Connection) -> None:
        """With IMPLICIT_TRANSACTIONS, the driver's BEGIN has opened two levels."""
        connection.exec_driver_sql(_LEAVE_NESTED)
        connection.commit()

    def _close(self) -> None:
        """Close the connection, after a rollback that deletes any escaped marker."""
        with suppress(Exception):  # It must not hide the reason for closing.
            self.rollback()
        self.connection.invalidate()


# --------------------------------------------------------------------------------------
# Extracts the error number and text from the exceptions of SQL Server's drivers.

_DB_LIBRARY_TIMEOUT = 20003
_CONNECTION_LOST = 10054  # Used for client errors, which have no server error number.
# Before 1.19, mssql-python reports no error number. It is inferred from the driver's
# error category, or else from the start of the server's English message.
CONSTRAINT_VIOLATION = 2627
_DRIVER_ERRORS = {
    "Integrity constraint violation": CONSTRAINT_VIOLATION,
    "Serialization failure": 1205,
    "Base table or view not found": 208,
    "Column not found": 207,
    "Client unable to establish connection": 53,
    "Invalid authorization specification": 18456,
    "Connection not open": 10054,
    "Server rejected the connection": 10054,
    "Connection failure during transaction": 10054,
    "Communication link failure": 10054,
    "Disconnect error": 10054,
    "Timeout expired": 10060,
    "Connection timeout expired": 10060,
}
_SERVER_ERRORS = {
    "Lock request time out period exceeded": 1222,
    "Snapshot isolation transaction aborted due to update conflict": 3960,
    "Snapshot isolation transaction failed in database '.*' because the object": 3961,
    "The current transaction attempted to update a record that has been": 41302,
    "The current transaction failed to commit due to a ": 41305,
    "The (SELECT|INSERT|UPDATE|DELETE) permission was denied on the ": 229,
    "There is insufficient (system )?memory ": 701,
    "A timeout occurred while waiting for memory resources ": 8645,
    "The instance of the SQL Server Database Engine cannot obtain a LOCK ": 1204,
    "Could not allocate (space for object|a new page for database) ": 1105,
    "The elastic pool has reached its storage limit": 1132,
    "The transaction log for database ": 9002,
    "Failed to update database ": 3906,
    "Database '.*' (is being recovered|has not been recovered yet)": 922,
    "The target database.* is (participating )?in an availability group": 976,
    "Unable to access (availability )?database ": 983,
    "SHUTDOWN is in progress": 6005,
    "Cannot continue the execution because the session is in the kill state": 596,
    "Could not find database ID ": 615,
    "Database '.*' cannot be opened": 926,
    "Cannot open database ": 4060,
    "Login failed for user ": 18456,
    "Could not find prepared statement with handle ": 8179,
    "Resource ID ?: [0-9]+": 10928,
    "The service has encountered an error processing your request": 40197,
    "The service is currently busy": 40501,
    "The database .*has reached its size quota": 40544,
    "(The session has been|Session is) terminated because ": 40550,
    "Database '.*' on server '.*' is not currently available": 40613,
    "Cannot process (create or update )?request": 49918,
}
_STEP_PREFIX = re.compile(r"^[A-Za-z ]+: (?=\[)")  # "Executing parameters: ", from 1.19
_VENDOR_PREFIX = re.compile(r"^(?:\[[^\]]*\])*")  # [Microsoft][SQL Server]
# For a failed BEGIN or COMMIT, pymssql has the number only inside its text.
_FAILED_BEGIN_OR_COMMIT = re.compile(r"Cannot \w+ transaction: \((\d+),")
# These keywords identify other integrity errors, and are never translated.
_NOT_UNIQUE = re.compile(
    r"\b(?:NULL|FOREIGN KEY|CHECK|REFERENCE|CREATE UNIQUE INDEX)\b"
)


def number_and_text(error: BaseException) -> tuple[int, str]:
    """Parse an exception of pyodbc, pymssql or mssql-python."""
    match package_of(error):
        case "pyodbc":
            return _parse_pyodbc(error)
        case "pymssql":
            return _parse_pymssql(error)
        case _:
            return _parse_mssql_python(error)


def is_client_timeout(error: BaseException) -> bool:
    """Detect that the driver stopped waiting, for either a query or a login."""
    match package_of(error):
        case "pyodbc":
            return error.args[:1] == ("HYT00",)
        case "pymssql":
            number, _ = _parse_pymssql(error)
            return number == _DB_LIBRARY_TIMEOUT
        case _:
            return getattr(error, "driver_error", "") == "Timeout expired"


def _parse_pyodbc(error: BaseException) -> tuple[int, str]:
    """Return the error's number and text, which ends like "(2627) (SQLExecDirectW)"."""
    arguments = (*error.args, "", "")  # Some exceptions have fewer than two arguments.
    sqlstate = str(arguments[0])
    text = str(arguments[1])
    # A connection error, a timeout, or a failure to reconnect.
    if sqlstate.startswith(("08", "HYT", "IMC")):
        return _CONNECTION_LOST, text
    numbers: list[str] = re.findall(r"\((-?\d+)\) \(SQL\w+\)", text)
    # Use the last match: the duplicate value comes earlier, and could imitate a number.
    number = int(numbers[-1]) if numbers else 0
    return number, text


def _parse_pymssql(error: BaseException) -> tuple[int, str]:
    """Return the error's number and text, which may be nested in its first argument."""
    parts: tuple[object, ...] = error.args
    if parts and isinstance(parts[0], tuple):
        parts = error.args[0]
    number = next((part for part in parts if isinstance(part, int)), 0)
    text = next((part for part in parts if isinstance(part, str | bytes)), "")
    if isinstance(text, bytes):
        text = text.decode(errors="replace")
    elif failure := _FAILED_BEGIN_OR_COMMIT.match(text):
        number = int(failure[1])
    return number, text


def _parse_mssql_python(error: BaseException) -> tuple[int, str]:
    """Return the error's number, or 0 if it is unknown, and its text."""
    text = _STEP_PREFIX.sub("", getattr(error, "ddbc_error", ""))
    category = getattr(error, "driver_error", "")
    if "SQLSTATE code: IMC" in category:  # The driver could not reconnect.
        return _CONNECTION_LOST, text
    inferred = _DRIVER_ERRORS.get(category, 0)
    reported: int | None = getattr(error, "native_error", None)
    if inferred == CONSTRAINT_VIOLATION:
        before_value = text.partition("(")[0]
        if _NOT_UNIQUE.search(before_value):
            inferred = 0
        return reported or inferred, text
    # The category comes first: a connection error has the operating system's number.
    return inferred or reported or _number_of_english_message(text), text


def _number_of_english_message(text: str) -> int:
    message = _VENDOR_PREFIX.sub("", text)
    for pattern, number in _SERVER_ERRORS.items():
        if re.match(pattern, message):
            return number
    return 0


# --------------------------------------------------------------------------------------
# Maps SQL Server error numbers to faults.
#
# https://learn.microsoft.com/sql/relational-databases/errors-events/database-engine-events-and-errors
# https://learn.microsoft.com/azure/azure-sql/database/troubleshoot-common-errors-issues

_ANY_SCHEMA = r"(?:[^.'\"»]+\.)?"
# The text around the names in an error. It can have an apostrophe inside a word.
_WORDS = r"(?:(?!PRIMARY KEY)[^'\"«(]|\b'\b)*"
# Connection errors reported by DB-Library, which pymssql uses.
_DB_LIBRARY_ERRORS = (20002, 20003, 20004, 20006, 20009, 20047)
_NOT_WRITABLE = (
    976,  # A secondary replica that allows no queries.
    978,  # A secondary replica that allows only connections with read-only intent.
    983,  # A replica that is between roles.
    3906,  # A read-only database, which includes a readable secondary.
    3908,  # A database in emergency mode.
)
# Azure SQL ended a transaction that used too much time, tempdb space or log space.
_TRANSACTION_LIMITS = (40549, 40551, 40552)
# The codes of a duplicate. The generated classifier.py is rendered from these.
UNIQUE_VIOLATIONS = {2601: "unique index", CONSTRAINT_VIOLATION: "unique constraint"}
# The numbers of an outage, by its cause.
_OUTAGES = {
    "Out of locks or memory": (701, 802, 1204, 8645, 8651),
    "Out of disk space, log space or connections": (1101, 1105, 1132, 9002, 17809),
    "Out of space for row versions or memory-optimized tables": (3966, 41823, 41840),
    "A failover left the database read-only or a secondary": _NOT_WRITABLE,
    "A replica cannot be reached or opened": (979, 981, 982, 4221),
    "The database is recovering": (615, 921, 922, 926),
    "The server is paused or restarting": (6005, 17142, 18401),
    "A replica is changing state, lacks a quorum or lags": (952, 988, 3947, 3948),
    "The login failed, or the database cannot be opened": (4060, 18456),
    "The connection was refused or lost": (20, 53, 64, 121, 233, 596, 997),
    "The socket was closed, refused or timed out": (10053, 10054, 10060, 10061),
    "The server no longer knows a transaction or prepared statement": (3971, 8179),
    "Azure SQL is throttling": (10928, 10929, 10930, 10936, 40501, 40544, 41839),
    "Azure SQL is moving the database": (40143, 40197, 40540, 40613),
    "Azure SQL has paused the database, or is resuming it": (42108, 42109),
    "Azure SQL ended a costly session": (*_TRANSACTION_LIMITS, 40550, 40553),
    "Azure SQL is too busy": (49918, 49919, 49920, 49977, 49983),
}
FAULTS = {
    # Deadlock, a snapshot's conflict with an update or DDL, or an in-memory conflict.
    **dict.fromkeys((1205, 3960, 3961, 41301, 41302, 41305, 41325), Fault.RETRY),
    601: Fault.RETRY,  # Another transaction moved the rows of a NOLOCK scan.
    # LOCK_TIMEOUT expired.
    1222: Fault.LOCK_WAIT,
    # Missing column, table, schema or permission.
    **dict.fromkeys((207, 208, 229, 230, 2760), Fault.UNDEPLOYED),
    **{number: Fault.UNAVAILABLE for group in _OUTAGES.values() for number in group},
}


@dataclass(frozen=True, kw_only=True)
class SQLServerErrors(DatabaseErrors):
    """Reads the exceptions that the packages in `drivers` define.

    Without `schema`, a table and key with the same names in any schema count as the
    inbox's.
    """

    unique_violations: tuple[int, ...]
    table: str
    keys: tuple[str, ...]
    drivers: tuple[str, ...]
    schema: str | None = None

    before_table = (r"IF [^\n]*\nDECLARE [^\n]*\nINSERT INTO",)  # The claim.
    after_table = ("W",)  # WITH, which starts a table hint.

    def read(self, error: BaseException) -> Fault | None:
        """Return the fault for a driver's exception, or None for any other."""
        if package_of(error) not in self.drivers:
            return None
        number, text = number_and_text(error)
        if number in self.unique_violations:
            is_dedup_key = self._duplicate_message.match(text)
            return Fault.UNIQUE_OURS if is_dedup_key else Fault.UNIQUE_OTHER
        if number in _DB_LIBRARY_ERRORS and package_of(error) == "pymssql":
            return Fault.UNAVAILABLE
        return FAULTS.get(number, Fault.OTHER)

    def is_read_only(self, error: BaseException) -> bool:
        """Detect a read-only database, or a replica that is not the primary."""
        if package_of(error) not in self.drivers:
            return False
        number, _ = number_and_text(error)
        return number in _NOT_WRITABLE

    def exceeds_statement_limit(self, error: BaseException) -> bool:
        """Detect the driver's query timeout, or Azure SQL's limits on a transaction."""
        # A login timeout has the same code, but no statement.
        if not isinstance(error, exc.DBAPIError) or not error.statement:
            return False
        cause = error.orig or error
        if package_of(cause) not in self.drivers:
            return False
        number, _ = number_and_text(cause)
        return is_client_timeout(cause) or number in _TRANSACTION_LIMITS

    @cached_property
    def _duplicate_message(self) -> re.Pattern[str]:
        schema = re.escape(f"{self.schema}.") if self.schema else _ANY_SCHEMA
        any_key = "|".join(map(re.escape, self.keys))
        return _message_start(schema + re.escape(self.table), f"(?:{any_key})")


def _message_start(table: str, key: str) -> re.Pattern[str]:
    """Match the start of a duplicate's error for the patterns `table` and `key`.

    Their order depends on the error's number and language. Only German can omit their
    quotes. The match ends before the duplicate value, which the sender controls.
    """
    table = rf"(?:['\"«]\s?{table}\s?['\"»]|das {table}-Objekt)"
    key = rf"(?:['\"«]\s?{key}\s?['\"»]|eindeutigen {key}-Index)"
    vendor = r"(?:\[[^\]]*\]\s?)*"  # [23000] [Microsoft][…][SQL Server]
    return re.compile(f"{vendor}{_WORDS}(?:{table}{_WORDS}{key}|{key}{_WORDS}{table})")
