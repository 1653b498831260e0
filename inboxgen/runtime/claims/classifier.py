"""Classifies database errors: duplicate key, other conflict, transient or unknown.

Only the driver's exception is read. SQLAlchemy's error text includes the statement's
parameters, which the sender of a message controls.
"""

import re
from abc import ABC, abstractmethod
from collections.abc import Iterator
from enum import Enum
from itertools import pairwise
from traceback import walk_tb
from typing import ClassVar

from sqlalchemy import exc

from .database import COMMENTS
from .sql_text import is_savepoint_rollback
from .sqlalchemy_internals import CHECKOUT_FUNCTION, RECONNECT_FUNCTION


class Fault(Enum):
    """The kind of a driver's exception. Each value is a description and a verdict."""

    UNIQUE_OURS = "violation of the deduplication key", "duplicate"
    UNIQUE_OTHER = "violation of another or an unidentified unique key", "conflict"
    LOCK_WAIT = "lock wait timeout", "transient"
    RETRY = "deadlock or serialization failure", "transient"
    UNAVAILABLE = "database unreachable, read-only or out of resources", "transient"
    UNDEPLOYED = "a table, key or privilege of the inbox is missing", "transient"
    NO_DATABASE = "unknown database in the connection URL or a statement", "other"
    OTHER = "error in the message or the handler, or unrecognized", "other"

    @property
    def verdict(self) -> str:
        """The value of the corresponding `classifier.Verdict`."""
        _description, verdict = self.value
        return verdict


class DatabaseErrors(ABC):
    """How one database reports errors, and how it names one inbox's key in them."""

    # Regular expressions that recognize the inbox's statements in this database's own
    # syntax: the SQL before a table's name, and the SQL after it.
    before_table: ClassVar[tuple[str, ...]] = ()
    after_table: ClassVar[tuple[str, ...]] = ()

    @abstractmethod
    def read(self, error: BaseException) -> Fault | None:
        """Return the fault for a driver's exception, or None for any other."""

    def is_read_only(self, error: BaseException) -> bool:
        """Detect a server that rejects writes, so that reconnecting may help."""
        return False

    def exceeds_statement_limit(self, error: BaseException) -> bool:
        """Detect a statement that used more time or space than it was allowed."""
        return False


def package_of(error: BaseException) -> str:
    """Return the top-level package that defines the class of an exception.

    Drivers are recognized by name, so that only the one in use has to be installed.
    """
    return type(error).__module__.split(".")[0]


def raised_through(error: BaseException) -> list[tuple[str, str]]:
    """Return the module and the function of each frame in an exception's traceback."""
    return [
        (frame.f_globals.get("__name__", ""), frame.f_code.co_name)
        for frame, _ in walk_tb(error.__traceback__)
    ]


def failed_to_connect(error: BaseException) -> bool:
    """Detect an error from Pool.connect(), such as a listener's failed token fetch.

    SQLAlchemy wraps only the driver's errors, so the traceback is the only evidence.
    A `checkout` listener already has its connection. It can fail for one message
    forever, as for an unknown tenant.
    """
    frames = raised_through(error)
    is_from_checkout_listener = any(
        caller == CHECKOUT_FUNCTION and module.startswith("sqlalchemy.event.")
        for (_, caller), (module, _) in pairwise(frames)
    )
    return not is_from_checkout_listener and any(
        module.startswith("sqlalchemy.pool.") and function == "connect"
        for module, function in frames
    )


def follows_disconnect(error: BaseException) -> bool:
    """Detect the use of a transaction whose lost connection the application caught."""
    return isinstance(error, exc.PendingRollbackError) and any(
        function == RECONNECT_FUNCTION for _, function in raised_through(error)
    )


# Quotes must be closed, so that a FROM inside a string literal does not match.
_SELECT_FROM = r"SELECT (?>[^\n']+|'[^\n']*')*+\nFROM(?: ONLY)?"
_TENANT_SCHEMA = r"(?:[^\s.]+\.)?"


class Verdict(Enum):
    """The category of an error."""

    # The deduplication key rejected a row. This alone is no reason to acknowledge.
    DUPLICATE = "duplicate"
    # Another unique key was violated.
    CONFLICT = "conflict"
    # A temporary database problem. Back off, and do not count it against the message.
    TRANSIENT = "transient"
    # An error in the message or the handler, or an unrecognized error.
    OTHER = "other"


