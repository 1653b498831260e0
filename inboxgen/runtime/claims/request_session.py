"""Runs a delivery in the application's own session, which stays open.

If the session is already in a transaction, the delivery continues it, because earlier
statements may have selected a tenant. The invariant: if `consume_*` or the block of
`begin` succeeds, that transaction has committed, also for a duplicate. Its end discards
its settings, and a rollback also its writes. A later delivery in the same session
raises instead of silently running without them.

The session's objects are not reloaded, and its snapshot is kept. A reload would know
neither the options of the query that the endpoint or task ran, nor what it has decided
from the result. A new snapshot would hide a conflicting update from the database.
"""

import re
from collections.abc import Mapping
from inspect import currentframe
from typing import Any
from weakref import WeakKeyDictionary

from sqlalchemy import Connection, Engine, RootTransaction, TwoPhaseTransaction, event
from sqlalchemy.orm import Session, SessionTransaction, SessionTransactionOrigin

from .claim import connection_of
from .database import COMMENTS, cached_by_sql
from .errors import AtomicityError
from .hold import BEFORE_HOLD, hold_of
from .inbox import Inbox
from .session_connections import STATEMENT_OPTIONS
from .sql_text import may_write
from .sqlalchemy_internals import (
    instances_of,
    is_committed_by,
    open_connections,
    require_connection_names,
)

require_connection_names()

# All inboxes of a process share the next three attributes.
# Marks a session's transaction that belongs to a delivery.
_IS_RESERVED = "inboxgen_is_reserved"
# Marks a session's transaction that began only because of a `begin_nested()`.
_BEGUN_BY_SAVEPOINT = "inboxgen_begun_by_savepoint"
# Stores `GivenSession._ended_work` on the identity map, so that close() resets it.
_ENDED_WORK = "inboxgen_ended_work"
_BEGIN = SessionTransactionOrigin.BEGIN

_NOT_OURS_TO_END = (
    "the session is already in a transaction that the inbox must not commit: that of "
    "begin(), begin_nested(), a claim or another delivery. Move this call outside it. "
    "If a dependency opens the session with `SessionLocal.begin()`, write "
    "`SessionLocal()` there, and commit after its `yield`."
)
_LOST_WRITES = (
    "an earlier delivery failed, and rolled back the writes that this session had "
    "made before it. Repeat them before you retry, or make them in another session."
)
_LOST_SETTINGS = (
    "an earlier delivery ended the transaction in which this session ran `{}`, so "
    "this call could use another tenant's data. Run that again before each call, or in "
    "an after_begin listener. If this call must do without it, close() the session "
    "first."
)
_LATE_IMPORT = (
    "an earlier delivery ended a transaction that began before the inbox's package "
    "was imported, and that may have selected a tenant. Import the package at startup, "
    "and not in a route or by `lazy import`."
)


def is_ours_to_end(session: Session) -> bool:
    """Return False if other code will end the session's transaction."""
    return is_unreserved(session) and not any(map(_has_claim, connections_of(session)))


def is_unreserved(session: Session) -> bool:
    """Return False in the transaction of a `begin()`, a savepoint or a delivery."""
    root = session.get_transaction()
    if root is None:
        return True
    is_reserved = is_begun_by_caller(root) or _IS_RESERVED in vars(root)
    return not (is_reserved or session.in_nested_transaction())


def is_begun_by_caller(root: SessionTransaction) -> bool:
    """Return whether the application has called `begin()`, and so will end this."""
    return root.origin is _BEGIN and _BEGUN_BY_SAVEPOINT not in vars(root)


def reserve(transaction: SessionTransaction) -> None:
    """Keep later deliveries from continuing a transaction."""
    vars(transaction)[_IS_RESERVED] = True


def is_in_foreign_transaction(session: Session, bind: Engine | Connection) -> bool:
    """Return whether `bind` has a transaction that the session would not commit."""
    if not (isinstance(bind, Connection) and bind.in_transaction()):
        return False
    return not is_committed_by(session, bind)


