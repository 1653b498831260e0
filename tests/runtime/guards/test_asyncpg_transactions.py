"""On asyncpg, the hold's statements have round trips of their own, and the driver keeps track of the transaction."""

import asyncio
from contextlib import suppress
from dataclasses import replace
from enum import Enum
from types import SimpleNamespace
from uuid import uuid4

import pytest
from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import create_async_engine

from tests.runtime.guards.async_delivery import AsyncDeliverer, apply
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, rolled_back
from tests.runtime.guards.failing_commits import evaluate_at_commit
from tests.support.generated import ASYNC, generated
from tests.support.library import runtime_module

asyncpg = pytest.importorskip("asyncpg")

TERMINATE = "pg_terminate_backend(pg_backend_pid())"


class Client:
    """Delivers one message on one engine."""

    def __init__(self, counter, runner, options):
        self.runner = runner
        self.package = counter.package
        self.deliverer = AsyncDeliverer(counter, "postgresql+asyncpg")
        self.classify = counter.package.classify
        self.engine = create_async_engine(self.deliverer.url, **options)

    def query(self, sql):
        """Commit a query outside any delivery."""

        async def commit():
            async with self.engine.begin() as connection:
                return await connection.scalar(text(sql))

        return self.runner.run(commit())

    def deliver(self, then=lambda _session: None):
        """Deliver to a handler that applies the effect, and passes its sync session to `then`."""

        async def handle(session, message):
            await apply(session, message)
            await session.run_sync(then)

        return self.runner.run(self.deliverer.deliver(self.engine, handle))

    def assert_guarded(self):
        assert self.deliver(lambda session: send_raw(session, "COMMIT")) == rolled_back()
        assert self.deliver(lambda session: send_raw(session, "ROLLBACK AND CHAIN")) == rolled_back()
        assert [self.deliver(), self.deliver()] == [PROCESSED, DUPLICATE]
        assert self.query("SELECT count(*) FROM pg_cursors WHERE is_holdable") == 0


@pytest.fixture
def connect(counter_on):
    clients = []
    with asyncio.Runner() as runner:

        def new_client(**options):
            clients.append(Client(counter_on("postgresql", generated(ASYNC)), runner, options))
            return clients[-1]

        yield new_client
        for client in clients:
            runner.run(client.engine.dispose())


@pytest.fixture
def client(connect):
    return connect()


def adapter_of(session):
    return session.connection().connection.dbapi_connection


def send_raw(session, *statements):
    """Send statements on the driver's connection, and ignore their errors."""
    for statement in statements:
        with suppress(Exception):
            adapter_of(session).run_async(lambda driver, statement=statement: driver.execute(statement))


def test_begin_and_commit_share_no_string(connect):
    """Pgpool-II would send such a string only to the primary."""
    seen = []

    class Traced(asyncpg.Connection):
        async def execute(self, query, *arguments, **options):
            seen.append([statement.split()[0] for statement in query.split(";") if statement])
            return await super().execute(query, *arguments, **options)

    client = connect(connect_args={"connection_class": Traced})
    client.query("SELECT 1")
    seen.clear()
    classes = []
    assert client.deliver(lambda session: classes.append(type(adapter_of(session).driver_connection))) == PROCESSED
    assert seen == [["BEGIN"], ["COMMIT"]]
    assert classes == [Traced]


@pytest.mark.parametrize(
    ("options", "setting", "value"),
    [
        ({"isolation_level": "SERIALIZABLE"}, "isolation", "serializable"),
        ({"isolation_level": "REPEATABLE READ"}, "isolation", "repeatable read"),
        ({"isolation_level": "SERIALIZABLE", "postgresql_deferrable": True}, "deferrable", "on"),
    ],
)
def test_begin_has_the_options(connect, options, setting, value):
    seen = []
    client = connect(execution_options=options)
    assert client.deliver(lambda session: seen.append(session.scalar(text(f"SHOW transaction_{setting}")))) == PROCESSED
    assert seen == [value]


def test_read_only_engine_cannot_claim(connect):
    result = connect(execution_options={"postgresql_readonly": True}).deliver()
    assert (result.error.orig.sqlstate, result.markers) == ("25006", 0)


@pytest.mark.parametrize(
    "statements",
    [
        ["COMMIT"],
        ["COMMIT", "BEGIN"],
        ["COMMIT AND CHAIN"],
        ["ROLLBACK"],
        ["ROLLBACK", "BEGIN"],
        ["ROLLBACK AND CHAIN"],
        ["ROLLBACK; BEGIN; SELECT txid_current()"],
        ["SELECT 1 / 0"],
        ["SAVEPOINT own; SELECT 1 / 0"],
    ],
    ids=", ".join,
)
def test_raw_statements_that_end_the_transaction_store_nothing(client, statements):
    assert client.deliver(lambda session: send_raw(session, *statements)) == rolled_back()
    assert client.deliver() == PROCESSED


def test_a_raw_savepoint_may_undo_an_error(client):
    statements = ("SAVEPOINT own", "SELECT 1 / 0", "ROLLBACK TO own")
    assert client.deliver(lambda session: send_raw(session, *statements)) == PROCESSED


