"""SQLite: its statements, drivers and syntax, its hold, and its errors."""

import re
import sys
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from traceback import walk_tb
from typing import Any, ClassVar

import sqlalchemy as sa

from .classifier import DatabaseErrors, Fault, package_of
from .database import (
    COMMENTS,
    OLDEST_SQLALCHEMY,
    ROUTINE,
    Database,
    Driver,
    Syntax,
    cached_by_sql,
)
from .errors import AtomicityError
from .forks import may_be_inherited
from .hold import Hold
from .hold_statements import Send
from .on_conflict import insert_if_new
from .shared_state import HOLD
from .sql_text import SavepointStatement, parse_savepoint
from .sqlalchemy_internals import wait_for

_LEGACY_TRANSACTION_CONTROL = -1  # sqlite3 has this constant from Python 3.12

# A statement can start after a semicolon, the end of a nested comment or a byte order
# mark. ROLLBACK TO a savepoint is allowed, and so is the END of a trigger's body.
_SYNTAX = Syntax(
    keywords=re.compile("COMMIT|END|ABORT|PREPARE|ROLLBACK"),
    ignored=rf"""(?isx) {ROUTINE}
    | '[^']*' | "[^"]*" | --[^\r\n]* | /\*.*?(?:\*/|\Z)""",
    ending=r"""(?ix)
    (?:^|;|\*/)[\s\ufeff]*(COMMIT|END|ABORT|PREPARE\s+TRANSACTION
    |ROLLBACK(?!\s+((WORK|TRANSACTION)\s+)?TO\b))\b""",
    # The excluded pragmas write to the file.
    cleanup=r"""(?isx)
    (PRAGMA|DETACH)\b(?!.*(_version|application_id|journal_mode|optimize|vacuum))[^;]*""",
)
_FOREIGN_KEYS = re.compile(
    rf"""(?i){COMMENTS}PRAGMA\s+(?:\w+\.)?foreign_keys\s*[=(]\s*['"]?(\w+)"""
)


def _sends_begin(connection: Any) -> bool:
    """Return whether the driver sends BEGIN before the first write."""
    control = getattr(connection, "autocommit", _LEGACY_TRANSACTION_CONTROL)
    is_legacy = control == _LEGACY_TRANSACTION_CONTROL
    return is_legacy and connection.isolation_level is not None


# If the driver sends no BEGIN itself, a transaction must be open by now: either through
# autocommit=False, or from a listener for SQLAlchemy's "begin" event.
def _sqlite3_autocommits(connection: Any) -> bool:
    return not (_sends_begin(connection) or connection.in_transaction)


def _aiosqlite_autocommits(connection: Any) -> bool:
    return not (_sends_begin(connection) or connection.driver_connection.in_transaction)


def _is_in_transaction(driver: Any) -> object:
    return driver.in_transaction


class SQLite(Database):
    """SQLite."""

    names = ("sqlite",)
    known_drivers: ClassVar[Mapping[str, Driver]] = {
        "pysqlite": Driver(_sqlite3_autocommits, _is_in_transaction, OLDEST_SQLALCHEMY),
        "aiosqlite": Driver(_aiosqlite_autocommits, _is_in_transaction),
    }
    syntax = _SYNTAX
    clock = "strftime('%Y-%m-%d %H:%M:%f000', 'now')"
    clock_plus_seconds = (
        "strftime('%Y-%m-%d %H:%M:%f000', 'now', :inbox__seconds || ' seconds')"
    )
    has_read_committed = False
    is_local = True

    def insert(self, table: sa.Table, key: Sequence[sa.Column[Any]]) -> sa.Insert:
        """Add ON CONFLICT DO NOTHING."""
        return insert_if_new(table, key)

    def same_text(
        self, column: sa.Column[str], value: sa.ColumnElement[str]
    ) -> sa.ColumnElement[bool]:
        """Override NOCASE and RTRIM."""
        return column.collate("BINARY") == value

    def ignored_setting(self, connection: sa.Connection, sql: str) -> str | None:
        """Detect a change of `foreign_keys`, on which cascades depend too."""
        if not (match := _FOREIGN_KEYS.match(sql)):
            return None
        with closing(connection.connection.cursor()) as cursor:
            cursor.execute("PRAGMA foreign_keys")
            [(is_on,)] = cursor.fetchall()
        turns_on = match[1].lower() in ("1", "on", "true", "yes")
        return None if turns_on == is_on else "PRAGMA foreign_keys"


