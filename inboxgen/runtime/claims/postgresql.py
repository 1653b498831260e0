"""PostgreSQL: its standby, its statements, drivers and syntax, and its errors.

Its hold depends on the spec: see postgresql_hold.py or postgresql_cursorless_hold.py.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, closing, nullcontext
from dataclasses import dataclass
from functools import partial
from typing import Any, ClassVar, NamedTuple

import sqlalchemy as sa
from sqlalchemy import exc

from .classifier import DatabaseErrors, Fault, package_of, raised_through
from .database import (
    HAS_WRITTEN,
    OLDEST_SQLALCHEMY,
    ROUTINE,
    Database,
    Driver,
    Syntax,
)
from .errors import AtomicityError
from .on_conflict import insert_if_new

# --------------------------------------------------------------------------------------
# Detect a COMMIT that PostgreSQL's synchronous standby has not confirmed.
#
# If the wait for the standby is canceled, the COMMIT succeeds with only a warning. A
# failover could still undo it, so the message must not be acknowledged.

# The warning is recognized by its source function, which is the same in every language.
# psycopg2 does not report that function, and neither does Citus when it relays the
# warning from a worker node, so the English text is matched too.
_CANCELED_WAIT_FUNCTION = "SyncRepWaitForLSN"
_CANCELED_WAIT_TEXT = "canceling wait for synchronous replication"

# Stops collecting notices.
_Stop = Callable[[], None]
Collect = Callable[[Any, list[str]], _Stop]


class ConfirmingCommit:
    """Raises a transient error if the enclosed commit did not wait for the standby."""

    def __init__(self, collect: Collect, driver: Any) -> None:
        self._collect = collect
        self._driver = driver
        self._notices: list[str] = []

    def __enter__(self) -> None:
        self._stop = self._collect(self._driver, self._notices)

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        self._stop()
        if error_type is None and any(map(_is_canceled_wait, self._notices)):
            cause = UnconfirmedCommit(
                "the wait for the synchronous standby was canceled, so only the "
                "primary is known to have this commit"
            )
            raise exc.OperationalError("COMMIT", None, cause)


def _is_canceled_wait(notice: str) -> bool:
    return _CANCELED_WAIT_FUNCTION in notice or _CANCELED_WAIT_TEXT in notice


def _collect_from_psycopg(driver: Any, notices: list[str]) -> _Stop:
    def on_notice(notice: Any) -> None:
        notices.append(f"{notice.source_function}: {notice.message_primary}")

    driver.add_notice_handler(on_notice)
    return partial(driver.remove_notice_handler, on_notice)


def _collect_from_attribute(driver: Any, notices: list[str]) -> _Stop:
    """Collect what the driver appends to its `notices`, and pass that on afterwards."""
    original = driver.notices
    received: list[object] = []
    driver.notices = received

    def stop() -> None:
        driver.notices = original
        for notice in received:
            original.append(notice)
            notices.append(str(notice))

    return stop


COLLECTORS: dict[str, Collect] = {
    "psycopg": _collect_from_psycopg,
    "psycopg2": _collect_from_attribute,
    "pg8000": _collect_from_attribute,
}


# --------------------------------------------------------------------------------------
# PostgreSQL's statements, drivers and syntax.

# A COMMIT that is interrupted while it waits for a synchronous standby leaves a marker
# that only the primary has. Before a duplicate is acknowledged, a transaction therefore
# writes to the WAL, so that its COMMIT waits until the standby has all earlier records.
WRITE_WAL = sa.text("SELECT pg_logical_emit_message(true, 'inboxgen', '')")
HAS_STANDBY = sa.literal_column(
    "current_setting('synchronous_standby_names') <> '' AND NOT pg_is_in_recovery()",
    sa.Boolean,
).label("inbox__has_standby")
# A transaction without an id has not written.
_HAS_WRITTEN = sa.func.txid_current_if_assigned().is_not(None).label(HAS_WRITTEN)

# A BEFORE INSERT trigger can write the row itself. The claim then reports no row, and
# the new marker looks like a duplicate's. Either of these conditions rules that out.
_IS_OLDER = sa.text("age(xmin) > 0")
_HAS_NO_TRIGGER = sa.text(  # 7 means FOR EACH ROW (1), BEFORE (2) and INSERT (4).
    "tableoid NOT IN (SELECT tgrelid FROM pg_trigger WHERE tgtype & 7 = 7)"
)
# During a rename, the table's old name is a view, which has no system columns. In the
# two conditions above, `xmin` and `tableoid` then resolve to this outer row.
_VIEW_DEFAULTS = sa.text("(SELECT NULL::xid AS xmin, 0::oid AS tableoid) AS defaults")
# The literal arguments of a set_config() that outlasts the transaction.
_LASTING_ARGUMENTS = re.compile(r"(?s)\s*\(\s*'(search_path|role)'.*,\s*false\s*\)")

# A statement can start after a semicolon, the end of a nested comment or a byte order
# mark. ROLLBACK TO a savepoint is allowed, and so is the END of a routine's body.
# The last line of `ignored` matches E'...' and dollar-quoted strings. A dollar sign
# inside an identifier does not start one.
_SYNTAX = Syntax(
    keywords=re.compile("COMMIT|END|ABORT|PREPARE|ROLLBACK|SET"),
    ignored=rf"""(?isx) {ROUTINE}
    | '[^']*' | "[^"]*" | --[^\r\n]* | /\*.*?(?:\*/|\Z)
    | \be'(?>[^'\\]+|''|\\.)*+' | (?<![\w$])\$((?:[^\W\d]\w*)?)\$.*?(?:\$\1\$|\Z)""",
    ending=r"""(?ix)
    (?:^|;|\*/)[\s\ufeff]*(COMMIT|END|ABORT|PREPARE\s+TRANSACTION
    |ROLLBACK(?!\s+((WORK|TRANSACTION)\s+)?TO\b))\b""",
    lasting=r"""(?ix)
    (?:^|;|\*/)[\s\ufeff]*
    ((?:RE)?SET\s+(?:SESSION\s+)?(?:ALL|SEARCH_PATH|SCHEMA|ROLE|AUTHORIZATION))\b""",
)


