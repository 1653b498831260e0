"""What an inbox needs to know about a database. Each one's module has a subclass."""

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, closing, nullcontext
from functools import lru_cache
from logging import Logger
from typing import Any, ClassVar, NamedTuple, TypeVar

import sqlalchemy as sa

from .errors import AtomicityError

SQLALCHEMY_VERSION = tuple(map(int, re.findall(r"\d+", sa.__version__)[:3]))
# Older versions read a claim's row count after closing the cursor, which resets the
# count in drivers such as psycopg.
SQLALCHEMY_FOR_ALL_DRIVERS = (2, 0, 40)
OLDEST_SQLALCHEMY = (2, 0, 23)
# Matches the whitespace and comments before a statement. Only MySQL has "#" comments.
# An unclosed comment matches up to the end of the text. Otherwise a search would scan
# that text again from each later "/*", in quadratic time.
#
# Patterns for long text repeat a group as `(?>...)*+`. A plain `*` needs about 100
# bytes for each repetition. Before Python 3.11.5, `(?:...)*+` can match wrongly:
# https://github.com/python/cpython/issues/106052.
COMMENTS = r"(?>\s+|--[^\n]*|\#[^\n]*|/\*(?s:.*?)(?:\*/|\Z))*+"
# Matches the definition of a routine or trigger, up to the END of its body.
ROUTINE = (
    rf"\A{COMMENTS}CREATE\b{COMMENTS}(?:\w+\b{COMMENTS}){{0,3}}"
    r"(?:FUNCTION|PROCEDURE|TRIGGER)\b(?>.*?\bBEGIN\b).*\bEND\b"
)
# The label of a column in a marker's lookup. The column is true if this transaction has
# written anything, in which case a trigger may have written the marker.
HAS_WRITTEN = "inbox__has_written"
# Drivers raise these for a parameter that is missing or that they cannot convert, and
# so before they send it.
PARAMETER_ERRORS = (ArithmeticError, LookupError, TypeError, ValueError)
# Longer statements usually contain data, and would make the cache large.
_MAX_CACHED_LENGTH = 32_768

_T = TypeVar("_T")


def cached_by_sql(function: Callable[[str], _T]) -> Callable[[str], _T]:
    """Cache a result that depends only on the text of a statement.

    Most handlers execute the same few statements for every message.
    """
    cached = lru_cache(maxsize=256)(function)
    return lambda sql: function(sql) if len(sql) > _MAX_CACHED_LENGTH else cached(sql)


class MissingKey(AtomicityError):
    """The marker table has no unique key that could reject a copy."""


class Driver(NamedTuple):
    """How to read the state of a driver's connection."""

    # Takes the DBAPI connection, and returns whether it commits each statement.
    autocommits: Callable[[Any], object] = lambda connection: connection.autocommit
    # Takes the driver's own connection, and returns whether a transaction is open. It
    # is None for a driver that would need a round trip to know. A lost connection
    # counts as open, so that its next statement reports the outage.
    is_in_transaction: Callable[[Any], object] | None = None
    minimum_sqlalchemy: tuple[int, ...] = SQLALCHEMY_FOR_ALL_DRIVERS
    # Takes the DBAPI connection, and returns whether a commit would store nothing.
    cannot_commit: Callable[[Any], bool] = lambda _: False


class Syntax(NamedTuple):
    """The patterns that find statements in one SQL dialect. Group 1 is the command."""

    # A quick filter. Every statement below contains one of these words.
    keywords: re.Pattern[str]
    # Text in which a keyword is not a statement: literals, quoted names, comments and
    # the bodies of routines.
    ignored: str
    # Statements that end the transaction.
    ending: str
    # Statements that switch the schema or the role, with an effect that outlasts the
    # transaction. The default pattern never matches.
    lasting: str = "(?!)"
    # A whole statement that restores a setting or frees a lock, and cannot commit.
    cleanup: str = "(?!)"

    def is_cleanup(self, sql: str) -> bool:
        """Return whether a statement may still run after the transaction has failed."""
        words = re.sub(self.ignored, " ", sql).strip().removesuffix(";").strip()
        return re.fullmatch(self.cleanup, words) is not None

    def finder(self, pattern: str) -> Callable[[str], str | None]:
        """Return a function that finds the first such command in a statement."""

        def find(sql: str) -> str | None:
            if not self.keywords.search(sql.upper()):
                return None
            match = re.search(pattern, re.sub(self.ignored, " ", sql))
            return match[1] if match else None

        return cached_by_sql(find)


class KeyParameter(sa.BindParameter[Any]):
    """A value that is compared with a key column. SQL Server needs to cast it."""

    inherit_cache = True


