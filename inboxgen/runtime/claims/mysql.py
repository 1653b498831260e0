"""MySQL and MariaDB: their statements, drivers and syntax, and their errors.

Their hold is in checked_hold.py.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from logging import Logger
from traceback import walk_tb
from typing import Any, ClassVar

import sqlalchemy as sa
from sqlalchemy import event, exc
from sqlalchemy.dialects.mysql.base import MySQLDialect

from .classifier import DatabaseErrors, Fault, package_of
from .database import (
    COMMENTS,
    OLDEST_SQLALCHEMY,
    PARAMETER_ERRORS,
    Database,
    Driver,
    MissingKey,
    Syntax,
)
from .errors import AtomicityError

# DDL ends the transaction too, because it causes an implicit commit:
# https://dev.mysql.com/doc/refman/9.0/en/implicit-commit.html. CREATE and DROP of a
# TEMPORARY table do not commit, but ALTER and TRUNCATE do. MariaDB allows compound
# statements outside stored programs. EXECUTE could run any prepared statement.
# The server executes /*! ... */, and "--" starts a comment only before whitespace.
# The search for a nested statement's end stops at the next branch, or a long CASE
# would take quadratic time. So would an unclosed string, if each of its escaped quotes
# started another.
_SYNTAX = Syntax(
    keywords=re.compile(
        "COMMIT|ROLLBACK|ALTER|ANALYZE|BEGIN|INDEX|CHECK|CREATE|DROP|BACKUP|EXECUTE"
        "|FLUSH|GRANT|INSTALL|LOCK|OPTIMIZE|RENAME|REPAIR|RESET|REVOKE|ROLE|PASSWORD"
        "|START|TRUNCATE|USE|XA"
    ),
    ignored=r"""(?isx)
    '(?<!\\')(?>[^'\\]+|\\.)*+' | "(?<!\\")(?>[^"\\]+|\\.)*+"
    | `(?!autocommit`)[^`]*`
    | --(?=\s|$)[^\n]* | \#[^\n]* | /\*(?!M?!).*?(?:\*/|\Z)""",
    ending=r"""(?ix)
    (?:^|;|\*/|/\*M?!\d*
    |\b(?:THEN|ELSE|DO|BEGIN|LOOP|REPEAT)\b(?=(?>\s+|(?!(?:THEN|ELSE)\b)\w+)*+;))
    \s*(?:SET\s+STATEMENT\s[^;]*?\sFOR\s+)?
    (COMMIT|ALTER|ANALYZE\s+(?:\w+\s+)?TABLES?|BEGIN|CACHE\s+INDEX
    |CHECK\s+(?:TABLES?|VIEW)
    |(?:CREATE|DROP)\b(?!\s+(?:(?:OR\s+REPLACE\s+)?TEMPORARY|PREPARE)\b)
    |BACKUP|EXECUTE|FLUSH|GRANT|INSTALL|LOAD\s+INDEX
    |LOCK\s+TABLES?|OPTIMIZE|RENAME|REPAIR|RESET|REVOKE
    |SET\s+(?:DEFAULT\s+ROLE|PASSWORD)
    |SET\b[^;]*?(?<![\w@.`])(?:@@(?:\w+\.)?)?`?AUTOCOMMIT(?=`?\s*:?=)
    |START\s+TRANSACTION|TRUNCATE|UNINSTALL|UNLOCK\s+TABLES?|XA
    |ROLLBACK(?!\s+((WORK|TRANSACTION)\s+)?TO\b))\b""",
    lasting=r"(?i)(?:^|;|\*/|/\*M?!\d*)\s*(USE)\b",
    cleanup=r"(?is)(SET|SELECT|DO|DROP\s+TEMPORARY)\b(?!.*\b(FROM|STATEMENT)\b)[^;]*",
)
_ISOLATION_LEVEL = re.compile(rf"""(?ix){COMMENTS}SET\s+(?:SESSION\s+|@@SESSION\.)?
    (?:TRANSACTION\s+ISOLATION\s+LEVEL\s+|(?:transaction|tx)_isolation\s*=\s*')
    (SERIALIZABLE|RE[A-Z]+[ -][A-Z]+)""")
_STORAGE_ENGINE = re.compile(r"^\) ENGINE=(\w+)", re.MULTILINE)
_UNIQUE_KEY = re.compile(r"^ *(?:UNIQUE|PRIMARY) KEY [^(]*\((.*?)\)", re.MULTILINE)
_COUNTER = re.compile(r"^ *(\S+) .* AUTO_INCREMENT\b(?!=)", re.MULTILINE)


def _get_autocommit(connection: Any) -> object:
    return connection.get_autocommit()


def _get_adapted_autocommit(connection: Any) -> object:
    # The async adapters of SQLAlchemy 2.0.40 do not forward this method.
    return connection.driver_connection.get_autocommit()


def _connector_autocommits(connection: Any) -> bool:
    """Return MySQL Connector's autocommit setting, which it reads from the server."""
    try:
        return bool(connection.autocommit)
    except Exception:
        # An interrupted query leaves the connection in an unknown state.
        connection.close()
        raise


class MySQL(Database):
    """MySQL and MariaDB. A URL with either name can lead to either server."""

    names = ("mysql", "mariadb")
    known_drivers: ClassVar[Mapping[str, Driver]] = {
        "pymysql": Driver(_get_autocommit, minimum_sqlalchemy=OLDEST_SQLALCHEMY),
        "mysqldb": Driver(_get_autocommit),
        "mysqlconnector": Driver(_connector_autocommits),
        "mariadbconnector": Driver(),
        "aiomysql": Driver(_get_adapted_autocommit),
        "asyncmy": Driver(_get_adapted_autocommit),
    }
    syntax = _SYNTAX
    locator = "SELECT DATABASE()"
    clock = "UTC_TIMESTAMP(6)"
    clock_plus_seconds = "UTC_TIMESTAMP(6) + INTERVAL :inbox__seconds SECOND"
    lookup_takes_locks = True

    def __init__(self, *, drivers: Sequence[str], grants: str = "") -> None:
        super().__init__(drivers=drivers, grants=grants)
        watch_mysql_replies()

    def lookup(self, query: sa.Select[Any], table: sa.Table) -> sa.Select[Any]:
        """Take a lock, or READ UNCOMMITTED could return an uncommitted marker."""
        return query.with_for_update(read=True)

    def same_text(
        self, column: sa.Column[str], value: sa.ColumnElement[str]
    ) -> sa.ColumnElement[bool]:
        """Compare in hexadecimal, which works for every character set."""
        return sa.func.hex(column) == sa.func.hex(value)

    def ignored_setting(self, connection: sa.Connection, sql: str) -> str | None:
        """Detect an isolation level, which would apply only to later transactions."""
        match = _ISOLATION_LEVEL.match(sql)
        level = match and match[1].upper().replace("-", " ")
        is_change = level and level != connection.get_isolation_level()
        return "the isolation level" if is_change else None

    def check_table(
        self, connection: sa.Connection, table: sa.Table, log: Logger
    ) -> bool:
        """Require InnoDB and a key. information_schema could open the snapshot."""
        quote = connection.dialect.identifier_preparer.quote
        names = filter(None, (connection.schema_for_object(table), table.name))
        path = ".".join(map(quote, names))
        try:
            _, definition, *_ = connection.exec_driver_sql(
                f"SHOW CREATE TABLE {path}",
                execution_options={"skip_user_error_events": True},
            ).one()
        except exc.DBAPIError as error:
            if error.connection_invalidated:
                raise
            # The claim usually fails too, with a clearer error.
            log.debug("InnoDB check failed: %s", error.orig)
            return False
        # After a rename, the previous release sees a view, which has no storage engine.
        found = _STORAGE_ENGINE.search(str(definition))
        if found and found[1] != "InnoDB":
            raise AtomicityError(
                f"table {table.name} must use InnoDB, but uses {found[1]}. "
                f"Run: ALTER TABLE {path} ENGINE=InnoDB",
                misconfigured=True,
            )
        if found and not _has_deduplicating_key(str(definition)):
            raise MissingKey(
                f"table {table.name} has lost its unique key, so every copy would be "
                "processed. Run `inboxgen verify`, and restore the key.",
                misconfigured=True,
            )
        return True


def _has_deduplicating_key(definition: str) -> bool:
    """Accept any unique key without the id, as another release's key will do."""
    own_id = set(_COUNTER.findall(definition))
    keys = _UNIQUE_KEY.findall(definition)
    return any(own_id.isdisjoint(key.split(",")) for key in keys)


# --------------------------------------------------------------------------------------
# Discards a MySQL or MariaDB connection that may have an unread reply.
#
# A signal handler can raise between a statement and its reply. Each later statement
# would then get the previous one's, and a claim would take its own marker for a
# duplicate's.

_DRIVERS = ("pymysql", "MySQLdb", "mysql", "mariadb", "aiomysql", "asyncmy")


@cache
def watch_mysql_replies() -> None:
    """Watch every engine, because the interrupted statement need not be the inbox's."""
    event.listen(MySQLDialect, "handle_error", _discard_if_interrupted)


def _discard_if_interrupted(context: Any) -> None:
    is_drivers = isinstance(context.sqlalchemy_exception, exc.DBAPIError)
    if is_drivers or context.is_disconnect:
        return  # The driver has read the server's reply, or the connection is gone.
    if _may_leave_reply(context.original_exception):
        context.is_disconnect = True
        context.invalidate_pool_on_disconnect = False


def _may_leave_reply(error: BaseException) -> bool:
    functions = " ".join(
        frame.f_code.co_name
        for frame, _ in walk_tb(error.__traceback__)
        if str(frame.f_globals.get("__name__")).partition(".")[0] in _DRIVERS
    )
    if not functions or "escape" in functions:
        return False  # The error is not from the driver, or is from an encoder.
    if isinstance(error, (*PARAMETER_ERRORS, Warning)):
        return "read" in functions  # A row's decoder has raised it.
    return True


# --------------------------------------------------------------------------------------
# Maps MySQL and MariaDB error numbers to faults.
#
# https://dev.mysql.com/doc/mysql-errors/en/
# https://mariadb.com/docs/server/reference/error-codes
# https://proxysql.com/documentation/error-codes
# https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/rds-proxy.troubleshooting.html

# The codes of a duplicate. The generated classifier.py is rendered from these.
UNIQUE_VIOLATIONS = {1062: "ER_DUP_ENTRY", 1586: "ER_DUP_ENTRY_WITH_KEY_NAME"}
_READ_ONLY = (1290, 1792, 1836)
_READ_ONLY_TABLE = 1036  # MariaDB reports innodb_read_only with it.
# The numbers of an outage, by its cause.
_OUTAGES = {
    "Out of disk space or memory": (1021, 1037, 1038, 1041, 1114),
    "Out of connections, threads or undo slots": (1040, 1135, 1203, 1226, 1637),
    "The server is shutting down, or in offline mode": (1053, 3032),
    "The login failed, or the host is blocked after too many errors": (1045, 1129),
    "The server is read-only, such as the old primary after a failover": _READ_ONLY,
    "A cluster node is not ready, or its cluster rejected a commit": (1047, 1180, 3101),
    "A statement or connection was killed or timed out": (1317, 1927, 1969, 3024, 4031),
    "A prepared statement is unknown, stale or one too many": (1243, 1461, 1615),
    "The server reports a network error": (1158, 1159, 1160, 1161),
    "The client cannot connect, or needs TLS to log in": (2002, 2003, 2005, 2012, 2061),
    "The client lost its connection, with or without TLS": (2006, 2013, 2026, 2055),
    "ProxySQL or RDS Proxy has no connection to the database": (9001, 9002, 9004, 9501),
}
FAULTS = {
    # Deadlock or Galera conflict; on MariaDB, a row changed since the snapshot.
    **dict.fromkeys((1213, 1020), Fault.RETRY),
    1412: Fault.RETRY,  # A table was rebuilt since the snapshot.
    3058: Fault.RETRY,  # A deadlock in GET_LOCK().
    # innodb_lock_wait_timeout expired, or NOWAIT found a lock.
    **dict.fromkeys((1205, 3572), Fault.LOCK_WAIT),
    # Missing column, table or privilege.
    **dict.fromkeys((1044, 1054, 1142, 1143, 1146), Fault.UNDEPLOYED),
    1049: Fault.NO_DATABASE,
    **{number: Fault.UNAVAILABLE for group in _OUTAGES.values() for number in group},
}
# These numbers have other meanings too, so the start of the text decides. A sender's
# value can appear later in it.
_READ_ONLY_ENGINE = 1015
_OUTAGE_TEXTS = {
    _READ_ONLY_ENGINE: "Can't lock file (errno: 165 ",  # innodb_read_only
    1105: "The last transaction was aborted due to ",  # Aurora restarts or scales.
}


@dataclass(frozen=True, kw_only=True)
class MySQLErrors(DatabaseErrors):
    """Reads the exceptions that the packages in `drivers` define."""

    unique_violations: tuple[int, ...]
    table: str
    other_tables: tuple[str, ...] = ()  # Of the inbox, such as its outbox.
    keys: tuple[str, ...]
    drivers: tuple[str, ...]

    def read(self, error: BaseException) -> Fault | None:
        """Return the fault for a MySQL driver's exception, or None for any other."""
        number = self._error_number(error)
        if number is None:
            return None
        if number in self.unique_violations:
            is_dedup_key = self._is_dedup_key(error)
            return Fault.UNIQUE_OURS if is_dedup_key else Fault.UNIQUE_OTHER
        if number == -1 and package_of(error) == "mysql":
            # mysql-connector's default number, which a lost idle connection has too.
            return Fault.OTHER if _is_bad_parameter(error) else Fault.UNAVAILABLE
        if _has_outage_text(number, error) or self.is_read_only(error):
            return Fault.UNAVAILABLE
        return FAULTS.get(number, Fault.OTHER)

    def is_read_only(self, error: BaseException) -> bool:
        """Detect a read-only server, storage engine or transaction."""
        number = self._error_number(error)
        if number == _READ_ONLY_ENGINE:
            return _has_outage_text(number, error)
        if number == _READ_ONLY_TABLE:
            # An application's table can be read-only on purpose.
            table = _text_of(error).partition("'")[2].rpartition("'")[0]
            own_tables = (self.table, *self.other_tables)
            return any(table in _reported_spellings(own) for own in own_tables)
        return number in _READ_ONLY

    def exceeds_statement_limit(self, error: BaseException) -> bool:
        """Detect sort_buffer_size, max_statement_time or max_execution_time."""
        return self._error_number(error) in (1038, 1969, 3024)

    def _error_number(self, error: BaseException) -> int | None:
        if package_of(error) not in self.drivers:
            return None
        number: int = next((part for part in error.args if isinstance(part, int)), 0)
        # The vendors' connectors set `errno`.
        return getattr(error, "errno", number) or 0

    def _is_dedup_key(self, error: BaseException) -> bool:
        """Check whether the last quoted name in the error is the deduplication key.

        The duplicate value comes earlier in the text, and the sender controls it.
        """
        text = _text_of(error)
        through_last_quote = text[: text.rfind("'") + 1]
        # MariaDB reports only the key's name. MySQL 8.0.19 and later add the table.
        return any(
            through_last_quote.endswith((f"'{key}'", f"'{table}.{key}'"))
            for table in _reported_spellings(self.table)
            for key in self.keys
        )


def _reported_spellings(table: str) -> tuple[str, ...]:
    """Return a table's name, and its spelling with lower_case_table_names=1."""
    return (table,) if table == table.lower() else (table, table.lower())


def _has_outage_text(number: int, error: BaseException) -> bool:
    # mysql-connector puts the number and the SQLSTATE before the server's text.
    text = _text_of(error).removeprefix(f"{number} (HY000): ")
    return number in _OUTAGE_TEXTS and text.startswith(_OUTAGE_TEXTS[number])


def _is_bad_parameter(error: BaseException) -> bool:
    text = _text_of(error)
    return "cannot be converted" in text or "codec can't encode" in text


def _text_of(error: BaseException) -> str:
    return next((part for part in error.args if isinstance(part, str)), "")
