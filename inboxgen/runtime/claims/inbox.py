"""What a claim needs to know about one inbox. Generated code creates it."""

from collections.abc import Iterable, Mapping, Sequence
from logging import getLogger
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, TypeAlias, cast
from weakref import WeakSet

import sqlalchemy as sa
from sqlalchemy.exc import DisconnectionError, UnboundExecutionError

from .classifier import Classifier
from .database import Database, Driver, KeyParameter, require_sqlalchemy
from .errors import AtomicityError
from .forks import INHERITED, is_inherited, watch_forks
from .shared_state import check_version
from .sqlalchemy_internals import binds_of

if TYPE_CHECKING:  # inboxgen compiles these statements without loading the ORM
    from sqlalchemy import orm

# The spec's name for each supported driver, by SQLAlchemy's name.
SPEC_DRIVER_NAMES = {
    **{name: name for name in ("psycopg", "psycopg2", "pg8000", "asyncpg")},
    **{name: name for name in ("aiosqlite", "pymysql", "aiomysql", "asyncmy")},
    **{name: name for name in ("pyodbc", "pymssql", "aioodbc")},
    "pysqlite": "sqlite3",
    "mysqldb": "mysqlclient",
    "mysqlconnector": "mysql-connector",
    "mariadbconnector": "mariadb",
    "mssqlpython": "mssql-python",
}

# A class in the generated models.py.
Model: TypeAlias = "type[orm.DeclarativeBase]"


class Key(Protocol):
    """A generated `MessageKey`."""

    def columns(self) -> dict[str, object]:
        """Return the values to store in the marker, by column name."""
        ...


class Extra(Protocol):
    """The columns that a marker only stores. They are not part of its identity."""

    names: Sequence[str]

    def values(
        self, connection: sa.Connection, keys: Iterable[Key]
    ) -> list[dict[str, str | None]]:
        """Return the values to store for each key, by column name."""
        ...


class Backend(NamedTuple):
    """One database of an inbox. Its statements take `Inbox.values()`."""

    database: Database
    # Inserts one marker. It fails or inserts nothing if the marker already exists.
    claim: sa.Insert
    # Selects one marker by its unique key.
    find: sa.Select[Any]
    # The same, in the transaction of a rejected claim.
    find_in_transaction: sa.Select[Any]
    # Selects false if a trigger on the claim's INSERT may have written that marker.
    proof: sa.Select[Any] | None
    # On SQL Server, selects @@TRANCOUNT unless the claimed marker was rolled back. It
    # also takes the marker's id.
    confirm_claim: sa.Select[Any] | None


