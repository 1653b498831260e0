"""Deliver messages on SQL Server with valid and faulty handlers, and inspect what was committed."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from types import ModuleType
from typing import Any
from uuid import uuid4

from sqlalchemy import Engine, event, exc, text
from sqlalchemy.orm import sessionmaker

from tests.databases.sql_server.server.database import Database
from tests.support.generated import consume

Handler = Callable[[Any, str], None]
SPEC = "inbox: orders\ndialects: [mssql]\nkey: {message_id: string(100)}\nconsumers: [credit]\n"
PROCEDURES = {
    "begins": "BEGIN TRANSACTION",
    "commits": "COMMIT TRANSACTION",
    "rolls_back": "ROLLBACK TRANSACTION",
    "begins_anew": "ROLLBACK TRANSACTION; BEGIN TRANSACTION",
    "swallows": "SET XACT_ABORT ON; BEGIN TRY INSERT INTO orders (number) VALUES ('x'), ('x') END TRY"
    " BEGIN CATCH PRINT 'x' END CATCH",
    # With ODBC, the error waits behind the row count of the first INSERT.
    "aborts": "SET XACT_ABORT ON; INSERT INTO orders (number) VALUES ('y'); INSERT INTO orders (number) VALUES ('y')",
    # The message ends a reply early, so the error may wait behind it although there is no row count.
    "reports_then_fails": "SET NOCOUNT ON; RAISERROR ('working', 0, 1) WITH NOWAIT;"
    " INSERT INTO orders (number) VALUES ('z'), ('z')",
}
REFUSED = (0, 0)
NOCOUNT_SETTINGS = ["", "SET NOCOUNT ON"]


@dataclass(frozen=True)
class DeliveryResult:
    """The name of a delivery's outcome or exception, and the numbers of committed credits and markers."""

    status: str
    left: tuple[int, int]
    text: str = field(default="", compare=False)


NEW = DeliveryResult("PROCESSED", (1, 1))
DUPLICATE = DeliveryResult("DUPLICATE", (1, 1))


def apply(session: Any, message: str) -> None:
    """Apply the effect."""
    session.execute(text("INSERT INTO credits (message) VALUES (:message)"), {"message": message})


def swallow_an_error(session: Any) -> None:
    """Violate a unique key, which ends the transaction under XACT_ABORT."""
    with suppress(exc.DBAPIError):
        session.execute(text("INSERT INTO orders (number) VALUES ('twice'), ('twice')"))


def faulty(act: Callable[[Any], object]) -> Handler:
    """Return a handler that applies the effect and then runs the action."""

    def handle(session: Any, message: str) -> None:
        apply(session, message)
        act(session)

    return handle


def sent(sql: str) -> Handler:
    """Return a handler that executes a batch through SQLAlchemy."""
    return faulty(lambda session: session.connection().exec_driver_sql(sql))


def raw(sql: str) -> Handler:
    """Return a handler that executes a batch on the driver's cursor, and ignores its results."""

    def act(session: Any) -> None:
        cursor = session.connection().connection.cursor()
        cursor.execute(sql)
        with suppress(Exception):
            cursor.fetchall()
        cursor.close()

    return faulty(act)


@dataclass
class Bench:
    """A database with a generated package's tables, accessed through one driver.

    `connect` creates an engine with one connection, `count` returns a message's committed credits and markers, and
    `clear` deletes the orders of earlier tests. `begins_by_itself` is true if the driver begins transactions
    implicitly. `database` is set on the stand-in server.
    """

    package: ModuleType
    connect: Callable[[], Engine]
    count: Callable[[str], tuple[int, int]]
    clear: Callable[[], object]
    begins_by_itself: bool = False
    database: Database | None = None
    engines: list[Engine] = field(default_factory=list)

    def message(self) -> str:
        return uuid4().hex

    def sessions(self, setting: str = "") -> sessionmaker[Any]:
        """Return a session factory with one pooled connection and the given setting."""
        engine = self.connect()
        self.engines.append(engine)
        if setting:

            @event.listens_for(engine, "connect")
            def set_it(driver: Any, _: object) -> None:
                cursor = driver.cursor()
                cursor.execute(setting)
                cursor.close()

        return sessionmaker(engine)

    def deliver(self, sessions: sessionmaker[Any], message: str, handler: Handler = apply) -> DeliveryResult:
        key = self.package.MessageKey(message_id=message)
        try:
            status, error_text = (
                consume(self.package, sessions, "credit", key, message, handler).outcome.name,
                "",
            )
        except Exception as error:
            status, error_text = type(error).__name__, str(error)
        return DeliveryResult(status, self.count(message), error_text)


# Handlers that break the transaction after applying their effect.
BREAKS_TRANSACTION = {
    "BEGIN TRANSACTION": sent("BEGIN TRANSACTION"),
    "BEGIN TRANSACTION unseen": raw("BEGIN TRANSACTION"),
    "a named one": raw("BEGIN TRAN x"),
    "BEGIN and work": raw("BEGIN TRAN INSERT INTO orders (number) VALUES ('a')"),
    "procedure that begins": sent("EXEC begins"),
    "IMPLICIT_TRANSACTIONS": sent("SET IMPLICIT_TRANSACTIONS ON"),
    "ROLLBACK in a CATCH": sent("BEGIN TRY SELECT 1/0 END TRY BEGIN CATCH ROLLBACK TRAN END CATCH"),
    "ROLLBACK before the next line": sent("BEGIN TRY SELECT 1/0 END TRY\nBEGIN CATCH\nROLLBACK TRAN\nEND CATCH"),
    "ROLLBACK in a CATCH unseen": raw("BEGIN TRY SELECT 1/0 END TRY BEGIN CATCH ROLLBACK TRAN END CATCH"),
    "ROLLBACK unseen": raw("ROLLBACK"),
    "procedure that rolls back": sent("EXEC rolls_back"),
    "procedure that begins anew": sent("EXEC begins_anew"),
    "procedure that fails after a row count": sent("EXEC aborts"),
    "doomed and swallowed": sent("EXEC swallows"),
    "half of a batch": sent(
        "INSERT INTO orders (number) VALUES ('b'); INSERT INTO orders (number) VALUES ('c'), ('c');"
        " INSERT INTO orders (number) VALUES ('d')"
    ),
}
