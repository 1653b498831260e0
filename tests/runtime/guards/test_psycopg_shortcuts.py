"""On psycopg, BEGIN and the claim share a round trip, unless a library or a connection is not a tested one."""

import asyncio
import logging
import re
import tomllib
from contextlib import contextmanager
from dataclasses import replace
from functools import wraps
from uuid import uuid4

import psycopg
import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.benchmarks.round_trips import counting
from tests.runtime.guards import async_delivery
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, apply, rolled_back
from tests.support.generated import ASYNC, ROOT, SYNC, generated
from tests.support.library import runtime_module
from tests.support.sequences import cache_sequences

# psycopg prepares a statement at its sixth execution.
PAST_PREPARING = 8
READ_ONLY = {"options": "-c default_transaction_read_only=on"}


class Client:
    """Delivers messages through one connection, and counts the round trips of the last delivery."""

    def __init__(self, counter, proxy, runner, options):
        self.counter = counter
        self._proxy = proxy
        self._runner = runner
        url = proxy.url.set(drivername="postgresql+psycopg")
        self._async_engine = runner and create_async_engine(url, **options)
        self.engine = self._async_engine.sync_engine if runner else sa.create_engine(url, **options)
        self.trips = 0
        self.query("SELECT 1")

    def deliver(self, *, new=True):
        if new:
            self.counter = replace(self.counter, message=uuid4().hex)
        before = self._proxy.trips
        if self._runner:
            deliverer = async_delivery.AsyncDeliverer(self.counter, "postgresql+psycopg")
            result = self._runner.run(deliverer.deliver(self._async_engine))
        else:
            result = self.counter.deliver(sessions=sessionmaker(self.engine))
        self.trips = self._proxy.trips - before
        return result

    def on_connection(self, work):
        if not self._runner:
            with self.engine.begin() as connection:
                return work(connection)

        async def run():
            async with self._async_engine.begin() as connection:
                return await connection.run_sync(work)

        return self._runner.run(run())

    def query(self, sql):
        return self.on_connection(lambda connection: connection.exec_driver_sql(sql).scalar())

    def close(self):
        if self._runner:
            self._runner.run(self._async_engine.dispose())
        else:
            self.engine.dispose()


@pytest.fixture(params=["sync", "async"])
def connect(request, counter_on):
    is_async = request.param == "async"
    counter = counter_on("postgresql", generated(ASYNC if is_async else SYNC))
    cache_sequences(counter.engine)
    clients = []
    with counting(counter.engine.url) as proxy, asyncio.Runner() as runner:

        def new_client(**options):
            clients.append(Client(counter, proxy, runner if is_async else None, options))
            return clients[-1]

        yield new_client
        for client in clients:
            client.close()


@pytest.fixture(params=["direct", "observed"])
def connect_either_way(request, connect):
    """Like `connect`. With a listener, SQLAlchemy executes the claim."""

    def new_client(**options):
        client = connect(**options)
        if request.param == "observed":
            sa.event.listen(client.engine, "before_execute", lambda *_: None)
        return client

    return new_client


def is_claim(sql):
    return "ON CONFLICT" in str(sql)


def test_first_and_later_messages_take_three_round_trips(connect_either_way):
    client = connect_either_way()
    trips = []
    for _ in range(PAST_PREPARING):
        assert client.deliver() == PROCESSED
        trips.append(client.trips)
    # Preparing the claim and the handler's statement takes three more, once.
    assert trips == [3, 3, 3, 3, 3, 6, 3, 3]
    assert client.query("SELECT count(*) FROM pg_prepared_statements WHERE statement LIKE 'INSERT%%'") == 2


def test_duplicate_drops_the_prepared_statements_as_on_the_ordinary_path(connect_either_way):
    """A statement that outlived the rollback could keep a parameter type that a migration has changed."""
    client = connect_either_way()
    for _ in range(PAST_PREPARING):
        client.deliver()
    assert (client.deliver(new=False), client.trips) == (DUPLICATE, 4)
    assert client.query("SELECT count(*) FROM pg_prepared_statements") == 0
    assert (client.deliver(), client.trips) == (PROCESSED, 3)