def test_a_rollback_to_a_savepoint_before_the_claim_is_rejected(client):
    event.listen(client.engine.sync_engine, "begin", lambda connection: connection.exec_driver_sql("SAVEPOINT early"))
    assert client.deliver(lambda session: send_raw(session, "ROLLBACK TO early")) == rolled_back()
    client.assert_guarded()


@pytest.mark.parametrize("method", ["commit", "rollback"])
def test_a_transaction_that_sqlalchemy_would_not_commit_is_rejected(client, method):
    def restart(session):
        with suppress(Exception):
            getattr(adapter_of(session), method)()
        send_raw(session, "BEGIN")

    assert client.deliver(restart) == rolled_back()
    assert client.deliver() == PROCESSED


def test_a_disconnect_before_the_begin_is_transient(client):
    backend = client.query("SELECT pg_backend_pid()")
    with client.deliverer.counter.engine.connect() as connection:
        assert connection.scalar(text(f"SELECT pg_terminate_backend({backend}, 30000)"))
    result = client.deliver()
    assert result.error.connection_invalidated
    assert client.classify(result.error).name == "TRANSIENT"
    assert client.deliver() == PROCESSED


def test_a_disconnect_that_a_listener_swallows_is_transient(client):
    def disconnect(session):
        with suppress(Exception):
            adapter_of(session).cursor().execute(f"SELECT {TERMINATE}")

    result = client.deliver(lambda session: event.listen(session, "before_commit", disconnect))
    assert result.error.connection_invalidated
    assert client.classify(result.error).name == "TRANSIENT"
    assert client.deliver() == PROCESSED


def test_a_disconnect_during_the_commit_is_transient(client):
    result = client.deliver(evaluate_at_commit(TERMINATE))
    assert client.classify(result.error).name == "TRANSIENT"
    assert client.deliver() == PROCESSED


def test_an_error_of_the_commit_is_not_taken_for_that_of_the_close(client):
    result = client.deliver(evaluate_at_commit("1 / 0"))
    assert result.error.orig.sqlstate == "22012"
    assert client.deliver() == PROCESSED


@pytest.mark.parametrize("failing", ["handler", "listener"])
def test_the_next_transaction_is_not_held(client, failing):
    def fail(_):
        raise LookupError

    def fail_at_commit(session):
        event.listen(session.connection(), "commit", fail)

    assert client.deliver(fail if failing == "handler" else fail_at_commit) == rolled_back("LookupError")
    assert client.query("SELECT count(*) FROM pg_cursors WHERE is_holdable") == 0
    assert client.deliver() == PROCESSED


@pytest.mark.parametrize("command", ["BEGIN", "COMMIT"])
def test_cancellation_of_begin_or_commit_leaves_the_engine_usable(connect, command):
    cancellations = []

    class Canceled(asyncpg.Connection):
        async def execute(self, query, *arguments, **options):
            if cancellations and query.startswith(command):
                cancellations.clear()
                asyncio.current_task().cancel()  # It takes effect once the statement has been sent.
                query = f"SELECT pg_sleep(60); {query}"
            return await super().execute(query, *arguments, **options)

    client = connect(connect_args={"connection_class": Canceled})
    client.query("SELECT 1")
    cancellations.append(command)
    assert client.deliver() == rolled_back("CancelledError")
    client.assert_guarded()


def test_a_connection_of_asyncpgs_own_pool_is_held(connect, counter_on):
    url = counter_on("postgresql").engine.url.set(drivername="postgresql").render_as_string(hide_password=False)
    pools = []

    async def acquire():
        pools.append(await asyncpg.create_pool(url, min_size=1, max_size=1))
        return await pools[-1].acquire()

    client = connect(async_creator=acquire)
    client.assert_guarded()
    assert len(pools) == 1


def test_unrelated_deliveries_do_not_conflict_at_serializable(isolated_on):
    first = isolated_on("postgresql", generated(ASYNC))
    deliverers = [AsyncDeliverer(replace(first, message=uuid4().hex), "postgresql+asyncpg") for _ in range(3)]

    async def deliver_together():
        engine = create_async_engine(deliverers[0].url, isolation_level="SERIALIZABLE")
        all_claimed = asyncio.Barrier(len(deliverers))

        async def handle(session, message):
            await asyncio.wait_for(all_claimed.wait(), 60)
            await apply(session, message)

        results = await asyncio.gather(*(deliverer.deliver(engine, handle) for deliverer in deliverers))
        await engine.dispose()
        return results

    assert asyncio.run(deliver_together()) == [PROCESSED] * 3


@pytest.mark.parametrize("name", ["_top_xact", "_state", "FAILED"])
def test_a_missing_private_name_is_a_misconfiguration(client, name):
    """Without these names, a connection that cannot commit would look healthy."""
    internals = runtime_module(client.package, "claims.asyncpg_internals")

    def adapter(renamed=""):
        def attribute(own, value):
            return {f"{own}_renamed" if own == renamed else own: value}

        state = Enum("State", attribute("FAILED", 1))(1)
        transaction = SimpleNamespace(**attribute("_state", state))
        return SimpleNamespace(driver_connection=SimpleNamespace(**attribute("_top_xact", transaction)))

    assert internals.has_stray_transaction(adapter())
    with pytest.raises(client.package.AtomicityError, match="version of asyncpg") as raised:
        internals.has_stray_transaction(adapter(name))
    assert raised.value.misconfigured