# --------------------------------------------------------------------------------------
# SQLite's hold: a statement that counts as a write, and is left unfinished.
#
# SQLite then refuses to commit. It also refuses savepoints and DROP TABLE, so that
# statement is closed before, and started again after, anything but SELECT, INSERT,
# UPDATE or DELETE. A savepoint shows whether the transaction has been rolled back.

SET_WITNESS = f"SAVEPOINT {HOLD}"
RELEASE_WITNESS = f"RELEASE {HOLD}"
UNFINISHED = "PRAGMA journal_mode"
LIST_DATABASES = "PRAGMA database_list"
_CLAIM_SAVEPOINT = "inboxgen_claim"
_SEVERAL_FILES = (
    "database {name} has journal_mode=WAL, which commits ATTACHed files separately. "
    "Use a single file or a rollback journal, or attach the others with mode=ro."
)
_OPEN_AT_FORK = (
    "a SQLite connection was open when this process was forked, which can lose its "
    "commits with journal_mode=WAL. After the last query at import, close your "
    "sessions, and call engine.dispose()."
)
_REGISTER_EARLIER = (
    "after a claim, SQLite cannot replace a function, aggregate or collation, or load "
    "an extension again. Register it once, in a listener for the engine's `connect` "
    "event. See `inboxgen explain docs/databases.md`."
)
# The last one is the error of an extension.
_REFUSED_DEFINITION = re.compile(
    "Error creating (function|aggregate)"
    "|.* due to active statements"
    "|error during initialization"
)
_ON_ROWS = re.compile(rf"(?i){COMMENTS}(SELECT|INSERT|UPDATE|DELETE)\b")


