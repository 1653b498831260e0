"""On psycopg, the hold's cursor stops or reveals each raw end of a transaction, and rejects no valid handler.

That must also be true behind a pooler, and on Citus.
"""

import asyncio
from contextlib import ExitStack, closing, contextmanager, suppress

import psycopg
import pytest
from sqlalchemy import create_engine, event, text
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.databases.scaling import citus
from tests.databases.topology.private_servers import PgBouncer, postgresql_server
from tests.databases.topology.waiting import wait_until
from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.guards.async_delivery import AsyncDeliverer
from tests.runtime.guards.delivery import PROCESSED, Counter, apply, rolled_back
from tests.runtime.guards.raw_driver import execute_raw
from tests.support import shop
from tests.support.generated import ASYNC, SYNC, generated

READ_ONLY = "default_transaction_read_only"
RAW_ENDINGS = [
    ["ROLLBACK"],
    ["ROLLBACK AND CHAIN"],
    ["ROLLBACK; BEGIN"],
    ["ROLLBACK", "SELECT 1"],
    ["SELECT 1/0"],
    ["SAVEPOINT mine", "SELECT 1/0"],
    ["COMMIT"],
    ["COMMIT AND CHAIN"],
    ["RESET ALL", "COMMIT AND CHAIN"],
]
VALID_STATEMENTS = [
    ["RESET ALL"],
    ["DO 'BEGIN RESET ALL; END'"],
    [f"SET LOCAL {READ_ONLY} = on"],
    ["SAVEPOINT mine", "RELEASE mine"],
    ["SAVEPOINT mine", "ROLLBACK TO mine"],
]


class Client:
    """Delivers new messages to a sync handler, through an async package if it has a runner."""

    def __init__(self, url, runner, *, custom_cursor=False, runtime="copy", **execution_options):
        self._runner = runner
        self.package = generated((ASYNC if runner else SYNC) + ("runtime: none\n" if runtime == "none" else ""))
        arguments = {"prepare_threshold": None}
        self._observer = create_engine(url, connect_args=arguments)
        if custom_cursor:
            base = psycopg.AsyncCursor if runner else psycopg.Cursor
            arguments = arguments | {"cursor_factory": type("Cursor", (base,), {})}
        create = create_async_engine if runner else create_engine
        self._engine = create(url, connect_args=arguments, execution_options=execution_options)
        self.sync_engine = self._engine.sync_engine if runner else self._engine

    def deliver(self, handler=apply):
        counter = Counter(self.package, self._observer)
        if not self._runner:
            return counter.deliver(handler, sessions=sessionmaker(self._engine))

        async def handle(session, message):
            await session.run_sync(handler, message)

        return self._runner.run(AsyncDeliverer(counter, "postgresql+psycopg").deliver(self._engine, handle))

    def close(self):
        self._observer.dispose()
        if self._runner:
            self._runner.run(self._engine.dispose())
        else:
            self._engine.dispose()


def create_tables(url):
    engine = create_engine(url)
    with engine.begin() as connection:
        shop.create_tables(connection, generated())
    engine.dispose()


@pytest.fixture(scope="module")
def server():
    with postgresql_server() as server:
        create_tables(server.url())
        yield server


@pytest.fixture
def pooler(server):
    with PgBouncer(server) as pooler:
        pooler.start()
        pooled_cursors(pooler)  # opens the connections that PgBouncer rotates
        yield pooler


@pytest.fixture(scope="module")
def citus_url():
    with skip_without_server(), citus.citus_database() as url:
        create_tables(url)
        citus.sql(url, "SELECT citus_add_local_table_to_metadata('inbox')")
        citus.sql(url, "SELECT create_distributed_table('credits', 'id', shard_count => 2)")
        yield url


@pytest.fixture(params=["server", "pooler"])
def url(request):
    return request.getfixturevalue(request.param).url()


@pytest.fixture(params=["sync", "async"])
def connect(request):
    with ExitStack() as stack:
        runner = stack.enter_context(asyncio.Runner()) if request.param == "async" else None
        yield lambda url, **options: stack.enter_context(closing(Client(url, runner, **options)))