class Classifier:
    """Classifies errors for one inbox.

    `tables` has each spelling of the inbox's tables in a statement. With `per_tenant`,
    any schema can precede them. Every inbox inserts and selects, and `commands` has the
    start of its other statements, such as "UPDATE".

    With `caller_transaction`, the application owns the transaction, which can already
    have failed before the current message.
    """

    def __init__(
        self,
        *databases: DatabaseErrors,
        tables: tuple[str, ...],
        per_tenant: bool = False,
        commands: tuple[str, ...] = (),
        caller_transaction: bool = False,
    ) -> None:
        self.databases = databases
        self._caller_transaction = caller_transaction
        self._own_statement = _statement_start(databases, tables, per_tenant, commands)

    def classify(self, error: BaseException) -> Verdict:
        """Return the category of an error from SQLAlchemy or a driver."""
        return Verdict(self.diagnose(error).verdict)

    def diagnose(self, error: BaseException) -> Fault:
        """Find the driver's exception among the causes, and return its fault."""
        # The exceptions that may show a missing connection. That check reads their
        # tracebacks, which is slow, so it runs only if no error code gives a fault.
        undecided: list[BaseException] = []
        statement = ""
        for cause in causes(error):
            if isinstance(cause, exc.DBAPIError):
                undecided, statement = [], cause.statement or ""
            undecided.append(cause)
            if self._caller_transaction and _failed_before_message(cause):
                return Fault.RETRY
            fault = self._driver_fault(cause, statement)
            if fault is None:
                continue
            if fault is not Fault.OTHER:
                return fault
            if is_savepoint_rollback(statement) and cause.__context__:
                # The savepoint is gone because an earlier error ended the transaction.
                return self.diagnose(cause.__context__)
            break
        no_connection = any(map(_lacks_connection, undecided))
        return Fault.UNAVAILABLE if no_connection else Fault.OTHER

    def is_own(self, statement: str) -> bool:
        """Distinguish the inbox's statements from a handler's."""
        return self._own_statement.match(statement) is not None

    def _driver_fault(self, error: BaseException, statement: str) -> Fault | None:
        """Return the fault for a driver's exception, or None for any other."""
        faults = (database.read(error) for database in self.databases)
        fault = next(filter(None, faults), None)
        # A missing table or privilege in the inbox's SQL is an incomplete deployment.
        # In the handler's SQL it may be a bug, which must not be retried forever.
        if fault is Fault.UNDEPLOYED and not self.is_own(statement):
            return Fault.OTHER
        if fault is Fault.NO_DATABASE:
            # There is no statement if the error occurred while connecting.
            from_handler = statement and not self.is_own(statement)
            return Fault.OTHER if from_handler else Fault.UNAVAILABLE
        return fault


def _statement_start(
    databases: tuple[DatabaseErrors, ...],
    tables: tuple[str, ...],
    per_tenant: bool,
    commands: tuple[str, ...],
) -> re.Pattern[str]:
    """Match a command, one of the tables, and the first character after its name."""
    before = ["INSERT INTO", _SELECT_FROM, *commands]
    after = [
        r"\(",  # A column list.
        r"\n",  # SQLAlchemy starts a query's WHERE clause on a new line.
    ]
    if "UPDATE" in commands:
        after.append("S")  # SET
    for database in databases:
        before += database.before_table
        after += database.after_table
    schema = _TENANT_SCHEMA if per_tenant else ""
    table = "|".join(map(re.escape, tables))
    return re.compile(
        f"{COMMENTS}(?:{'|'.join(before)}) {schema}(?:{table}) (?:{'|'.join(after)})"
    )


def causes(error: BaseException) -> Iterator[BaseException]:
    """Yield `error` and its chain of causes, stopping at a cycle.

    `__context__` is not followed: an error that was being handled may be unrelated.
    """
    seen: set[int] = set()
    cause: BaseException | None = error
    while cause is not None and id(cause) not in seen:
        seen.add(id(cause))
        yield cause
        # SQLAlchemy keeps the driver's exception in `orig`.
        wrapped: object = getattr(cause, "orig", None)
        cause = wrapped if isinstance(wrapped, BaseException) else cause.__cause__


def _lacks_connection(cause: BaseException) -> bool:
    return (
        (isinstance(cause, exc.DBAPIError) and cause.connection_invalidated)
        # SQLAlchemy's TimeoutError means that the connection pool is exhausted.
        or isinstance(cause, exc.TimeoutError | exc.DisconnectionError)
        # If the inbox's `with` block has discarded the connection itself, it gives the
        # error a cause. That case is not an outage.
        or (cause.__cause__ is None and follows_disconnect(cause))
        or failed_to_connect(cause)
    )


def _failed_before_message(error: BaseException) -> bool:
    """Detect a transaction that had already failed before the current message.

    If the message's own `with` block made it fail, that block gives the error a cause.
    """
    return isinstance(error, exc.PendingRollbackError) and error.__cause__ is None