def _psycopg_is_in_transaction(driver: Any) -> object:
    return driver.pgconn.transaction_status  # PQTRANS_IDLE is 0


def _psycopg2_is_in_transaction(driver: Any) -> object:
    return driver.info.transaction_status


class PostgreSQL(Database):
    """PostgreSQL. The inbox table can be `partitioned`, or `distributed` by Citus."""

    names = ("postgresql",)
    known_drivers: ClassVar[Mapping[str, Driver]] = {
        "psycopg": Driver(is_in_transaction=_psycopg_is_in_transaction),
        "psycopg2": Driver(
            is_in_transaction=_psycopg2_is_in_transaction,
            minimum_sqlalchemy=OLDEST_SQLALCHEMY,
        ),
        "pg8000": Driver(),
    }
    collectors: ClassVar[Mapping[str, Collect]] = COLLECTORS
    syntax = _SYNTAX
    locator = "SELECT to_regclass('{}')::oid"
    # now() would return the start of the transaction, however old it is. Citus rejects
    # clock_timestamp() in an UPDATE.
    clock = "statement_timestamp()"
    clock_plus_seconds = "statement_timestamp() + :inbox__seconds * INTERVAL '1 second'"

    def __init__(
        self,
        *,
        drivers: Sequence[str],
        grants: str = "",
        partitioned: bool = False,
        distributed: bool = False,
    ) -> None:
        super().__init__(drivers=drivers, grants=grants)
        self._partitioned = partitioned
        self._distributed = distributed

    def insert(self, table: sa.Table, key: Sequence[sa.Column[Any]]) -> sa.Insert:
        """Add ON CONFLICT DO NOTHING."""
        return insert_if_new(table, key)

    def lookup(self, query: sa.Select[Any], table: sa.Table) -> sa.Select[Any]:
        """Also select whether the server has a synchronous standby."""
        return query.add_columns(HAS_STANDBY)

    def same_text(
        self, column: sa.Column[str], value: sa.ColumnElement[str]
    ) -> sa.ColumnElement[bool]:
        """Cast the column too, because citext ignores case in every collation."""
        return sa.cast(column, sa.Text).collate("C") == value

    def lookup_in_transaction(
        self, lookup: sa.Select[Any], table: sa.Table
    ) -> sa.Select[Any]:
        """Also select whether this transaction has written. If so, `prove` runs."""
        return self._without_children(lookup, table).add_columns(_HAS_WRITTEN)

    def prove(
        self, table: sa.Table, is_marker: Sequence[sa.ColumnElement[bool]], *outer: Any
    ) -> sa.Select[Any]:
        """Return a query that is false if a trigger may have just written the marker.

        It selects NULL if there is no marker. With `outer`, a batch's keys, it selects
        one result for each key.
        """
        is_proven = sa.or_(_IS_OLDER, _HAS_NO_TRIGGER)
        if self._distributed:  # Citus allows no triggers, and no join with a catalog.
            is_proven = sa.true()
        check = sa.select(is_proven.label("is_proven")).select_from(table)
        check = self._without_children(check.where(*is_marker), table)
        return sa.select(check.label("is_proven")).select_from(*outer, _VIEW_DEFAULTS)

    def _without_children(
        self, query: sa.Select[Any], table: sa.Table
    ) -> sa.Select[Any]:
        """Omit child tables, to which a trigger could have written."""
        return query if self._partitioned else query.with_hint(table, "ONLY")

    def is_lasting_call(self, sql: str, parameters: object) -> bool:
        """Look for set_config() of the search path or role, unless it is local."""
        _, *calls = sql.lower().split("set_config")
        if not calls:
            return False
        if any(_LASTING_ARGUMENTS.match(call) for call in calls if "true" not in call):
            return True
        # The arguments can also be parameters. Any `true` after a call may then be its
        # is_local argument, so look only at the text after the last `true`.
        rest = re.split(r"\btrue\b", f"{sql} {parameters}".lower())[-1]
        return bool(re.search(r"search_path|\brole\b", rest.partition("set_config")[2]))

    def confirming_commit(self, name: str, driver: Any) -> AbstractContextManager[None]:
        """Raise a transient error if the wait for the standby was canceled."""
        collect = self.collectors.get(name)
        return ConfirmingCommit(collect, driver) if collect else nullcontext()

    def replication_barrier(self, marker: sa.RowMapping) -> sa.Executable | None:
        """Write to the WAL if the server has a synchronous standby."""
        return WRITE_WAL if marker[HAS_STANDBY.name] else None