def test_nothing_is_prepared_behind_a_pooler(connect_either_way):
    client = connect_either_way(connect_args={"prepare_threshold": None})
    for _ in range(PAST_PREPARING):
        assert (client.deliver(), client.trips) == (PROCESSED, 3)
    assert client.query("SELECT count(*) FROM pg_prepared_statements") == 0


def test_key_is_a_bound_parameter(connect_either_way):
    client = connect_either_way()
    client.counter = replace(client.counter, message=f"'); COMMIT; -- %s %(consumer)s $1 \\ é {uuid4().hex}")
    assert client.deliver(new=False) == PROCESSED
    assert client.deliver(new=False) == DUPLICATE


def test_key_survives_a_change_of_the_client_encoding(connect_either_way):
    client = connect_either_way()
    client.counter = replace(client.counter, message=f"é{uuid4().hex}")
    assert client.deliver(new=False) == PROCESSED
    client.on_connection(lambda connection: connection.exec_driver_sql("SET client_encoding = LATIN1"))
    assert client.deliver(new=False) == DUPLICATE


def test_begin_has_the_isolation_level(counter_on):
    counter = counter_on("postgresql")
    levels = []

    def handler(session, message):
        levels.append(session.scalar(sa.text("SHOW transaction_isolation")))
        apply(session, message)

    for level in ("SERIALIZABLE", "REPEATABLE READ"):
        engine = sa.create_engine(counter.engine.url.set(drivername="postgresql+psycopg"), isolation_level=level)
        assert replace(counter, message=uuid4().hex).deliver(handler, sessions=sessionmaker(engine)) == PROCESSED
        engine.dispose()
    assert levels == ["serializable", "repeatable read"]


def test_claim_is_skipped_if_begin_fails(connect_either_way):
    client = connect_either_way()

    def spoil_begin(connection):
        connection.connection.driver_connection._begin_statement = b"BEGIN NONSENSE"

    client.on_connection(spoil_begin)
    result = client.deliver()
    assert result == rolled_back("ProgrammingError")
    assert "NONSENSE" in str(result.error.orig)


def test_error_is_wrapped(connect_either_way):
    client = connect_either_way(connect_args=READ_ONLY, hide_parameters=True)
    backend = client.query("SELECT pg_backend_pid()")
    result = client.deliver()
    assert result == rolled_back("InternalError")
    assert isinstance(result.error.orig, psycopg.errors.ReadOnlySqlTransaction)
    assert is_claim(result.error.statement)
    assert client.counter.message not in str(result.error)
    assert client.query("SELECT pg_backend_pid()") == backend


def test_error_listener_gets_the_execution_context(connect):
    client = connect(connect_args=READ_ONLY)
    seen = []
    sa.event.listen(client.engine, "handle_error", lambda context: seen.append(context.execution_context.isinsert))
    assert client.deliver() == rolled_back("InternalError")
    assert seen == [True]


def terminate(client, backend):
    with client.counter.engine.connect() as connection:
        assert connection.scalar(sa.func.pg_terminate_backend(backend, 30_000))


def test_terminated_backend_is_transient(connect_either_way):
    client = connect_either_way()
    terminate(client, client.query("SELECT pg_backend_pid()"))
    result = client.deliver()
    assert result == rolled_back("OperationalError")
    assert result.error.connection_invalidated
    assert client.counter.package.classify(result.error).name == "TRANSIENT"
    assert client.deliver(new=False) == PROCESSED


def test_duplicate_survives_a_failed_rollback(connect):
    client = connect()
    backend = client.query("SELECT pg_backend_pid()")
    assert client.deliver() == PROCESSED

    @sa.event.listens_for(client.engine, "after_execute")
    def after_lookup(_connection, statement, *_):
        if isinstance(statement, sa.Select):
            terminate(client, backend)

    assert client.deliver(new=False) == DUPLICATE
    assert client.deliver() == PROCESSED


def test_rollback_listener_runs_in_the_transaction(connect):
    client = connect()
    assert client.deliver() == PROCESSED
    statuses = []

    @sa.event.listens_for(client.engine, "rollback")
    def record(connection):
        statuses.append(connection.connection.driver_connection.info.transaction_status.name)

    assert client.deliver(new=False) == DUPLICATE
    assert statuses == ["INTRANS"]


