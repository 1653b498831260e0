"""The guards with unusual uses of SQLAlchemy: listeners, lazy handlers, shared connections and other drivers."""

import gc
from collections.abc import Callable, Generator, Iterator
from contextlib import suppress
from typing import Any
from uuid import uuid4

import pytest
from sqlalchemy import Connection, Engine, ExceptionContext, event, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.commit_listeners import (
    hidden_at_commit,
    working_after_the_commit,
)
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, apply, rolled_back
from tests.support.generated import SYNC, generated


async def _coroutine(session: Session, message: str) -> None:
    apply(session, message)


def _generator(session: Session, message: str) -> Generator[None]:
    apply(session, message)
    yield


@pytest.mark.parametrize("handler", [_coroutine, _generator], ids=["async def", "yield"])
@pytest.mark.filterwarnings("ignore:coroutine")
def test_handler_whose_body_never_runs_is_rejected(counter: Counter, handler: Callable[..., Any]) -> None:
    assert counter.deliver(handler) == rolled_back("TypeError")
    counter.assert_intact()
    gc.collect()  # The coroutine warns when it is collected, and the filter ends with this test.


def test_error_swallowed_by_a_before_commit_listener_is_rejected(counter: Counter) -> None:
    sessions = sessionmaker(counter.engine)

    @event.listens_for(sessions, "before_commit")
    def audit(session: Session) -> None:
        with suppress(DBAPIError):
            session.execute(text("INSERT INTO no_such_table VALUES (1)"))

    assert counter.deliver(sessions=sessions) == rolled_back()
    counter.assert_intact()


def test_error_swallowed_by_a_commit_listener_is_rejected(counter: Counter) -> None:
    assert hidden_at_commit(counter) == rolled_back()
    counter.assert_intact()


# SQLite has one writer, so deliveries cannot be nested.
@pytest.mark.parametrize("on", ["postgresql", "mariadb", "mysql"])
def test_guards_of_two_packages_are_independent(counter_on: Callable[..., Counter], on: str) -> None:
    counter = counter_on(on)
    other = counter_on(on, generated(SYNC + "table: other_inbox\n"))
    other.package.models.Base.metadata.create_all(other.engine)

    def fail(session: Session, message: str) -> None:
        raise LookupError(message)

    def handler(session: Session, message: str) -> None:
        apply(session, message)
        ends = [other.deliver(fail), other.deliver(), other.deliver()]
        assert ends == [rolled_back("LookupError"), PROCESSED, DUPLICATE]

    assert counter.deliver(handler) == PROCESSED


def test_hook_may_execute_its_own_statements(counter: Counter) -> None:
    sent: list[str] = []

    def trace(connection: Connection, cursor: Any, sql: str, *_: Any) -> None:
        if "trace" not in sql and not sent:
            sent.append(sql)
            connection.execute(text("SELECT 'trace'"))

    event.listen(counter.engine, "before_cursor_execute", trace)
    try:
        assert counter.deliver() == PROCESSED
    finally:
        event.remove(counter.engine, "before_cursor_execute", trace)
    assert sent


@pytest.mark.parametrize("in_batch", [False, True], ids=["single", "batch"])
def test_claim_whose_listener_raised_afterwards_cannot_commit(counter: Counter, in_batch: bool) -> None:
    """The caller has not learned that the message is new, and so has done no work."""
    spec = SYNC.replace("[credit, email]", "{credit: {batch: whole}}") + "transaction: caller\n"
    package = generated(spec)
    key = package.MessageKey(message_id=counter.message)

    def fail(connection: Connection, cursor: Any, sql: str, *_: Any) -> None:
        if "INSERT INTO" in sql:
            raise LookupError

    def claim(session: Session) -> None:
        if not in_batch:
            package.claim_credit(session, key)
            return
        with package.claim_credit_batch(session, [(key, None)]):
            pass

    with Session(counter.engine) as session:
        event.listen(session.connection(), "after_cursor_execute", fail)
        with pytest.raises(LookupError):
            claim(session)
        with suppress(package.AtomicityError):  # A batch may have rolled back already.
            session.commit()
    counter.assert_intact()