class SQLiteHold(Hold):
    """Makes SQLite reject every commit, also the driver's."""

    _unfinished_cursor: Any = None  # The driver's cursor that runs UNFINISHED.

    def execute(self, send: Send, cursor: Any, sql: str, context: Any) -> None:
        """Also keep rejecting commits after an error, which the handler could catch."""
        try:
            super().execute(send, cursor, sql, context)
        except Exception:
            if not (self._is_running or self.connection.invalidated or self._is_idle()):
                with suppress(self._dialect.loaded_dbapi.Error):
                    self._after_statement(None)
            raise

    def keep(self, inbox: object, statement: object, row: object) -> None:
        """Also check the journal modes, now that the claim has its lock."""
        if not self.is_taken:
            self.take()
            self._check_wal_files()

    def explain(self, error: BaseException) -> AtomicityError | None:
        """Also explain that the hold keeps SQLite from redefining a function.

        The same applies to an aggregate, a collation and an extension.
        """
        if not self._is_refused_definition(error):
            return super().explain(error)
        # Set `__context__` and not `__cause__`. SQLite can report this as SQLITE_BUSY,
        # so `classify` would follow a cause and return TRANSIENT.
        explained = AtomicityError(_REGISTER_EARLIER)
        explained.__context__ = error
        return explained

    def before_invalidation(self) -> None:
        """Drop the unfinished cursor, or SQLite would keep its lock after close()."""
        super().before_invalidation()
        if not self._dialect.is_async:
            # Roll back now, because an interrupted cursor that a traceback still refers
            # to would also keep the lock.
            with suppress(self._dialect.loaded_dbapi.Error):
                self._rollback()
        self._unfinished_cursor = None

    def _send(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        if self.is_taken and not _is_on_rows(sql):
            self._close_unfinished_cursor()
            self._keep_earlier_savepoint(parse_savepoint(sql))
        return super()._send(send, cursor, sql, context)

    def _send_claim(self, send: Send, cursor: Any, sql: str, context: Any) -> int:
        """Undo a rejected claim, because a trigger may have written its marker."""
        self._close_unfinished_cursor()
        if not self._driver.in_transaction:  # Otherwise the RELEASE would commit.
            self._run(f"BEGIN {self._driver.isolation_level}")
        self._run(f"SAVEPOINT {_CLAIM_SAVEPOINT}")
        row_count = super()._send(send, cursor, sql, context)
        if row_count == 0:
            self._run(f"ROLLBACK TO {_CLAIM_SAVEPOINT}")
        self._run(f"RELEASE {_CLAIM_SAVEPOINT}")
        return row_count

    def _after_statement(self, savepoint: SavepointStatement | None) -> None:
        if self.is_taken and self._unfinished_cursor is None:
            self._unfinished_cursor = self._run(UNFINISHED)
        elif savepoint and savepoint.action == "release" and not self.is_taken:
            # In a transaction that began without BEGIN, the outermost RELEASE commits.
            # That is harmless without a new marker, so keep `_check_driver` from
            # reporting it as an early end of the transaction.
            self._has_begun = not self._is_idle()

    def _note_error(self, error: BaseException, sql: str, context: Any) -> None:
        """Also close the failed statement's cursor, which could keep SQLite's lock."""
        if not self._dialect.is_async:
            with suppress(self._dialect.loaded_dbapi.Error):
                context.cursor.close()
        super()._note_error(error, sql, context)

    def _take(self) -> None:
        if not self._driver.in_transaction:
            self._run(f"BEGIN {self._driver.isolation_level}")
        self._run(SET_WITNESS)
        self._unfinished_cursor = self._run(UNFINISHED)
        self._has_begun = True

    def _release(self) -> None:
        self._close_unfinished_cursor()
        # A temporary hold keeps its witness, because RELEASE would also end all later
        # savepoints. The savepoint that encloses the delivery reveals a rollback
        # instead.
        if not self._is_temporary:
            self._run(RELEASE_WITNESS)

    def _rollback(self) -> None:
        # If the application calls commit() itself instead of using a `with` block, its
        # exception never reaches `explain`. Add the advice to it as a note instead.
        error = None if self._unfinished_cursor is None else sys.exception()
        if error is not None and self._is_refused_definition(error):
            error.add_note(_REGISTER_EARLIER)
        self._close_unfinished_cursor()
        super()._rollback()

    def _keep_earlier_savepoint(self, statement: SavepointStatement | None) -> None:
        """Neutralize the RELEASE of a savepoint that is older than the witness.

        It would also release the witness, or commit a transaction that began without
        BEGIN. RELEASE applies to the newest savepoint of a name, so this sets another
        one with that name.
        """
        if statement is None or statement.action != "release":
            return
        if self.savepoints.time_of(statement.name) <= self._taken_at:
            self._run(f'SAVEPOINT "{statement.name}"')

    def _check_wal_files(self) -> None:
        """Raise if a file in WAL mode could lose this transaction.

        A crash could commit only one of several: https://sqlite.org/lang_attach.html.
        After a fork, SQLite counts on a file lock that only the parent has. The parent
        could then delete the WAL, although it has this process's commits.
        """
        databases = self._rows(LIST_DATABASES)
        files = {number: (name, file) for number, name, file in databases if file}
        if len(files) > 1:
            for number in self._read_only_databases(len(databases)):
                files.pop(number, None)
        for name, file in files.values():
            if len(files) > 1:
                self._reject_wal(name, _SEVERAL_FILES.format(name=name))
            elif may_be_inherited(file):
                self._reject_wal(name, _OPEN_AT_FORK)

    def _read_only_databases(self, count: int) -> list[int]:
        """Return the numbers of the databases that BEGIN IMMEDIATE would only read.

        Python has no sqlite3_db_readonly(), and trying a write would lock the file. If
        SQLite changes the format of this plan, every file counts as writable.
        """
        # The driver caches statements by their text. The comment with the number of
        # databases keeps it from reusing a plan from before an ATTACH.
        plan = self._rows(f"EXPLAIN BEGIN IMMEDIATE -- {count}")
        return [
            number
            for _, opcode, number, is_write, *_ in plan
            if opcode == "Transaction" and is_write == 0
        ]

    def _reject_wal(self, name: str, mistake: str) -> None:
        [(mode,)] = self._rows(f'PRAGMA "{name}".journal_mode')
        if mode == "wal":
            self._mistake = mistake
            raise AtomicityError(mistake, misconfigured=True)

    def _close_unfinished_cursor(self) -> None:
        if self._unfinished_cursor is not None:
            if self._dialect.is_async:
                wait_for(self._close_cursor_async())
            else:
                self._unfinished_cursor.close()
            self._unfinished_cursor = None

    async def _close_cursor_async(self) -> None:
        """Close the cursor without leaving a reference to it in a traceback.

        The cursor's own coroutine could stay in one, and keep the database locked.
        """
        await self._unfinished_cursor.close()

    def _rows(self, sql: str) -> Any:
        if self._dialect.is_async:
            return wait_for(self._driver.execute_fetchall(sql))
        return self._driver.execute(sql).fetchall()

    def _run(self, sql: str) -> Any:
        """Execute on the driver, because SQLAlchemy would be many times slower."""
        # A traceback that held the cursor would keep its statement unfinished.
        if self._dialect.is_async:
            return wait_for(self._driver.execute(sql))
        return self._driver.execute(sql)

    def _is_refused_definition(self, error: BaseException) -> bool:
        if not isinstance(error, self._dialect.loaded_dbapi.OperationalError):
            return False
        # create_window_function() reports this case with the text of an ordinary lock
        # timeout, so check whether the code that raised calls that method.
        if str(error) == "database is locked":
            *_, (caller, _) = walk_tb(error.__traceback__)
            return "create_window_function" in caller.f_code.co_names
        return _REFUSED_DEFINITION.match(str(error)) is not None

    def _is_refused_commit(self, error: BaseException) -> bool:
        return str(error) == "cannot commit transaction - SQL statements in progress"


@cached_by_sql
def _is_on_rows(sql: str) -> bool:
    return _ON_ROWS.match(sql) is not None


# --------------------------------------------------------------------------------------
# Maps SQLite's result codes to faults: https://sqlite.org/rescode.html.

# The codes of a duplicate. The generated classifier.py is rendered from these.
# Their primary code, SQLITE_CONSTRAINT, is the same for every kind of constraint.
UNIQUE_VIOLATIONS = {
    1555: "SQLITE_CONSTRAINT_PRIMARYKEY",
    2067: "SQLITE_CONSTRAINT_UNIQUE",
    2579: "SQLITE_CONSTRAINT_ROWID",
}
FAULTS = {
    1: Fault.UNDEPLOYED,  # SQLITE_ERROR: a table, column or key is missing
    5: Fault.LOCK_WAIT,  # SQLITE_BUSY
    6: Fault.LOCK_WAIT,  # SQLITE_LOCKED
    8: Fault.UNDEPLOYED,  # SQLITE_READONLY: no write permission
    10: Fault.UNAVAILABLE,  # SQLITE_IOERR
    13: Fault.UNAVAILABLE,  # SQLITE_FULL
    14: Fault.UNAVAILABLE,  # SQLITE_CANTOPEN
    15: Fault.UNAVAILABLE,  # SQLITE_PROTOCOL
    517: Fault.RETRY,  # SQLITE_BUSY_SNAPSHOT: another connection wrote after our read
}


@dataclass(frozen=True, kw_only=True)
class SQLiteErrors(DatabaseErrors):
    """Reads the exceptions of sqlite3.

    SQLite's error names the key's columns, in index order, instead of the key itself.
    `messages` has the complete texts for the deduplication key.
    """

    unique_violations: tuple[int, ...]
    messages: tuple[str, ...]

    def read(self, error: BaseException) -> Fault | None:
        """Return the fault for a sqlite3 exception, or None for any other."""
        if package_of(error) != "sqlite3":
            return None
        code: int = getattr(error, "sqlite_errorcode", 0)
        if code in self.unique_violations:
            is_dedup_key = str(error) in self.messages
            return Fault.UNIQUE_OURS if is_dedup_key else Fault.UNIQUE_OTHER
        primary_code = code & 0xFF  # The low byte of an extended result code.
        return FAULTS.get(code) or FAULTS.get(primary_code, Fault.OTHER)