def test_canceled_claim_leaves_the_engine_usable(counter_on):
    counter = counter_on("postgresql", generated(ASYNC))
    deliverer = async_delivery.AsyncDeliverer(counter, "postgresql+psycopg")
    is_blocked = sa.text("SELECT count(*) FROM pg_locks WHERE pg_backend_pid() = ANY(pg_blocking_pids(pid))")

    async def cancel_the_second_delivery():
        engine = create_async_engine(deliverer.url)
        results = []

        async def first_handler(session, message):
            second = asyncio.create_task(deliverer.deliver(engine))
            while not await session.scalar(is_blocked):
                assert not second.done()
            second.cancel()
            results.append(await second)
            await async_delivery.apply(session, message)

        runtime = counter.package.runtime
        await runtime.consume(async_sessionmaker(engine), "credit", counter.key, counter.message, first_handler)
        results.extend([await deliverer.deliver(engine), await deliverer.deliver(engine)])
        await engine.dispose()
        return results

    assert asyncio.run(cancel_the_second_delivery()) == [rolled_back("CancelledError"), DUPLICATE, DUPLICATE]


@pytest.mark.parametrize(
    "event", ["before_execute", "after_execute", "before_cursor_execute", "after_cursor_execute", "do_execute"]
)
def test_listener_sees_the_claim(connect, event):
    client = connect()
    seen = []
    sa.event.listen(client.engine, event, lambda *arguments: seen.append(arguments))
    assert (client.deliver(), client.trips) == (PROCESSED, 3)
    assert len(seen) == 2  # the claim and the effect
    assert any(isinstance(argument, dict) and "consumer" in argument for argument in seen[0])


def test_tracer_sees_the_row_count_and_can_add_a_comment(connect):
    client = connect()
    seen = []

    @sa.event.listens_for(client.engine, "before_cursor_execute", retval=True)
    def add_comment(_connection, _cursor, sql, parameters, *_):
        return f"{sql} /* trace */", parameters

    @sa.event.listens_for(client.engine, "after_cursor_execute")
    def record(_connection, cursor, sql, *_):
        if is_claim(sql):
            seen.append((cursor.rowcount, sql.endswith("/* trace */")))

    assert (client.deliver(), client.trips) == (PROCESSED, 3)
    assert (client.deliver(new=False), client.trips) == (DUPLICATE, 3)
    assert seen == [(1, True), (0, True)]


@pytest.mark.parametrize(
    ("owner", "name"), [(sa.Connection, "execute"), (sa.engine.default.DefaultDialect, "do_execute")]
)
def test_wrapped_method_sees_the_claim(connect, monkeypatch, owner, name):
    client = connect()
    original = getattr(owner, name)
    calls = []

    @wraps(original)
    def traced(self, *arguments, **options):
        calls.append(arguments)
        return original(self, *arguments, **options)

    monkeypatch.setattr(owner, name, traced)
    assert (client.deliver(), client.trips) == (PROCESSED, 3)
    assert "consumer" in calls[0][1 if name == "execute" else 2]
    assert name == "execute" or calls[0][3].isinsert


def test_wrapped_cursor_sees_the_claim(connect, monkeypatch):
    client = connect()
    cursor_class = psycopg.AsyncCursor if client.engine.dialect.is_async else psycopg.Cursor
    original = cursor_class.execute
    statements = []
    monkeypatch.setattr(
        cursor_class,
        "execute",
        lambda self, sql, *rest, **more: statements.append(sql) or original(self, sql, *rest, **more),
    )
    assert (client.deliver(), client.trips) == (PROCESSED, 3)
    assert is_claim(statements[0])


def test_log_has_the_claim(connect, caplog):
    client = connect()
    with caplog.at_level(logging.INFO, "sqlalchemy.engine"):
        assert (client.deliver(), client.trips) == (PROCESSED, 3)
    assert any(map(is_claim, caplog.messages))


def test_schema_map_applies_to_the_claim(connect):
    client = connect(execution_options={"schema_translate_map": {None: "elsewhere"}})
    result = client.deliver()
    assert result == rolled_back("ProgrammingError")
    assert is_claim(result.error.statement)
    assert "elsewhere" in str(result.error.orig)