def require_reply_in_step(
    connection: sa.Connection, dbapi: Any, *, after: str = ""
) -> None:
    """Close the connection and raise, if pg8000 is one reply behind the server.

    Such a connection would not report a failed COMMIT. `after` is SQL that is sent
    before the check, in the same round trip.
    """
    name = "inbox_in_step"  # An adapter could change a value, but not a column's name.
    with closing(dbapi.cursor()) as cursor:
        cursor.execute(f"{after}SELECT 1 AS {name}")
        names = [column[0] for column in cursor.description or ()]
    if names != [name]:
        connection.invalidate()
        raise AtomicityError(
            "pg8000 has left a reply unread, so the commit could not be confirmed. Do "
            "not catch an encoding error from a raw cursor. Use the session instead."
        )


# --------------------------------------------------------------------------------------
# Extracts the server's error report from the exceptions of PostgreSQL's drivers.

# pg8000, asyncpg and psycopg2 report a lost connection only in the error's text.
_DISCONNECT_MESSAGES = (
    "connection is closed",
    "connection already closed",
    "network error",
)
_ASYNCPG_CONNECTION_ERRORS = (
    "TargetServerAttributeNotMatched",  # No server matches target_session_attrs.
    "InternalClientError",  # The server closed an idle connection.
)


class ErrorFields(NamedTuple):
    """Fields of the server's error report. A field that was not sent is None."""

    sqlstate: str | None = None
    schema: str | None = None
    table: str | None = None
    constraint: str | None = None
    routine: str | None = None
    message: str | None = None


def error_fields(error: BaseException) -> ErrorFields:
    """Return the report in an exception of psycopg, psycopg2, asyncpg or pg8000."""
    match package_of(error):
        case "asyncpg":
            return _asyncpg_fields(error)
        case "pg8000":
            return _pg8000_fields(error)
        case _:
            return _psycopg_fields(error)


