"""Connections to an old primary stay open after the database's address has moved. The inbox must leave them."""

import asyncio
import inspect
import threading
from importlib import import_module
from operator import methodcaller
from time import monotonic
from typing import NamedTuple
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.databases.topology.private_servers import MariaDB, PostgreSQL, Server, postgresql_server
from tests.databases.topology.waiting import TIMEOUT
from tests.databases.topology.workload import CONSUMERS, create_tables, effects
from tests.runtime.outbox.relay.table import row
from tests.support.generated import generated
from tests.support.servers import autocommit_engine

SPEC = """
inbox: orders
dialects: [postgresql, mariadb, mysql]
key: {message_id: string(100)}
consumers: [plain]
dead_letters: true
messages: {Credited: {name: string}}
outbox: {broker: own, publishes: {Credited: {to: credits}}}
"""
SYNC = SPEC + "broker: {kind: celery, client: celery}"
ASYNC = SPEC + "api: async\nbroker: {kind: webhook, client: fastapi}\nproducer: github"
STANDALONE = """
inbox: orders
runtime: none
dialects: [postgresql, mariadb, mysql]
key: {message_id: string(100)}
consumers: [plain]
"""
SYNC_DRIVERS = ["postgresql+psycopg", "postgresql+psycopg2", "postgresql+pg8000", "mysql+pymysql"]
ASYNC_DRIVERS = ["postgresql+asyncpg", "postgresql+psycopg_async", "mysql+aiomysql", "mysql+asyncmy"]
POOL_SIZE = 3


class Pair(NamedTuple):
    old: Server
    new: Server


def create_all_tables(server):
    create_tables(server)
    generated(SYNC).Marker.metadata.create_all(autocommit_engine(server.url()))


@pytest.fixture(scope="module")
def postgresql_pair():
    """Promote a standby. The old primary returns as a standby that replicates nothing."""
    with postgresql_server() as old, PostgreSQL() as new:
        create_all_tables(old)
        new.copy_from(old)
        new.start("--fsync=off")
        old.crash()
        assert new.sql(f"SELECT pg_promote(true, {TIMEOUT})") == [True]
        (old.data / "standby.signal").touch()
        old.start("--fsync=off")
        yield Pair(old, new)


@pytest.fixture(scope="module")
def mysql_pair():
    with MariaDB() as old, MariaDB() as new:
        for server in (old, new):
            server.create()
            server.start()
            create_all_tables(server)
            # read_only does not apply to root.
            server.sql("CREATE USER consumer@localhost", "GRANT ALL ON test.* TO consumer@localhost")
        old.sql("SET GLOBAL read_only = ON")
        yield Pair(old, new)


class Application:
    """An engine whose address is a link to a server's socket. Like DNS, the link affects only new connections."""

    def __init__(self, pair, drivername, address, runner):
        self.old, self.new = pair
        self._address = address
        self._runner = runner
        self.move_address(self.old)
        self.url = _socket_url(drivername, address)
        self.is_async = drivername in ASYNC_DRIVERS
        self.package = generated(ASYNC if self.is_async else SYNC)
        self.engine = (create_async_engine if self.is_async else sa.create_engine)(self.url, pool_size=POOL_SIZE)
        self.sessions = (async_sessionmaker if self.is_async else sessionmaker)(self.engine)
        self.message = str(uuid4())

    def move_address(self, server):
        link = self._address.with_suffix(".next")
        link.symlink_to(server.folder)
        link.replace(self._address)

    def fail_over(self):
        """Fill the pool with connections to the old primary, and then move the address."""
        connections = [self.wait(self.engine.connect()) for _ in range(POOL_SIZE)]
        for connection in connections:
            self.wait(connection.close())
        self.move_address(self.new)

    def wait(self, result):
        return self._runner.get_loop().run_until_complete(result) if inspect.isawaitable(result) else result

    def module(self, name):
        return import_module(f"{self.package.__name__}.{name.format(flavor='async' if self.is_async else 'sync')}")

    def apply(self, session, _message=None):
        def insert(session):
            session.execute(sa.text("INSERT INTO effects (name) VALUES (:name)"), {"name": self.message})

        return session.run_sync(insert) if self.is_async else insert(session)

    def deliver(self, consumer, handler):
        key = self.package.MessageKey(message_id=self.message)
        return self.wait(self.package.runtime.consume(self.sessions, consumer, key, {}, handler)).outcome.name

    def publish_on_new_primary(self):
        with autocommit_engine(self.new.url()).connect() as connection:
            connection.execute(self.module("outbox").OUTBOX.table.insert(), row("a1", id=self.message))

    def sender(self, sent):
        def send(message):
            sent.append(message.id)

        async def send_async(message):
            send(message)

        return send_async if self.is_async else send

    def count_effects(self):
        return effects(self.new).count(self.message)