def test_listener_can_begin_the_transaction(connect):
    client = connect()
    warnings = []  # a second BEGIN would cause one
    client.on_connection(lambda connection: connection.connection.driver_connection.add_notice_handler(warnings.append))

    @sa.event.listens_for(client.engine, "begin")
    def set_tenant(connection):
        cursor = connection.connection.cursor()
        cursor.execute("SET LOCAL app.tenant = 'one'")
        cursor.close()

    assert (client.deliver(), client.trips) == (PROCESSED, 5)
    assert client.deliver(new=False) == DUPLICATE
    assert not warnings


@contextmanager
def private_functions_used(package):
    """Record which functions of the package's private_api.py are called."""
    module = runtime_module(package, "guards.private_api")
    used = set()

    def recording(name):
        function = getattr(module, name)
        return lambda *arguments: used.add(name) or function(*arguments)

    with pytest.MonkeyPatch.context() as patch:
        for name in ("pipelining_cursor", "begin_without_cursor", "is_observed"):
            patch.setattr(module, name, recording(name))
        yield used


@pytest.mark.parametrize(
    ("library", "trips", "functions"),
    [
        (None, 3, {"begin_without_cursor", "is_observed"}),
        (sa, 3, {"pipelining_cursor"}),
        (psycopg, 4, set()),
    ],
    ids=["tested", "newer SQLAlchemy", "newer psycopg"],
)
def test_private_names_are_used_only_in_tested_releases(connect, monkeypatch, library, trips, functions):
    client = connect()
    if library:
        monkeypatch.setattr(library, "__version__", "9.0.0")
    with private_functions_used(client.counter.package) as used:
        assert (client.deliver(), client.trips) == (PROCESSED, trips)
        assert (client.deliver(new=False), client.trips) == (DUPLICATE, trips)
    assert used == functions


def test_savepoint_replaces_a_missing_private_name(counter_on, monkeypatch):
    counter = counter_on("postgresql")
    monkeypatch.setattr(psycopg, "__version__", "9.0.0")
    # As if a release had renamed the attribute, and rebuilt BEGIN each time.
    absent = property(lambda _: None, lambda *_: None)
    monkeypatch.setattr(psycopg.Connection, "_begin_statement", absent, raising=False)
    monkeypatch.setattr(psycopg.Connection, "_get_tx_start_command", lambda _: b"BEGIN")

    def restart(session, message):
        driver = session.connection().connection.driver_connection
        driver.rollback()
        driver.execute("SELECT 1")
        apply(session, message)

    with counting(counter.engine.url) as proxy:
        client = Client(counter, proxy, None, {})
        assert counter.deliver(restart, sessions=sessionmaker(client.engine)) == rolled_back()
        assert (client.deliver(), client.trips) == (PROCESSED, 6)
        client.close()


def test_only_listed_releases_are_tested():
    is_tested = runtime_module(generated(), "guards.private_api").is_tested
    assert all(is_tested("psycopg", version) for version in ("3.2.0", "3.2.13", "3.3.0", "3.3.10"))
    others = ("3.1.20", "3.2.99", "3.3.99", "3.3.0.dev1", "3.3.0rc1", "3.3", "3.99.0", "4.0.0", "")
    assert not any(is_tested("psycopg", version) for version in others)


def test_the_test_extra_ends_at_the_newest_tested_releases():
    releases = runtime_module(generated(), "guards.private_api").TESTED_RELEASES
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    limits = re.findall(r"^(\w+).*<=([\d.]+)$", "\n".join(project["optional-dependencies"]["test"]), re.MULTILINE)
    assert dict(limits) == {name: ".".join(map(str, series[-1][-1])) for name, series in releases.items()}


@pytest.mark.parametrize("custom", ["cursor", "connection"])
def test_custom_class_takes_the_ordinary_path(counter_on, custom):
    class Cursor(psycopg.Cursor):
        pass

    class Connection(psycopg.Connection):
        pass

    counter = counter_on("postgresql")
    with counting(counter.engine.url) as proxy:
        url = proxy.url.set(drivername="postgresql").render_as_string(hide_password=False)
        creators = {
            "cursor": lambda: psycopg.connect(url, cursor_factory=Cursor),
            "connection": lambda: Connection.connect(url),
        }
        client = Client(counter, proxy, None, {"creator": creators[custom]})
        assert (client.deliver(), client.trips) == (PROCESSED, 4)
        client.close()