def pooled_cursors(pooler):
    """Return the cursors that are open on any of the three server connections."""
    with ExitStack() as stack:
        clients = [stack.enter_context(psycopg.connect(host=str(pooler.folder), user="postgres")) for _ in range(3)]
        return [row for client in clients for row in client.execute("SELECT name FROM pg_cursors WHERE is_holdable")]


@contextmanager
def read_only_by_default(server, scope):
    def alter(change, expected):
        server.sql(f"SET {READ_ONLY} = off", f"ALTER {scope} {change}", "SELECT pg_reload_conf()")
        wait_until(lambda: server.sql(f"SHOW {READ_ONLY}") == [expected])

    alter(f"SET {READ_ONLY} = on", "on")
    try:
        yield
    finally:
        alter(f"RESET {READ_ONLY}", "off")


def ending_with(*statements):
    """Return a handler that applies the effect, and then executes the statements on a raw cursor."""

    def handle(session, message):
        apply(session, message)
        for sql in statements:
            with suppress(psycopg.errors.DivisionByZero):
                execute_raw(session, sql)

    return handle


def starting_with(*statements):
    """Return a handler that executes the statements through SQLAlchemy, and then applies the effect."""

    def handle(session, message):
        for sql in statements:
            session.execute(text(sql))
        apply(session, message)

    return handle


def assert_endings_are_detected(client):
    for statements in RAW_ENDINGS:
        assert client.deliver(ending_with(*statements)) == rolled_back(), statements
        assert client.deliver() == PROCESSED, statements


@pytest.mark.parametrize("custom_cursor", [False, True])
def test_raw_endings_are_detected(url, connect, custom_cursor):
    assert_endings_are_detected(connect(url, custom_cursor=custom_cursor))


@pytest.mark.parametrize("custom_cursor", [False, True])
@pytest.mark.parametrize("propagation", ["none", "local"])
def test_raw_endings_are_detected_on_citus(citus_url, connect, propagation, custom_cursor):
    url = citus_url.update_query_dict({"options": f"-c citus.propagate_set_commands={propagation}"})
    client = connect(url, custom_cursor=custom_cursor)
    assert_endings_are_detected(client)


def test_handler_may_change_settings_and_use_savepoints(url, connect):
    client = connect(url)
    for statements in VALID_STATEMENTS:
        assert client.deliver(ending_with(*statements)) == PROCESSED, statements


def test_no_cursor_stays_on_a_pooled_connection(pooler, connect):
    client = connect(pooler.url())
    assert client.deliver() == PROCESSED
    assert client.deliver(starting_with("SELECT 1/0")) == rolled_back("DataError")
    assert client.deliver(ending_with("COMMIT")) == rolled_back()
    assert pooled_cursors(pooler) == []


@pytest.mark.parametrize("scope", ["ROLE postgres", "DATABASE postgres"])
def test_read_only_default_is_respected(server, connect, scope):
    with read_only_by_default(server, scope):
        assert connect(server.url()).deliver() == rolled_back("InternalError")
        assert_endings_are_detected(connect(server.url(), postgresql_readonly=False))


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_rollback_to_a_savepoint_before_the_claim_is_detected(server, connect, runtime):
    client = connect(server.url(), runtime=runtime)

    @event.listens_for(client.sync_engine, "begin")
    def set_savepoint(connection):
        connection.connection.cursor().execute("SAVEPOINT early")

    assert client.deliver(starting_with("ROLLBACK TO early")) == rolled_back()
    assert client.deliver() == PROCESSED


@pytest.mark.parametrize("next_step", ["statement", "commit"])
def test_lost_connection_is_transient(server, connect, next_step):
    """At the commit, the statement that closes the cursor is the first to fail."""

    def handle(session, message):
        pid = session.scalar(text("SELECT pg_backend_pid()"))
        server.sql(f"SELECT pg_terminate_backend({pid})")
        wait_until(lambda: pid not in server.sql("SELECT pid FROM pg_stat_activity"))
        if next_step == "statement":
            apply(session, message)

    client = connect(server.url())
    result = client.deliver(handle)
    assert (result.credits, result.markers) == (0, 0)
    assert client.package.classify(result.error).name == "TRANSIENT"
    assert client.deliver() == PROCESSED
