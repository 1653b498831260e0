"""On psycopg, a local value of a setting marks the delivery's transaction (docs/reference/guards.md).

It must reveal each raw end of the transaction and reject no valid handler, whatever is between client and server.
"""

import asyncio
from contextlib import ExitStack, closing, contextmanager, suppress

import psycopg
import pytest
from sqlalchemy import create_engine, event, text
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.brokers.transport.fault_proxy import FaultProxy
from tests.databases.scaling import citus
from tests.databases.topology.private_servers import PgBouncer, postgresql_server
from tests.databases.topology.waiting import wait_until
from tests.runtime.external.conftest import skip_without_server
from tests.runtime.guards.async_delivery import AsyncDeliverer
from tests.runtime.guards.delivery import PROCESSED, Counter, DeliveryResult, apply, rolled_back
from tests.runtime.guards.raw_driver import execute_raw
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import ASYNC, SYNC, generated

FLAG = "default_transaction_read_only"
COMMITTED_EARLY = DeliveryResult("AtomicityError", 1, 1)
RAW_ENDINGS = [
    (["ROLLBACK"], rolled_back()),
    (["ROLLBACK AND CHAIN"], rolled_back()),
    (["ROLLBACK; BEGIN"], rolled_back()),
    (["ROLLBACK", "SELECT 1"], rolled_back()),
    (["SELECT 1/0"], rolled_back()),
    (["SAVEPOINT mine", "SELECT 1/0"], rolled_back()),
    (["COMMIT"], COMMITTED_EARLY),
    (["COMMIT AND CHAIN"], COMMITTED_EARLY),
    ([f"SET LOCAL {FLAG} = off", "COMMIT AND CHAIN"], COMMITTED_EARLY),
    ([f"SET {FLAG} = on", "ROLLBACK AND CHAIN"], rolled_back()),
]
VALID_CHANGES = [
    [f"SET LOCAL {FLAG} = on"],
    [f"SET LOCAL {FLAG} = off"],
    [f"SET {FLAG} = off"],
    [f"RESET {FLAG}"],
    [f"SELECT set_config('{FLAG}', 'off', true)"],
    ["SET SESSION CHARACTERISTICS AS TRANSACTION READ WRITE"],
    ["SAVEPOINT mine", f"RESET {FLAG}", "RELEASE mine"],
    ["SAVEPOINT mine", f"RESET {FLAG}", "ROLLBACK TO mine"],
    [f"DO 'BEGIN RESET {FLAG}; END'"],
    [f"CREATE OR REPLACE FUNCTION one() RETURNS int LANGUAGE sql SET {FLAG} = off AS 'SELECT 1'", "SELECT one()"],
]
# The start of each ParameterStatus message that the client does not get. PostgreSQL 13 never reports the flag.
HIDDEN_REPORTS = {"never reported": f"{FLAG}\0", "reported at startup": f"{FLAG}\0on\0"}


class HidingProxy(FaultProxy):
    """Hides reports from the client, by changing the parameter's name."""

    def __init__(self, url, report):
        self._report = report.encode()
        super().__init__(url.host, url.port)
        self.url = url.set(host="127.0.0.1", port=self.port, query={"sslmode": "disable"})

    def rewrite(self, data, to_client):
        return data.replace(self._report, b"_" + self._report[1:]) if to_client else data


class Client:
    """Delivers new messages to a sync handler, through the async runtime if it has a runner."""

    def __init__(self, url, runner, *, custom_cursor=False, **execution_options):
        self._runner = runner
        self.package = generated(ASYNC if runner else SYNC)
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

    def show_in_handler(self, setting):
        values = []

        def handle(session, message):
            values.append(session.scalar(text(f"SHOW {setting}")))
            apply(session, message)

        assert self.deliver(handle) == PROCESSED
        return values[0]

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
        pooled_flags(pooler)  # opens the connections that PgBouncer rotates
        yield pooler


@pytest.fixture(scope="module")
def tcp_url(tmp_path_factory):
    with skip_without_server(), database("postgresql", generated(), tmp_path_factory.getbasetemp()) as engine:
        yield engine.url


@pytest.fixture(scope="module")
def citus_url():
    with skip_without_server(), citus.citus_database() as url:
        create_tables(url)
        citus.sql(url, "SELECT citus_add_local_table_to_metadata('inbox')")
        citus.sql(url, "SELECT create_distributed_table('credits', 'id', shard_count => 2)")
        yield url


@pytest.fixture(params=["server", "pooler", *HIDDEN_REPORTS])
def url(request):
    if report := HIDDEN_REPORTS.get(request.param):
        with closing(HidingProxy(request.getfixturevalue("tcp_url"), report)) as proxy:
            yield proxy.url
    else:
        yield request.getfixturevalue(request.param).url()


@pytest.fixture(params=["sync", "async"])
def connect(request):
    with ExitStack() as stack:
        runner = stack.enter_context(asyncio.Runner()) if request.param == "async" else None
        yield lambda url, **options: stack.enter_context(closing(Client(url, runner, **options)))


def pooled_flags(pooler):
    """Return the flag's values on all three server connections."""
    with ExitStack() as stack:
        clients = [stack.enter_context(psycopg.connect(host=str(pooler.folder), user="postgres")) for _ in range(3)]
        return {client.execute(f"SHOW {FLAG}").fetchone()[0] for client in clients}


@contextmanager
def read_only_by_default(server, scope):
    def alter(change, expected):
        server.sql(f"SET {FLAG} = off", f"ALTER {scope} {change}", "SELECT pg_reload_conf()")
        wait_until(lambda: server.sql(f"SHOW {FLAG}") == [expected])

    alter(f"SET {FLAG} = on", "on")
    try:
        yield
    finally:
        alter(f"RESET {FLAG}", "off")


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
    for statements, result in RAW_ENDINGS:
        assert client.deliver(ending_with(*statements)) == result, statements
        assert client.deliver() == PROCESSED, statements


