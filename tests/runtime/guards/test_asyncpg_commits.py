"""With the worker's connection class, asyncpg compares the transaction id in the round trip of its COMMIT."""

import asyncio
from contextlib import suppress

import pytest
from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import create_async_engine

from tests.runtime.guards.async_delivery import AsyncDeliverer, apply
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, DeliveryResult, rolled_back
from tests.support.generated import ASYNC, generated
from tests.support.library import runtime_module

SEPARATE_CHECK = "SELECT txid_current_if_assigned()"
COMMITTED_EARLY = DeliveryResult("AtomicityError", 1, 1)
TERMINATE = "pg_terminate_backend(pg_backend_pid())"


class Client:
    """Delivers one message on an engine with the connection class."""

    def __init__(self, counter, runner):
        self.runner = runner
        self.deliverer = AsyncDeliverer(counter, "postgresql+asyncpg")
        self.classify = counter.package.classify
        connection_class = runtime_module(counter.package, "guards.asyncpg_commits").connection_class()
        self.engine = create_async_engine(self.deliverer.url, connect_args={"connection_class": connection_class})
        self.sent = []
        event.listen(self.engine.sync_engine, "before_cursor_execute", lambda *call: self.sent.append(call[2]))

    def commit(self, *statements):
        """Commit a transaction outside any delivery."""

        async def commit():
            async with self.engine.begin() as connection:
                for statement in statements:
                    await connection.exec_driver_sql(statement)

        self.runner.run(commit())

    def deliver(self, then=lambda _session: None):
        """Deliver to a handler that applies the effect, and passes its sync session to `then`."""

        async def handle(session, message):
            await apply(session, message)
            await session.run_sync(then)

        return self.runner.run(self.deliverer.deliver(self.engine, handle))


@pytest.fixture
def new_client(counter_on):
    pytest.importorskip("asyncpg")
    with asyncio.Runner() as runner:
        client = Client(counter_on("postgresql", generated(ASYNC)), runner)
        yield client
        runner.run(client.engine.dispose())


@pytest.fixture
def client(new_client):
    new_client.commit("SELECT 1")
    return new_client


def adapter_of(session):
    return session.connection().connection.dbapi_connection


def send_raw(session, statement):
    with suppress(Exception):
        adapter_of(session).run_async(lambda driver: driver.execute(statement))


def deliver_with_deferred_trigger(client, expression):
    client.commit(
        "CREATE TEMPORARY TABLE late (number int)",
        f"CREATE FUNCTION pg_temp.run() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM {expression}; END'",
        "CREATE CONSTRAINT TRIGGER late AFTER INSERT ON late INITIALLY DEFERRED "
        "FOR EACH ROW EXECUTE FUNCTION pg_temp.run()",
    )
    return client.deliver(lambda session: session.execute(text("INSERT INTO late VALUES (1)")))


def test_the_check_is_separate_until_the_connection_has_seen_a_commit(new_client):
    assert new_client.deliver() == PROCESSED
    assert SEPARATE_CHECK in new_client.sent


@pytest.mark.parametrize(
    ("statement", "result"),
    [
        ("SAVEPOINT own; ROLLBACK TO own", PROCESSED),
        ("COMMIT", COMMITTED_EARLY),
        ("COMMIT AND CHAIN", COMMITTED_EARLY),
        ("ROLLBACK", rolled_back()),
        ("ROLLBACK AND CHAIN", rolled_back()),
        ("ROLLBACK; BEGIN; SELECT txid_current()", rolled_back()),
        ("SELECT 1 / 0", rolled_back()),
        ("SAVEPOINT own; SELECT 1 / 0", rolled_back()),
    ],
    ids=lambda value: getattr(value, "status", value),
)
def test_raw_statements(client, statement, result):
    assert client.deliver(lambda session: send_raw(session, statement)) == result
    assert client.deliver() == (DUPLICATE if result.markers else PROCESSED)
    assert SEPARATE_CHECK not in client.sent


@pytest.mark.parametrize(("method", "result"), [("commit", COMMITTED_EARLY), ("rollback", rolled_back())])
def test_a_transaction_that_sqlalchemy_would_not_commit_is_rejected(client, method, result):
    def restart(session):
        getattr(adapter_of(session), method)()
        send_raw(session, "BEGIN")

    assert client.deliver(restart) == result


def test_a_disconnect_that_a_listener_swallows_is_transient(client):
    def disconnect(session):
        with suppress(Exception):
            adapter_of(session).cursor().execute(f"SELECT {TERMINATE}")

    result = client.deliver(lambda session: event.listen(session, "before_commit", disconnect))
    assert client.classify(result.error).name == "TRANSIENT"
    assert client.deliver() == PROCESSED


def test_a_disconnect_during_the_commit_is_transient(client):
    result = deliver_with_deferred_trigger(client, TERMINATE)
    assert client.classify(result.error).name == "TRANSIENT"
    assert client.deliver() == PROCESSED


def test_an_error_of_the_commit_is_not_taken_for_that_of_the_check(client):
    result = deliver_with_deferred_trigger(client, "1 / 0")
    assert result.error.orig.sqlstate == "22012"
    assert client.deliver() == PROCESSED


@pytest.mark.parametrize("failing", ["handler", "listener"])
def test_the_next_transaction_is_not_checked(client, failing):
    def fail(_):
        raise LookupError

    def fail_at_commit(session):
        event.listen(session.connection(), "commit", fail)

    assert client.deliver(fail if failing == "handler" else fail_at_commit) == rolled_back("LookupError")
    client.commit("SELECT 1")
    assert client.deliver() == PROCESSED
