# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""A new message on a test database, and the rows that the checks leave for it."""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import Generic, TypeVar
from uuid import UUID, uuid4

import sqlalchemy as sa
from sqlalchemy import Engine, create_engine
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from ..engines.urls import checked_url, require_sync_driver
from ..inbox.definition import InboxDefinition, Key
from ..sessions.factories_sync import Factory, engine_of, open_session
from ..sessions.flavor_sync import IS_ASYNC, run_to_end
from ..support.dialects import dialect_name
from ..support.parameters import has_key
from ..support.text import describe

_K = TypeVar("_K", bound=Key)
_T = TypeVar("_T")

# Makes a second delivery give up quickly instead of blocking.
_SHORT_LOCK_TIMEOUT = {
    "mariadb": "SET innodb_lock_wait_timeout = 1",
    "mssql": "SET LOCK_TIMEOUT 100",
    "mysql": "SET innodb_lock_wait_timeout = 1",
    "postgresql": "SET LOCAL lock_timeout = '100ms'",
    "sqlite": "PRAGMA busy_timeout = 100",
}


def short_lock_timeout(dialect: sa.Dialect) -> list[str]:
    """Return the statements that shorten the waits of the current transaction."""
    timeout = _SHORT_LOCK_TIMEOUT[dialect_name(dialect)]
    if dialect_name(dialect) != "postgresql":
        return [timeout]
    # On Citus, the wait is on a worker node. Other servers ignore this setting.
    return ["SET LOCAL citus.propagate_set_commands = local", timeout]


def new_engine(url: str) -> Engine:
    """Return an engine that keeps no connection from one step to the next."""
    engine = create_engine(checked_url(url), poolclass=sa.NullPool)
    if not IS_ASYNC:
        require_sync_driver(engine)
    return engine


def connection_error(url: str) -> str | None:
    """Return the reason if connecting fails. pytest's traceback shows the password."""

    def connect() -> None:
        with new_engine(url).connect():
            pass

    def find_engine() -> sa.Engine:
        return new_engine(url)

    try:
        run_to_end(connect, find_engine)
    except Exception as error:  # Drivers also raise OSError and their own classes.
        return describe(error)
    return None


class Trial(Generic[_K]):
    """A message whose key is derived from a UUID, by default a new one."""

    def __init__(
        self,
        inbox: InboxDefinition,
        sessions: Factory,
        key_of: Callable[[UUID], _K],
        message: str = "",
    ) -> None:
        self.inbox = inbox
        self.sessions = sessions
        self.message = UUID(message) if message else uuid4()
        self.key = key_of(self.message)
        self.matches_key = has_key(inbox.table, self.key.columns())

    def create_table(self) -> None:
        """Create the inbox table in a temporary database."""
        self.in_transaction(self.inbox.table.create)

    def table_error(self) -> str | None:
        """Return the database's error if the inbox table cannot be read."""
        try:
            self.stored_rows()
        except DBAPIError as error:
            return str(error.orig)
        return None

    def stored_rows(self) -> list[str]:
        """List the rows: a marker by its consumer, and an effect as "effect"."""
        consumer = self.inbox.table.c[self.inbox.consumer]
        query = sa.select(consumer).where(*self.matches_key)
        names = self.in_transaction(lambda connection: connection.scalars(query).all())
        return sorted(name.split()[0] for name in names)

    def expect_rows(self, *rows: str) -> None:
        """Fail unless `stored_rows()` are these."""
        expect(self.stored_rows(), list(rows))

    def close(self) -> None:
        """Delete the message's rows."""
        self.in_transaction(self._delete_rows)

    def _delete_rows(self, connection: sa.Connection) -> None:
        # Deleting by id avoids locking the rows of a concurrent test.
        id_column = self.inbox.table.c[self.inbox.id]
        ids = connection.scalars(sa.select(id_column).where(*self.matches_key)).all()
        connection.execute(sa.delete(self.inbox.table).where(id_column.in_(ids)))

    def in_transaction(self, work: Callable[[sa.Connection], _T]) -> _T:
        """Run `work` on the test database, and commit."""

        def on_connection(session: Session) -> _T:
            return work(session.connection())

        def begin() -> _T:
            with (
                open_session(self.inbox, self.sessions) as session,
                session.begin(),
            ):
                return on_connection(session)

        return self.run(begin)

    def run(self, function: Callable[[], _T]) -> _T:
        """Run a function that uses the test database, and return its result."""
        return run_to_end(function, lambda: engine_of(self.inbox, self.sessions))


def expect(found: object, expected: object) -> None:
    """Fail unless the values are equal."""
    if found != expected:
        raise AssertionError(f"expected {expected!r}, but found {found!r}")


@contextmanager
def expect_error(
    expected: type[Exception], text: str = ""
) -> Generator[None, None, None]:
    """Fail unless the block raises this error, with `text` in its message."""
    try:
        yield
    except expected as error:
        if text not in str(error):
            raise
        return
    raise AssertionError(f"expected {expected.__name__}, but nothing was raised")
