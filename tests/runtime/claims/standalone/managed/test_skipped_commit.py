"""A delivery is PROCESSED only after a commit. `.ci/releases` runs this on SQLAlchemy 2.0, which can skip one."""

import asyncio
from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.claims.standalone.managed.conftest import standalone
from tests.runtime.claims.standalone.specs import ALL_EXTRAS, NO_EXTRAS
from tests.runtime.guards import async_delivery
from tests.runtime.guards.delivery import PROCESSED, apply, rolled_back
from tests.support.generated import consume

pytestmark = pytest.mark.filterwarnings("ignore:The engine provided as bind produced a connection")


def leave_open(connection):
    connection.exec_driver_sql("SET TIME ZONE 'UTC'")


def commit_as_advised(connection):
    leave_open(connection)
    connection.commit()


def leave_savepoint_open(session, message):
    session.begin_nested()
    apply(session, message)


def deliver(counter, api, listener, **session_options):
    if api == "sync":
        engine = sa.create_engine(counter.engine.url, poolclass=sa.NullPool)
        sa.event.listen(engine, "engine_connect", listener)
        return counter.deliver(sessions=sessionmaker(engine, **session_options))
    url = counter.engine.url.set(drivername="sqlite+aiosqlite") if counter.on == "sqlite" else counter.engine.url
    engine = create_async_engine(url, poolclass=sa.NullPool)
    sa.event.listen(engine.sync_engine, "engine_connect", listener)
    sessions = async_sessionmaker(engine, **session_options)
    delivery = consume(counter.package, sessions, "credit", counter.key, counter.message, async_delivery.apply)
    try:
        return counter.result(asyncio.run(delivery).outcome.name)
    except counter.package.AtomicityError as error:
        return counter.result("AtomicityError", error)


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize("extras", [NO_EXTRAS, ALL_EXTRAS], ids=["no extras", "all extras"])
@pytest.mark.parametrize("mode", ["conditional_savepoint", "create_savepoint"])
@pytest.mark.tier("slow")
def test_a_listener_that_leaves_a_transaction_open_loses_no_message(full_counter_on, api, extras, mode):
    counter = full_counter_on("postgresql", standalone("postgresql", api, extras))
    result = deliver(counter, api, leave_open, join_transaction_mode=mode)
    if sa.__version__.startswith("2.0."):
        assert result == rolled_back()
        assert "does not call connection.commit()" in str(result.error)
        result = deliver(counter, api, commit_as_advised, join_transaction_mode=mode)
    assert result == PROCESSED


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize("extras", [NO_EXTRAS, ALL_EXTRAS], ids=["no extras", "all extras"])
@pytest.mark.parametrize(
    ("mode", "sql"),
    [
        ("create_savepoint", "PRAGMA foreign_keys = ON"),
        ("create_savepoint", "BEGIN"),
        ("conditional_savepoint", "PRAGMA foreign_keys = ON"),
    ],
)
def test_releasing_a_savepoint_on_sqlite_is_no_commit(full_counter_on, api, extras, mode, sql):
    def run_and_commit(connection):
        connection.exec_driver_sql(sql)
        connection.commit()

    counter = full_counter_on("sqlite", standalone("sqlite", api, extras))
    result = deliver(counter, api, lambda connection: connection.exec_driver_sql(sql), join_transaction_mode=mode)
    if sa.__version__.startswith("2.0."):
        assert result == rolled_back()
        assert "does not call connection.commit()" in str(result.error)
        result = deliver(counter, api, run_and_commit, join_transaction_mode=mode)
    assert result == PROCESSED


@pytest.mark.tier("slow")
def test_a_handler_may_leave_a_savepoint_open(full_counter_on):
    counter = full_counter_on("postgresql", standalone("postgresql", extras=ALL_EXTRAS))
    testing = import_module(f"{counter.package.__name__}.testing")
    with counter.engine.connect() as connection, testing.simulate_commits(connection):
        for status in ("PROCESSED", "DUPLICATE"):
            assert counter.deliver(leave_savepoint_open, sessions=sessionmaker(connection)).status == status
    assert counter.deliver(leave_savepoint_open) == PROCESSED


@pytest.mark.tier("slow")
def test_an_async_handler_may_leave_a_savepoint_open_under_simulated_commits(full_counter_on):
    counter = full_counter_on("postgresql", standalone("postgresql", "async", ALL_EXTRAS))
    testing = import_module(f"{counter.package.__name__}.testing")
    deliverer = async_delivery.AsyncDeliverer(counter, "postgresql+asyncpg")

    async def handle(session, message):
        await session.run_sync(leave_savepoint_open, message)

    async def deliver_twice():
        engine = create_async_engine(deliverer.url, poolclass=sa.NullPool)
        async with engine.connect() as connection, testing.simulate_commits(connection):
            return [(await deliverer.deliver(connection, handle)).status for _ in range(2)]

    assert asyncio.run(deliver_twice()) == ["PROCESSED", "DUPLICATE"]