def _socket_url(drivername, folder):
    if drivername.startswith("mysql"):
        return f"{drivername}://consumer@/test?unix_socket={folder}/socket"
    query = f"unix_sock={folder}/.s.PGSQL.5432" if drivername.endswith("pg8000") else f"host={folder}"
    return f"{drivername}://postgres@/postgres?{query}"


@pytest.fixture(params=SYNC_DRIVERS + ASYNC_DRIVERS)
def app(request):
    database, driver = request.param.split("+")
    pytest.importorskip(driver.removesuffix("_async"))
    pair = request.getfixturevalue(f"{database}_pair")
    with asyncio.Runner() as runner:
        # tmp_path can be too long for a socket.
        application = Application(pair, request.param, pair.new.folder / "address", runner)
        yield application
        application.wait(application.engine.dispose())


def on(*drivers):
    return pytest.mark.parametrize("app", drivers, indirect=True)


def raises_read_only():
    return pytest.raises(sa.exc.DBAPIError, match="read-only")


def pooled_connection(engine):
    with engine.connect() as connection:
        return connection.connection.dbapi_connection


@pytest.mark.parametrize("consumer", ["plain", ""], ids=["claim", "natural"])
def test_one_failed_delivery_replaces_the_whole_pool(app, consumer):
    with raises_read_only():
        app.deliver(consumer, app.apply)  # The address has not moved yet.
    app.fail_over()
    with raises_read_only():
        app.deliver(consumer, app.apply)
    assert app.deliver(consumer, app.apply) == "PROCESSED"
    assert app.count_effects() == 1


@on("postgresql+psycopg", "mysql+pymysql")
def test_a_standalone_package_stays_on_the_old_primary_until_the_engine_is_disposed(app, monkeypatch):
    package = generated(STANDALONE)
    monkeypatch.setattr(f"{package.__name__}.handlers.plain.handle", app.apply)
    key = package.MessageKey(message_id=app.message)
    app.fail_over()
    for _ in range(POOL_SIZE + 1):
        with raises_read_only() as raised:
            package.consume_plain(app.sessions, key, {})
        assert package.classify(raised.value) is package.Verdict.TRANSIENT
    app.engine.dispose()
    assert package.consume_plain(app.sessions, key, {}).outcome is package.Outcome.PROCESSED
    assert app.count_effects() == 1


@on("postgresql+psycopg")
@pytest.mark.parametrize("consumer", CONSUMERS)
def test_each_kind_of_consumer_follows_the_address(app, workload, consumer):
    sessions = workload.sessions(sa.make_url(app.url))
    name = f"{consumer} {app.message}"
    assert not workload.try_delivery(sessions, name)
    app.move_address(app.new)
    assert workload.deliver(sessions, name) == "PROCESSED"
    assert (effects(app.new) + workload.calls).count(name) == 1


@on("postgresql+psycopg")
def test_a_connection_in_use_is_replaced_only_after_its_return(app):
    with app.engine.connect() as in_use:
        with raises_read_only():
            app.deliver("plain", app.apply)
        assert in_use.scalar(sa.func.pg_is_in_recovery())
        assert app.engine.pool.checkedout() == 1  # It still counts towards the pool's limit.
    app.move_address(app.new)
    assert [app.deliver("plain", app.apply) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]


@on("postgresql+psycopg")
def test_the_pool_is_replaced_without_sqlalchemys_private_method(app, monkeypatch):
    monkeypatch.delattr(sa.Pool, "_invalidate")
    app.fail_over()
    old_pool = app.engine.pool
    with raises_read_only():
        app.deliver("plain", app.apply)
    assert app.deliver("plain", app.apply) == "PROCESSED"
    old_pool.dispose()


def test_a_transaction_without_a_handler_follows_the_address(app):
    """Dead letters and attempts are stored through this function."""
    in_transaction = app.module("_core.consume.own_work_{flavor}").in_transaction
    write = methodcaller("exec_driver_sql", f"INSERT INTO effects (name) VALUES ('{app.message}')")
    app.fail_over()
    with raises_read_only():
        app.wait(in_transaction(app.package.runtime.INBOX, app.sessions, write))
    app.wait(in_transaction(app.package.runtime.INBOX, app.sessions, write))
    assert app.count_effects() == 1


@on("postgresql+asyncpg", "mysql+asyncmy")
def test_the_first_webhook_after_the_move_succeeds(app, monkeypatch):
    api = pytest.importorskip("fastapi").FastAPI()
    httpx = pytest.importorskip("httpx")

    async def handle(session, message):
        await app.apply(session)

    async def post():
        headers = {"X-GitHub-Delivery": app.message, "X-GitHub-Event": "push"}
        async with httpx.AsyncClient(transport=httpx.ASGITransport(api), base_url="http://localhost") as client:
            return (await client.post("/plain", json={}, headers=headers)).status_code

    monkeypatch.setattr(app.module("handlers.plain"), "handle", handle)
    api.include_router(app.module("transport").webhooks(app.sessions, verify=lambda *_: True))
    assert app.wait(post()) == 503
    app.fail_over()
    assert app.wait(post()) == 204
    assert app.count_effects() == 1