class Database:
    """One database of one inbox.

    Args:
        drivers: The drivers in the spec, as SQLAlchemy's `dialect.driver` names them.
        grants: The minimum privileges of the consumers' database user.
    """

    names: ClassVar[tuple[str, ...]]  # the values of SQLAlchemy's `dialect.name`
    known_drivers: ClassVar[Mapping[str, Driver]]
    syntax: ClassVar[Syntax]
    # Timestamps come from the database's clock, which all instances share. `clock` is
    # SQL for the current UTC time. `clock_plus_seconds` adds the parameter
    # `:inbox__seconds` to it, and is NULL if that parameter is NULL.
    clock: ClassVar[str]
    clock_plus_seconds: ClassVar[str]
    # A query whose result changes when the table name `{}` resolves to another table,
    # as after a change of the search path.
    locator: ClassVar[str] = ""
    # Whether a marker is read with a lock, so that the read can time out or deadlock.
    lookup_takes_locks: ClassVar[bool] = False
    has_read_committed: ClassVar[bool] = True
    # Whether a claim looks for its marker first, and then runs in a savepoint. Only SQL
    # Server needs that.
    claims_cautiously: ClassVar[bool] = False
    is_local: ClassVar[bool] = False  # Whether it runs in this process.

    def __init__(self, *, drivers: Sequence[str], grants: str = "") -> None:
        self.drivers = {name: self.known_drivers[name] for name in drivers}
        self.grants = grants
        self.ending_command = self.syntax.finder(self.syntax.ending)
        self.lasting_command = self.syntax.finder(self.syntax.lasting)
        # The oldest version with which one of the drivers works.
        self.minimum_sqlalchemy = min(
            driver.minimum_sqlalchemy for driver in self.drivers.values()
        )

    def now(self) -> sa.ColumnElement[Any]:
        """Return an expression for the current time."""
        return sa.literal_column(self.clock, sa.DateTime())

    def insert(self, table: sa.Table, key: Sequence[sa.Column[Any]]) -> sa.Insert:
        """Return an INSERT that fails or inserts nothing if `key` already exists."""
        return sa.insert(table)

    def lookup(self, query: sa.Select[Any], table: sa.Table) -> sa.Select[Any]:
        """Add the locks or columns without which a marker proves no duplicate."""
        return query

    def same_text(
        self, column: sa.Column[str], value: sa.ColumnElement[str]
    ) -> sa.ColumnElement[bool]:
        """Compare text byte by byte, whatever the column's collation is."""
        raise NotImplementedError

    def lookup_in_transaction(
        self, lookup: sa.Select[Any], table: sa.Table
    ) -> sa.Select[Any]:
        """Adapt a lookup to the transaction of a rejected claim."""
        return lookup

    def prove(
        self, table: sa.Table, is_marker: Sequence[sa.ColumnElement[bool]]
    ) -> sa.Select[Any] | None:
        """Return a query that is false if a trigger may have just written a marker."""
        return None

    def explain_ending(self, command: str, commit_advice: str) -> str:
        """Say why a result of `ending_command` is rejected, and what to do instead."""
        return (
            f"{command} would end the transaction before the message's work is "
            f"complete. {commit_advice}"
        )

    def is_lasting_call(self, sql: str, parameters: object) -> bool:
        """Return whether a function call switches the connection's schema or role."""
        return False

    def ignored_setting(self, connection: sa.Connection, sql: str) -> str | None:
        """Name a setting that a statement changes without effect in a transaction."""
        return None

    def locate(self, connection: sa.Connection, table: sa.Table) -> object:
        """Return a value that identifies the table to which the name now resolves.

        Without a `locator`, the value equals no other, so callers assume a change.
        """
        if not self.locator:
            return object()
        if schema := connection.schema_for_object(table):
            return schema
        name = connection.dialect.identifier_preparer.quote(table.name)
        # Use a DBAPI cursor, because SQLAlchemy is executing another statement.
        with closing(connection.connection.cursor()) as cursor:
            cursor.execute(self.locator.format(name.replace("'", "''")))
            return cursor.fetchall()

    def check_table(
        self, connection: sa.Connection, table: sa.Table, log: Logger
    ) -> bool:
        """Raise AtomicityError if the table cannot roll back or has no unique key.

        Return False if the check could not run, so that the next claim repeats it.
        """
        return True

    def confirm_claim(
        self, *is_marker: sa.ColumnElement[bool]
    ) -> sa.Select[Any] | None:
        """Return a query that verifies a claim before its commit, if one is needed."""
        return None

    def replication_barrier(self, marker: sa.RowMapping) -> sa.Executable | None:
        """Return a write that makes the commit wait for a standby, if one is needed.

        `marker` is a row from `lookup()`, which the standby may not have yet.
        """
        return None

    def confirming_commit(self, name: str, driver: Any) -> AbstractContextManager[None]:
        """Surround a commit, and raise if a failover could still undo it."""
        return nullcontext()


def require_sqlalchemy(version: tuple[int, ...]) -> None:
    """Raise ImportError if the installed SQLAlchemy is older than `version`."""
    if version > SQLALCHEMY_VERSION:
        raise ImportError(
            f"SQLAlchemy {dotted(version)} or later is required, found "
            f"{sa.__version__}"
        )


def dotted(version: tuple[int, ...]) -> str:
    """Format a version number."""
    return ".".join(map(str, version))