class GivenSession:
    """One transaction of a delivery. The methods are in the order of their calls."""

    def __init__(self, inbox: Inbox, session: Session) -> None:
        """Raise, without touching the session, if the delivery must not commit it."""
        if not self._may_end(session):
            raise AtomicityError(_NOT_OURS_TO_END, misconfigured=True)
        self._inbox = inbox
        self._session = session
        # The writes and settings (see `earlier_work`) of each transaction that a
        # delivery in this session has ended, or is about to end.
        attributes = vars(session.identity_map)
        self._ended_work: set[str] = attributes.setdefault(_ENDED_WORK, set())
        self._is_simulated = False

    def begin(self, session: Session, is_simulated: bool) -> SessionTransaction:
        """Return the delivery's transaction, which is the open one if there is one."""
        self._is_simulated = is_simulated
        if is_simulated and session.in_transaction():
            session.commit()  # The delivery needs a savepoint of its own.
        root = session.get_transaction() or session.begin()
        reserve(root)
        return root

    def connect(self, session: Session) -> Connection:
        """Prepare the connection for the claim, and flush the earlier changes."""
        needed = self._take_earlier_work()
        mode = session.join_transaction_mode
        if self._is_simulated:
            session.join_transaction_mode = "create_savepoint"
        try:
            connection = connection_of(self._inbox, session)
        finally:
            session.join_transaction_mode = mode
        if needed:
            self._require(needed)
        session.flush()
        return connection

    def note_commit(self) -> None:
        """Record that the earlier writes are stored."""
        self._ended_work.discard(WRITE)

    def _may_end(self, session: Session) -> bool:
        return is_ours_to_end(session)

    def _take_earlier_work(self) -> set[str]:
        """Record this transaction's writes and settings, and return earlier ones'."""
        needed = set(self._ended_work)
        self._ended_work |= self._earlier_work()
        return needed

    def _earlier_work(self) -> set[str]:
        session = self._session
        work = set[str]().union(*map(earlier_work, connections_of(session)))
        if session.new or session.dirty or session.deleted:
            work.add(WRITE)
        return work

    def _require(self, needed: set[str]) -> None:
        missing = needed - self._earlier_work()
        if UNSEEN in missing:
            raise AtomicityError(_LATE_IMPORT, misconfigured=True)
        if settings := sorted(missing - {WRITE}):
            reason = _LOST_SETTINGS.format("` and `".join(settings))
            raise AtomicityError(reason, misconfigured=True)
        if missing:
            # Report lost writes only once. After this error, the application knows.
            self._ended_work.discard(WRITE)
            raise AtomicityError(_LOST_WRITES, misconfigured=True)


def connections_of(session: Session) -> set[Connection]:
    """Return the connections that the session's transaction has opened."""
    return {entry[0] for entry in open_connections(session).values()}


def _has_claim(connection: Connection) -> bool:
    return not (connection.closed or connection.invalidated) and bool(
        hold_of(connection)
    )


# --------------------------------------------------------------------------------------
# Records each transaction's "earlier work": the writes and settings that its end would
# undo.
#
# An endpoint or task uses its session before it calls the inbox, so no hold has seen
# those statements. A listener on every engine therefore records them.

WRITE = "write"
# The transaction began before the listener was added, so its statements are unknown.
UNSEEN = "unseen"
# An attribute of Engine that maps each transaction to its earlier work. All inboxes of
# a process share it, and one listener.
_EARLIER_WORK = "inboxgen_earlier_work"

# Statements that write nothing, although `may_write` can return True for them.
_WRITES_NOTHING = re.compile(r"(?i)\s*(BEGIN|USE)\b[^;]*$")
# Matches the start of a statement that can select a tenant, up to but excluding the
# tenant's name. `SELECT f(...)` counts if it has no FROM, because it then only calls a
# function, and set_config() always counts. The search for FROM stops at the next query.
_SETTING = r"""
    ( USE\b
    | (?:SET(?:\s+LOCAL|\s+SESSION)?|CALL|EXEC(?:UTE)?)\s+[\w.@"]+
    | SELECT\s+[\w.]+(?=\([^)])
      (?: (?<=set_config)
        | (?! (?>.*?(?:\bFROM\b|;\s*(?:SELECT\b|--|/\*|\#\s))) (?<=FROM) ) ) )"""
# The first pattern consumes comments even without a setting, so it reads each one once.
# The second finds a setting after a string that only looks like the start of a comment.
_SETTING_SEARCHES = (
    re.compile(rf"(?isx) (?:\A|;) {COMMENTS} {_SETTING}?"),
    re.compile(rf"(?isx) ; \s* {_SETTING}"),
)

# The parts of `_SELECTS_NO_TENANT`. A string with a backslash does not match, because
# it depends on the database whether a backslash escapes a quote.
_VALUE = r"'[^'\\]*'|%\(\w+\)s|%s|\?|\$\d+|-?\d[\d.]*|(?:TRUE|FALSE|NULL|DEFAULT)\b"
_LIMIT = r"(?:\w+_(?:TIMEOUT|MEM)|MAX_(?:EXECUTION|STATEMENT)_TIME)\b"
_SET_LIMIT = rf"""(?:(?:LOCAL|SESSION)\s+|@@(?:SESSION\.)?)?
    {_LIMIT}\s*(?:(?:=|TO\b)\s*)?(?:{_VALUE})\s*"""