def is_connection_error(error: BaseException) -> bool:
    """Detect a failed connection, for which no server could send a SQLSTATE."""
    if str(error).endswith("parameters must be between 0 and 65535"):
        return False  # psycopg raises OperationalError for this too.
    symptoms = [
        any(base.__name__ == "OperationalError" for base in type(error).__mro__),
        isinstance(error.__cause__, OSError),  # pg8000 wraps the socket's error.
        type(error).__name__ in _ASYNCPG_CONNECTION_ERRORS,
        str(error).endswith(_DISCONNECT_MESSAGES),
    ]
    return any(symptoms)


def is_asyncpg_network_error(error: BaseException) -> bool:
    """Distinguish asyncpg's network errors from the handler's: both are OSError."""
    return isinstance(error, OSError) and any(
        module.partition(".")[0] == "asyncpg" for module, _ in raised_through(error)
    )


def _psycopg_fields(error: BaseException) -> ErrorFields:
    diagnostic = getattr(error, "diag", None)
    return ErrorFields(
        sqlstate=getattr(diagnostic, "sqlstate", None),
        schema=getattr(diagnostic, "schema_name", None),
        table=getattr(diagnostic, "table_name", None),
        constraint=getattr(diagnostic, "constraint_name", None),
        routine=getattr(diagnostic, "source_function", None),
        message=getattr(diagnostic, "message_primary", None),
    )


def _asyncpg_fields(error: BaseException) -> ErrorFields:
    return ErrorFields(
        sqlstate=getattr(error, "sqlstate", None),
        schema=getattr(error, "schema_name", None),
        table=getattr(error, "table_name", None),
        constraint=getattr(error, "constraint_name", None),
        routine=getattr(error, "server_source_function", None),
        message=getattr(error, "message", None),
    )


def _pg8000_fields(error: BaseException) -> ErrorFields:
    # A server error has a dict keyed by the protocol's field codes as its argument.
    # A client error has a string.
    if not error.args or not hasattr(error.args[0], "get"):
        return ErrorFields()
    report = error.args[0]
    return ErrorFields(
        sqlstate=report.get("C"),
        schema=report.get("s"),
        table=report.get("t"),
        constraint=report.get("n"),
        routine=report.get("R"),
        message=report.get("M"),
    )


# --------------------------------------------------------------------------------------
# Maps PostgreSQL's SQLSTATE codes to faults.
#
# https://www.postgresql.org/docs/current/errcodes-appendix.html

# Citus appends a shard id to the names of the tables and keys that it manages.
_SHARD_SUFFIX = re.compile(r"_[0-9]{6,}")
# The only quoted name in a primary message. Translations use different quotes.
_QUOTED_SHARD_KEY = re.compile(r'[^"«»]*["«»]\s?(?P<key>.+)_[0-9]+\s?["«»][^"«»]*')
_FEATURE_NOT_SUPPORTED = "0A000"
_READ_ONLY_SQL_TRANSACTION = "25006"
# Citus reports a worker that is lost at COMMIT as an internal error from these.
_CITUS_COMMIT_ROUTINES = (
    "MarkRemoteTransactionFailed",
    "CheckRemoteTransactionsHealth",
    "ErrorIfPostCommitFailedShardPlacements",
)
# The code of a duplicate. The generated classifier.py is rendered from it.
UNIQUE_VIOLATIONS = {"23505": "unique_violation"}
# A two-character key matches a whole class of codes.
FAULTS = {
    "55P03": Fault.LOCK_WAIT,  # lock_not_available
    "40001": Fault.RETRY,  # serialization_failure
    "40P01": Fault.RETRY,  # deadlock_detected
    "3F000": Fault.UNDEPLOYED,  # invalid_schema_name
    "42501": Fault.UNDEPLOYED,  # insufficient_privilege
    "42703": Fault.UNDEPLOYED,  # undefined_column
    "42P01": Fault.UNDEPLOYED,  # undefined_table
    "42P10": Fault.UNDEPLOYED,  # invalid_column_reference: no key matches ON CONFLICT
    "08": Fault.UNAVAILABLE,  # connection_exception
    _READ_ONLY_SQL_TRANSACTION: Fault.UNAVAILABLE,  # after a failover
    "25P03": Fault.UNAVAILABLE,  # idle_in_transaction_session_timeout
    "25P04": Fault.UNAVAILABLE,  # transaction_timeout
    "26000": Fault.UNAVAILABLE,  # invalid_sql_statement_name, behind a pooler
    "28": Fault.UNAVAILABLE,  # invalid_authorization_specification
    "3D000": Fault.UNAVAILABLE,  # invalid_catalog_name: unknown database
    "42P05": Fault.UNAVAILABLE,  # duplicate_prepared_statement, behind a pooler
    "53": Fault.UNAVAILABLE,  # insufficient_resources
    "57": Fault.UNAVAILABLE,  # operator_intervention: canceled or shut down
    "58": Fault.UNAVAILABLE,  # system_error
}
# A canceled statement, the two transaction timeouts, and temp_file_limit.
_STATEMENT_LIMITS = ("57014", "25P03", "25P04", "53400")