@pytest.mark.parametrize("custom_cursor", [False, True])
def test_raw_endings_are_detected(url, connect, custom_cursor):
    assert_endings_are_detected(connect(url, custom_cursor=custom_cursor))


@pytest.mark.parametrize("custom_cursor", [False, True])
@pytest.mark.parametrize("propagation", ["none", "local"])
def test_raw_endings_are_detected_on_citus(citus_url, connect, propagation, custom_cursor):
    url = citus_url.update_query_dict({"options": f"-c citus.propagate_set_commands={propagation}"})
    client = connect(url, custom_cursor=custom_cursor)
    assert client.show_in_handler(FLAG) == "on"
    assert client.deliver(starting_with(f"RESET {FLAG}")) == PROCESSED
    assert_endings_are_detected(client)


def test_handler_may_change_the_setting(url, connect):
    client = connect(url)
    for statements in VALID_CHANGES:
        assert client.deliver(starting_with(*statements)) == PROCESSED, statements
        assert client.deliver(ending_with(*statements)) == PROCESSED, statements


def test_only_the_handler_sees_the_flag(pooler, connect):
    client = connect(pooler.url())
    assert client.show_in_handler(FLAG) == "on"
    assert client.show_in_handler("transaction_read_only") == "off"
    assert client.deliver(starting_with("SELECT 1/0")) == rolled_back("DataError")
    assert pooled_flags(pooler) == {"off"}


def test_hidden_reset_all_counts_as_an_ending(url, connect):
    client = connect(url)
    assert client.deliver(ending_with("RESET ALL")) == rolled_back()
    assert client.deliver(starting_with("DO 'BEGIN RESET ALL; END'")) == rolled_back()
    assert client.deliver(ending_with("SAVEPOINT mine", "RESET ALL", "ROLLBACK TO mine")) == PROCESSED


def test_reset_hides_an_ending_only_if_it_turns_the_setting_on(server, connect):
    reset_and_commit = ending_with(f"RESET {FLAG}", "COMMIT AND CHAIN")
    assert connect(server.url()).deliver(reset_and_commit) == COMMITTED_EARLY

    with read_only_by_default(server, "ROLE postgres"):
        client = connect(server.url(), postgresql_readonly=False)
        assert client.deliver(reset_and_commit) == COMMITTED_EARLY
        # PgBouncer 1.26 does this too, if it has cached an earlier default.
        assert client.deliver(starting_with(f"SET {FLAG} = off")) == PROCESSED
        assert client.deliver(reset_and_commit) == PROCESSED  # a documented limit


def test_option_avoids_the_documented_limits(server, connect):
    hide_ending = ending_with("ROLLBACK AND CHAIN", f"SET LOCAL {FLAG} = on")
    assert connect(server.url()).deliver(hide_ending) == DeliveryResult("PROCESSED", 0, 0)

    client = connect(server.url(), inbox_shortcuts=False)
    assert client.deliver(hide_ending) == rolled_back()
    assert client.show_in_handler(FLAG) == "off"
    assert client.deliver(ending_with("RESET ALL")) == PROCESSED
    assert_endings_are_detected(client)


@pytest.mark.reduced_matrix
@pytest.mark.parametrize("scope", ["ROLE postgres", "DATABASE postgres"])
def test_read_only_default_is_respected(server, connect, scope):
    with read_only_by_default(server, scope):
        assert connect(server.url()).deliver() == rolled_back("InternalError")
        assert_endings_are_detected(connect(server.url(), postgresql_readonly=False))


def test_reloaded_default_is_not_mistaken_for_the_flag(server, connect):
    """An idle connection learns of the new default in the reply to its next claim."""
    client = connect(server.url())
    with read_only_by_default(server, "SYSTEM"):
        assert client.deliver() == rolled_back("InternalError")
    assert client.deliver(ending_with("ROLLBACK; BEGIN")) == rolled_back()
    assert client.deliver() == PROCESSED


def test_pooler_may_announce_an_outdated_default(server, pooler, connect):
    with read_only_by_default(server, "SYSTEM"):
        wait_until(lambda: pooled_flags(pooler) == {"on"})  # other clients get the reports
        assert_endings_are_detected(connect(pooler.url(), postgresql_readonly=False))


def test_rollback_to_a_savepoint_before_the_claim_is_detected(server, connect):
    client = connect(server.url())

    @event.listens_for(client.sync_engine, "begin")
    def set_savepoint(connection):
        connection.connection.cursor().execute("SAVEPOINT early")

    assert client.deliver(starting_with("ROLLBACK TO early")) == rolled_back()
    assert client.deliver() == PROCESSED


@pytest.mark.parametrize("next_step", ["statement", "commit"])
def test_connection_lost_after_a_change_of_the_setting_is_transient(server, connect, next_step):
    """The guard's own query is the first to find the connection closed."""

    def handle(session, message):
        pid = session.scalar(text(f"SELECT pg_backend_pid(), set_config('{FLAG}', 'off', true)"))
        server.sql(f"SELECT pg_terminate_backend({pid})")
        wait_until(lambda: pid not in server.sql("SELECT pid FROM pg_stat_activity"))
        if next_step == "statement":
            apply(session, message)

    client = connect(server.url())
    result = client.deliver(handle)
    assert (result.credits, result.markers) == (0, 0)
    assert client.package.classify(result.error).name == "TRANSIENT"
    assert client.deliver() == PROCESSED