@on("postgresql+psycopg", "mysql+pymysql")
def test_a_celery_task_succeeds_on_its_first_retry(app, monkeypatch):
    celery = pytest.importorskip("celery").Celery(broker="memory://", set_as_current=False)
    monkeypatch.setattr(app.module("handlers.plain"), "handle", app.apply)
    app.module("transport").add_tasks(celery, app.sessions)
    task = celery.tasks["orders.plain"]
    retries = []
    monkeypatch.setattr(task, "retry", lambda **options: retries.append(options))
    app.fail_over()
    for applied in (0, 1):
        task.apply(task_id=app.message, throw=True)
        assert (len(retries), app.count_effects()) == (1, applied)


@on("postgresql+psycopg")
def test_the_applications_own_read_only_errors_discard_nothing(app):
    app.move_address(app.new)
    replica = sa.create_engine(app.old.url())
    before = [pooled_connection(engine) for engine in (app.engine, replica)]

    def write_to_replica(_session, _message):
        with replica.connect() as connection:
            app.apply(connection)

    def write_read_only(session, _message=None):
        session.execute(sa.text("SET TRANSACTION READ ONLY"))
        app.apply(session)

    def recover(session, _message):
        with raises_read_only(), session.begin_nested():
            write_read_only(session)

    for consumer, handler in (("plain", write_to_replica), ("", write_to_replica), ("plain", write_read_only)):
        with raises_read_only():
            app.deliver(consumer, handler)
    with raises_read_only(), app.sessions() as session:
        write_read_only(session)
    assert [app.deliver(consumer, recover) for consumer in ("plain", "")] == ["PROCESSED"] * 2
    assert [pooled_connection(engine) for engine in (app.engine, replica)] == before
    replica.dispose()


def test_relay_once_does_not_trust_the_old_primarys_empty_table(app):
    relay_once = app.module("outbox").relay_once
    sent = []
    app.fail_over()
    app.publish_on_new_primary()
    with raises_read_only():
        app.wait(relay_once(app.sessions, app.sender(sent)))
    app.wait(relay_once(app.sessions, app.sender(sent)))
    assert sent == [app.message]


class RunningRelay:
    def __init__(self, app):
        self._app = app
        self._stop = asyncio.Event() if app.is_async else threading.Event()
        self.sent = []
        outbox = app.module("outbox").OUTBOX
        self.health = app.module("_core.worker.health").Health("relay", TIMEOUT, outbox.inbox.log)
        publisher = app.module("_core.outbox.own_{flavor}").FunctionPublisher(app.sender(self.sent))
        self._relay = app.module("_core.outbox.relay_{flavor}").Relay(outbox, publisher, stop=self._stop)

    async def __aenter__(self):
        run = self._relay.run
        arguments = (self._app.engine, self.health)
        self._task = asyncio.create_task(run(*arguments) if self._app.is_async else asyncio.to_thread(run, *arguments))
        return self

    async def __aexit__(self, *_):
        self._stop.set()
        await self._task


async def until(condition):
    deadline = monotonic() + TIMEOUT
    while not condition():
        assert monotonic() < deadline, "timed out"
        await asyncio.sleep(0.01)


@pytest.fixture
def relay(app, monkeypatch):
    for name in ("_WRITABLE_CHECK_SECONDS", "_MIN_RECONNECT_SECONDS"):
        monkeypatch.setattr(app.module("_core.outbox.relay_{flavor}"), name, 0.05)
    return RunningRelay(app)


def test_the_relay_is_not_ready_until_the_address_moves(app, relay, caplog):
    async def scenario():
        async with relay:
            await until(lambda: "read-only" in caplog.text)
            assert (relay.health.is_alive, relay.health.check()) == (True, False)
            app.publish_on_new_primary()
            app.move_address(app.new)
            await until(lambda: relay.sent and relay.health.check())

    app.wait(scenario())
    assert relay.sent == [app.message]


@on("mysql+pymysql", "mysql+asyncmy")
def test_an_idle_relay_notices_that_its_server_has_become_read_only(app, relay):
    async def scenario():
        app.old.sql("SET GLOBAL read_only = OFF")
        async with relay:
            await until(relay.health.check)
            app.move_address(app.new)
            app.old.sql("SET GLOBAL read_only = ON")
            app.publish_on_new_primary()
            await until(lambda: relay.sent)

    app.wait(scenario())
    assert relay.sent == [app.message]