class UnconfirmedCommit(Exception):
    """The primary has committed, but its synchronous standby has not confirmed that."""


class Partitions(NamedTuple):
    """The name prefixes of a partition's table and keys. Its number follows each."""

    table: str
    keys: tuple[str, ...]


@dataclass(frozen=True, kw_only=True)
class PostgreSQLErrors(DatabaseErrors):
    """Reads the exceptions that the packages in `drivers` define.

    Without `schema`, a table and key with the same names in any schema count as the
    inbox's. `distributed` is true for a table that Citus distributes.
    """

    unique_violation: str
    table: str
    keys: tuple[str, ...]
    drivers: tuple[str, ...]
    schema: str | None = None
    partitions: Partitions | None = None
    distributed: bool = False

    def read(self, error: BaseException) -> Fault | None:
        """Return the fault for a driver's exception, or None for any other."""
        if isinstance(error, UnconfirmedCommit):
            return Fault.UNAVAILABLE
        if "asyncpg" in self.drivers and is_asyncpg_network_error(error):
            return Fault.UNAVAILABLE
        if package_of(error).removesuffix("_pool") not in self.drivers:  # psycopg_pool
            return None
        fields = error_fields(error)
        sqlstate = fields.sqlstate
        if sqlstate is None:
            return Fault.UNAVAILABLE if is_connection_error(error) else Fault.OTHER
        if sqlstate == self.unique_violation:
            is_dedup_key = self._is_dedup_key(fields)
            return Fault.UNIQUE_OURS if is_dedup_key else Fault.UNIQUE_OTHER
        if _is_stale_plan(fields) or fields.routine in _CITUS_COMMIT_ROUTINES:
            return Fault.UNAVAILABLE
        if self.partitions and fields.routine == "ExecFindPartition":
            return Fault.UNDEPLOYED  # The row's partition is missing.
        return FAULTS.get(sqlstate) or FAULTS.get(sqlstate[:2], Fault.OTHER)

    def is_read_only(self, error: BaseException) -> bool:
        """Detect a standby, or a server whose transactions default to read-only."""
        if package_of(error) not in self.drivers:
            return False
        return error_fields(error).sqlstate == _READ_ONLY_SQL_TRANSACTION

    def exceeds_statement_limit(self, error: BaseException) -> bool:
        """Detect a canceled statement, a transaction timeout, or temp_file_limit."""
        if package_of(error) not in self.drivers:
            return False
        return error_fields(error).sqlstate in _STATEMENT_LIMITS

    def _is_dedup_key(self, fields: ErrorFields) -> bool:
        if self.distributed and fields.constraint is None:
            # Citus relays a worker's error without the name fields. The primary message
            # is safe to read, because the duplicate value is only in the detail.
            quoted = _QUOTED_SHARD_KEY.fullmatch(fields.message or "")
            return quoted is not None and quoted["key"] in self.keys
        if self.schema and fields.schema != self.schema:
            return False
        table = fields.table or ""
        if self.partitions and table.startswith(self.partitions.table):
            number = table.removeprefix(self.partitions.table)
            return fields.constraint in [key + number for key in self.partitions.keys]
        suffix = table.removeprefix(self.table)
        if _SHARD_SUFFIX.fullmatch(suffix):
            return fields.constraint in [key + suffix for key in self.keys]
        return table == self.table and fields.constraint in self.keys


def _is_stale_plan(fields: ErrorFields) -> bool:
    """Detect "cached plan must not change result type".

    A migration changed the table after the statement was prepared.
    """
    is_unsupported = fields.sqlstate == _FEATURE_NOT_SUPPORTED
    return is_unsupported and fields.routine == "RevalidateCachedQuery"