# The start of a call that selects no tenant, and whose effect no commit ends.
_BUILT_IN = rf"""(?:PG_CATALOG\.)?(?: SET_CONFIG\('{_LIMIT}', |
    (?: NOW | SYSDATE | (?:CURRENT|CLOCK|UTC|UNIX)_TIMESTAMP | GET(?:UTC)?DATE
      | SYS(?:UTC)?DATETIME | DATE(?:TIME|_TRUNC)? | TIMEZONE | STRFTIME | UNIXEPOCH
      | PG_(?:TRY_)?ADVISORY_(?:UN)?LOCK(?:_SHARED)? | (?:GET|RELEASE)_LOCK | PG_NOTIFY
      | NEXTVAL | CURRENT_SETTING | CAST | CONCAT | HASHTEXT(?:EXTENDED)? )\( )"""
_TYPE_OR_LABEL = r"(?:AS\s|::)\s*\w+(?:\(\d+\))?"
_TIME_WORD = r"(?:CURRENT_(?:DATE|TIMESTAMP)|INTERVAL|AT|WITH(?:OUT)?|TIME|ZONE)\b"
_OPERATOR = r"[,)=+|]|-(?!-)"
# Matches statements that only set limits, or only call the functions above. Only the
# listed words may occur, because on SQL Server another statement can follow without a
# semicolon. A trailing comment must have no "!", because MySQL executes /*! ... */.
# A later delivery need not repeat a timeout, a memory limit, a clock query or a lock.
_SELECTS_NO_TENANT = re.compile(rf"""(?ix)(?> {COMMENTS}
    (?: SET\s+{_SET_LIMIT}(?:,\s*{_SET_LIMIT})*
      | SELECT\s(?>\s+|{_BUILT_IN}|{_VALUE}|{_TYPE_OR_LABEL}|{_TIME_WORD}|{_OPERATOR})*
    ) (?:/\*[^*!]*\*/\s*)? (?:;\s*|\Z) )+""")


def watch_transactions() -> None:
    """Start to record every transaction's earlier work, once for all inboxes."""
    if hasattr(Engine, _EARLIER_WORK):
        return
    begun = instances_of(RootTransaction, TwoPhaseTransaction)
    any_work = frozenset({WRITE, UNSEEN})
    setattr(Engine, _EARLIER_WORK, WeakKeyDictionary(dict.fromkeys(begun, any_work)))
    setattr(Engine, BEFORE_HOLD, _note_statement)
    for name in ("do_execute", "do_executemany", "do_execute_no_params"):
        event.listen(Engine, name, _note_statement)
    event.listen(Session, "after_transaction_create", _note_begin_by_savepoint)


def _note_begin_by_savepoint(_session: Session, root: SessionTransaction) -> None:
    """Mark a transaction that `begin_nested()` begins as the session's first use.

    It has the same origin and events as one from `begin()`, whose caller will end it.
    Only the `nested` argument of the running `Session.begin` distinguishes them.
    """
    if root.origin is not _BEGIN:
        return
    frame = currentframe()
    while frame and frame.f_code.co_name != "begin":
        frame = frame.f_back
    if frame and frame.f_locals.get("nested"):
        vars(root)[_BEGUN_BY_SAVEPOINT] = True


def earlier_work(connection: Connection) -> set[str]:
    """Return what the open transaction has done that its end would undo.

    The set has the name of each setting, WRITE if the transaction may have written, and
    UNSEEN if it began before the listener was added.
    """
    transaction = connection.get_transaction()
    noted: Mapping[object, frozenset[str]] = getattr(Engine, _EARLIER_WORK)
    work = set[str](noted.get(transaction, ()) if transaction else ())
    defaults = connection.engine.get_execution_options()
    for name, value in connection.get_execution_options().items():
        if value is not defaults.get(name) and name not in STATEMENT_OPTIONS:
            work.add(f"execution_options({name}=...)")
    return work


@cached_by_sql
def _writes_and_settings(sql: str) -> frozenset[str]:
    if sql.startswith("INSERT ") and ";" not in sql:
        return frozenset({WRITE})  # A bulk INSERT is too long for the cache.
    starts = (start for search in _SETTING_SEARCHES for start in search.findall(sql))
    work = {" ".join(start.upper().split()) for start in starts if start}
    if work and _SELECTS_NO_TENANT.fullmatch(sql):
        work.clear()
    if may_write(sql) and not _WRITES_NOTHING.match(sql):
        work.add(WRITE)
    return frozenset(work)


def _note_statement(_cursor: object, sql: str, *arguments: Any) -> None:
    connection = arguments[-1] and arguments[-1].root_connection
    transaction = connection and connection.get_transaction()
    if transaction and (work := _writes_and_settings(sql)):
        noted = getattr(Engine, _EARLIER_WORK)
        noted[transaction] = noted.get(transaction, work) | work