def test_statement_after_an_escaped_quote_is_detected(counter_on: Callable[..., Counter]) -> None:
    counter = counter_on("postgresql")

    def handler(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(text(r"SELECT E'\''; COMMIT; SELECT ''"))

    assert counter.deliver(handler) == rolled_back()
    counter.assert_intact()


@pytest.mark.parametrize(
    ("savepoint", "back"),
    [
        ("SAVEPOINT s", "ROLLBACK TO s"),
        ("/* 1 */ SAVEPOINT s", "-- 2\nROLLBACK TO s"),
        ("SAVEPOINT s", "ROLLBACK TO `s`"),
    ],
)
def test_rollback_to_a_handler_savepoint_clears_the_error(counter: Counter, savepoint: str, back: str) -> None:
    if counter.on == "postgresql":
        back = back.replace("`", '"')

    def handler(session: Session, message: str) -> None:
        session.execute(text(savepoint))
        with suppress(DBAPIError):
            session.execute(text("INSERT INTO no_such_table VALUES (1)"))
        session.execute(text(back))
        apply(session, message)

    assert counter.deliver(handler) == PROCESSED


def test_savepoint_name_in_another_case_does_not_clear_the_error(counter_on: Callable[..., Counter]) -> None:
    counter = counter_on("sqlite")

    def handler(session: Session, message: str) -> None:
        apply(session, message)
        try:
            session.execute(text("INSERT INTO no_such_table VALUES (1)"))
        except DBAPIError:
            session.execute(text("SAVEPOINT Late"))
            session.execute(text("ROLLBACK TO late"))

    assert counter.deliver(handler) == rolled_back()
    counter.assert_intact()


def test_driver_not_in_the_spec_is_rejected(counter_on: Callable[..., Counter]) -> None:
    counter = counter_on("postgresql", generated(SYNC + "drivers: [pg8000, pymysql]\n"))
    result = counter.deliver()
    assert result == rolled_back()
    assert "psycopg" in str(result.error)


def test_listener_error_after_the_commit_is_raised(counter: Counter) -> None:
    """The message is processed despite the error, so its redelivery is a duplicate."""
    sessions = sessionmaker(counter.engine)

    @event.listens_for(sessions, "after_commit")
    def fail(session: Session) -> None:
        raise LookupError

    result = counter.deliver(sessions=sessions)
    assert result == DeliveryResult("LookupError", 1, 1)
    assert counter.deliver() == DUPLICATE


def test_listener_may_query_after_the_commit(counter: Counter) -> None:
    assert working_after_the_commit(counter) == PROCESSED
    assert counter.deliver() == DUPLICATE


def test_swallowed_commit_error_is_detected(counter: Counter) -> None:
    """PROCESSED is returned only if the driver has committed."""

    class Quiet(Session):
        def commit(self) -> None:
            with suppress(LookupError):
                super().commit()

    def fail(connection: Connection) -> None:
        raise LookupError

    event.listen(counter.engine, "commit", fail)
    try:
        assert counter.deliver(sessions=sessionmaker(counter.engine, class_=Quiet)) == rolled_back()
    finally:
        event.remove(counter.engine, "commit", fail)
    counter.assert_intact()


def test_session_without_autobegin_is_accepted(counter: Counter) -> None:
    sessions = sessionmaker(counter.engine, autobegin=False)
    assert counter.deliver(sessions=sessions) == PROCESSED
    assert counter.deliver(sessions=sessions) == DUPLICATE


def test_detached_connection_is_accepted(counter: Counter) -> None:
    def handler(session: Session, message: str) -> None:
        session.connection().detach()
        apply(session, message)

    assert counter.deliver(handler) == PROCESSED


class Translated(Exception):
    """An application's own exception for database errors."""


@pytest.fixture
def translating(counter: Counter) -> Iterator[Counter]:
    """Install a listener that raises, as in SQLAlchemy's documentation. Later listeners are not called."""

    def translate(context: ExceptionContext) -> None:
        raise Translated from context.original_exception

    event.listen(Engine, "handle_error", translate)
    # The package is imported now, so that its listeners come after the application's.
    yield Counter(generated(f"{SYNC}# {uuid4()}\n"), counter.engine)
    event.remove(Engine, "handle_error", translate)


def test_error_translating_listener_is_accepted(translating: Counter) -> None:
    assert translating.deliver() == PROCESSED
    assert translating.deliver() == DUPLICATE


def test_swallowed_translated_error_is_rejected(translating: Counter) -> None:
    def handle(session: Session, message: str) -> None:
        apply(session, message)
        with suppress(Translated):
            session.execute(text("SELECT nothing FROM no_such_table"))

    assert translating.deliver(handle) == rolled_back()