class Inbox:
    """An inbox: its table, and its databases.

    Args:
        logger: The name of the logger.
        marker: The model of the inbox table.
        key_class: The class of a message's key.
        unique_key: The columns of the unique key, including the consumer's.
        databases: The databases in the spec.
        holds: The class of each database's hold, by its name or by a driver's.
        classifier: The classifier of their errors.
        id, consumer, received_at, processed_at: The names of those columns.
        extra: The spec's `extra_columns`, if it has any.
        lacks: For each optional part that the package lacks, the line that adds it.
    """

    def __init__(
        self,
        *,
        logger: str,
        marker: Model,
        key_class: type[Key],
        unique_key: Sequence[str],
        databases: Sequence[Database],
        holds: Mapping[str, type],
        classifier: Classifier,
        id: str = "id",
        consumer: str = "consumer",
        received_at: str = "received_at",
        processed_at: str = "processed_at",
        extra: Extra | None = None,
        lacks: Mapping[str, str] | None = None,
    ) -> None:
        require_sqlalchemy(max(item.minimum_sqlalchemy for item in databases))
        check_version(logger)
        watch_forks()
        self.log = getLogger(logger)
        self.marker = marker
        self.table = table_of(marker)
        self.key_class = key_class
        self.databases = databases
        self.classifier = classifier
        self.id = id
        self.consumer = consumer
        self.received_at = received_at
        self.processed_at = processed_at
        self.extra = extra
        self.holds = holds
        self._lacks = lacks or {}
        # The dialect of each engine on which the table is known to be safe.
        self._checked_dialects: WeakSet[sa.Dialect] = WeakSet()

        self.commit_advice = (
            "Run the code that commits in `with service_session(session, SessionLocal) "
            f"as inner:`{self.needs('service_session')}, and give it `inner`. If "
            "nothing else calls it, you can instead replace its commit with flush()."
        )
        self.early_commit = (
            "commit() was called before the message's work was complete. "
            + self.commit_advice
        )
        # Arguments for Session.get_bind(). They describe a write, so that a session
        # that routes reads to a replica chooses the primary.
        self.bind: dict[str, Any] = {
            "mapper": marker.__mapper__,
            "clause": sa.update(self.table),
        }
        self.unique_key = [self.table.c[name] for name in unique_key]
        self.matches_key = [
            column == KeyParameter(column.name, required=True)
            for column in self.unique_key
        ]
        # The conditions for a marker that this delivery has inserted. They include its
        # id, so they never match another delivery's marker with the same key.
        self._matches_own = [*self.matches_key, self.table.c[id] == sa.bindparam(id)]
        self.find_own: sa.Select[Any] = sa.select(self.table.c[id]).where(
            *self._matches_own
        )
        self.delete_own = sa.delete(self.table).where(*self._matches_own)
        self.delete_by_key = sa.delete(self.table).where(*self.matches_key)

        self.drivers: dict[str, Driver] = {}  # by `dialect.driver`
        self.backends: dict[str, Backend] = {}  # by `dialect.name`
        for database in databases:
            self.drivers |= database.drivers
            self.backends |= dict.fromkeys(database.names, self._new_backend(database))

    def values(self, consumer: str, key: Key) -> dict[str, object]:
        """Return the values of a marker's unique key, by column name."""
        return {**key.columns(), self.consumer: consumer}

    def check_key(self, key: object) -> None:
        """Raise unless the application has passed a key of this inbox."""
        if not isinstance(key, self.key_class):
            raise TypeError(f"key must be of type MessageKey, got {key!r}")

    def needs(self, part: str) -> str:
        """Return the clause that says how to add an optional part, if it is missing."""
        line = self._lacks.get(part)
        return f", which needs `{line}` in the spec" if line else ""

    def require_scopes(self) -> None:
        """Raise if the package cannot keep deliveries from sharing a scoped session."""
        if needs := self.needs("scoped_session"):
            raise TypeError(
                f"the inbox was not generated for a scoped session{needs}. Write that "
                "line, and regenerate."
            )

    def bind_of(self, session: "orm.Session") -> sa.Engine | sa.Connection:
        """Return the session's bind for all of the inbox's tables."""
        try:
            return session.get_bind(**self.bind)
        except UnboundExecutionError:
            self.check_binds(session)
            raise  # a factory without any bind may still be configured

    def check_binds(self, session: "orm.Session") -> None:
        """Raise AtomicityError if the session has `binds` that omit the inbox."""
        if not binds_of(session):
            return
        try:
            session.get_bind(**self.bind)
        except UnboundExecutionError:
            raise AtomicityError(
                f"the session's `binds` have no engine for the table {self.table.name}."
                f" Import Marker from {self.marker.__module__}, and add "
                "`Marker: engine` to `binds`, with the engine that the message's "
                "writes use.",
                misconfigured=True,
            ) from None

    def backend(self, dialect: sa.Dialect) -> Backend:
        """Return an engine's backend. Raise AtomicityError if the spec lacks it."""
        if backend := self.backends.get(dialect.name):
            return backend
        if len(self.databases) == 1 and dialect.driver in self.drivers:
            # A derived dialect, such as timescaledb, has a name of its own.
            return self.backends[self.databases[0].names[0]]
        raise AtomicityError(
            f"the inbox was not generated for {dialect.name}. Use a URL for "
            f"{_alternatives(self.backends)}. If inboxgen supports that database, "
            "you can instead add it to `dialects` in the spec, and regenerate.",
            misconfigured=True,
        )

    def check_engine(self, connection: sa.Connection) -> Driver:
        """Return the driver. Raise if it is unknown, autocommits or cannot commit."""
        if is_inherited(connection):
            raise AtomicityError(INHERITED, misconfigured=True)
        dialect = connection.dialect
        dbapi_connection = connection.connection.dbapi_connection
        if dialect.driver not in self.drivers:
            database = self.backend(dialect).database  # The spec may lack that too.
            name = SPEC_DRIVER_NAMES.get(dialect.driver, "of this engine")
            raise AtomicityError(
                f"the inbox was not generated for the driver {name}. Use a URL for "
                f"{_alternatives(database.drivers)}. If inboxgen supports the driver, "
                "you can instead add it to `drivers` in the spec, and regenerate.",
                misconfigured=True,
            )
        driver = self.drivers[dialect.driver]
        if driver.autocommits(dbapi_connection):
            raise AtomicityError(
                "the engine is in AUTOCOMMIT mode. Use an engine with transactions.",
                misconfigured=True,
            )
        self.check_can_commit(connection)
        return driver

    def check_can_commit(self, connection: sa.Connection) -> None:
        """Close a connection whose commits would store nothing, and raise."""
        driver = self.drivers.get(connection.dialect.driver)
        if driver and driver.cannot_commit(connection.connection.dbapi_connection):
            connection.invalidate()
            raise DisconnectionError(
                "closed a connection that cannot commit. Give each event loop its own "
                "engine, and end each transaction that you begin on the driver."
            )

    def require_transaction(self, connection: sa.Connection) -> None:
        """Make sure that a savepoint on `connection` will be inside a transaction."""
        self.check_engine(connection)
        # sqlite3 sends no BEGIN before a SAVEPOINT, whose RELEASE would then commit.
        driver: Any = connection.connection.driver_connection
        if connection.dialect.name == "sqlite" and not driver.in_transaction:
            connection.exec_driver_sql(f"BEGIN {driver.isolation_level}")

    def check_table(self, connection: sa.Connection) -> None:
        """Raise AtomicityError if a rollback would not remove a marker."""
        if connection.dialect not in self._checked_dialects:
            database = self.backend(connection.dialect).database
            if database.check_table(connection, self.table, self.log):
                self._checked_dialects.add(connection.dialect)

    def check_marker(self, row: sa.RowMapping, marker: Mapping[str, object]) -> None:
        """Let a subclass raise if a marker does not prove that its message is done."""

    def select_markers(self, database: Database) -> sa.Select[Any]:
        """Return a query for markers, with what `Database.lookup` adds to it."""
        return database.lookup(sa.select(self.table.c[self.id]), self.table)

    def matches_exactly(self, database: Database) -> list[sa.ColumnElement[bool]]:
        """Return the conditions that a lookup needs in addition to `matches_key`.

        `matches_key` uses the index, but after a change to a column's collation it can
        match another message's marker. The consumer is left out, because an adopted
        table on SQL Server can store its name in a different letter case.
        """
        return [
            database.same_text(column, sa.bindparam(column.name, type_=column.type))
            for column in self.unique_key
            if column.name != self.consumer and _is_text(column)
        ]

    def _new_backend(self, database: Database) -> Backend:
        now = database.now()
        insert = database.insert(self.table, self.unique_key)
        insert = insert.values({self.received_at: now, self.processed_at: now})
        # inline() omits the implicit RETURNING clause, which would hide the row count.
        claim = insert.inline()
        matches = [*self.matches_key, *self.matches_exactly(database)]
        find = self.select_markers(database).where(*matches)
        return Backend(
            database,
            claim,
            find,
            database.lookup_in_transaction(find, self.table),
            database.prove(self.table, matches),
            database.confirm_claim(*self._matches_own),
        )


def _alternatives(names: Iterable[str]) -> str:
    *others, last = names
    return f"{', '.join(others)} or {last}" if others else last


def _is_text(column: sa.Column[Any]) -> bool:
    if isinstance(column.type, sa.TypeDecorator):
        return isinstance(column.type.impl_instance, sa.String)
    return isinstance(column.type, sa.String)


def table_of(model: Model) -> sa.Table:
    """Return the table of a generated model."""
    return cast("sa.Table", model.__table__)
