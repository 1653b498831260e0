"""The relay. The tests that use `table` also run on a real server, if one is configured."""

from contextlib import nullcontext

import pytest
from sqlalchemy import NullPool, create_engine, event

from tests.databases.sql_server.stand_in import DRIVERS
from tests.runtime.outbox.relay.table import FUTURE, PAST, Broker, Table, module


@pytest.fixture(params=[*DRIVERS, "server"])
def table(request, stand_in):
    """Return an empty outbox for each driver on the stand-in, and for a real server."""
    definition = module("outbox").OUTBOX.table
    if request.param == "server":
        engine = create_engine(request.getfixturevalue("mssql_url"), poolclass=NullPool)
        with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            connection.exec_driver_sql("ALTER DATABASE CURRENT SET READ_COMMITTED_SNAPSHOT ON WITH ROLLBACK IMMEDIATE")
        definition.create(engine)
    else:
        database = stand_in.create_database([definition])
        database.script("SELECT is_read_committed_snapshot_on", [[1]])
        engine = create_engine(stand_in.url(request.param, database), poolclass=NullPool)
    return Table(engine)


@pytest.mark.parametrize("setting", ["SET NOCOUNT OFF", "SET NOCOUNT ON"])
def test_messages_are_sent_postponed_and_retried_in_order(table, setting):
    table.add("a1", "b1", "a2", "-1")
    table.add("b2", padding=10_000)  # A large body has a query of its own.
    event.listen(table.engine, "connect", lambda driver, _: driver.cursor().execute(setting))
    assert table.drain(Broker(rejects=["a1"]), batch_size=2).received == ["b1", "-1", "b2"]
    assert [(row.attempts, row.error) for row in table.rows()] == [(1, "rejected"), (None, None)]
    table.retry_at(FUTURE)
    assert table.drain(Broker()).received == []
    table.retry_at(PAST)
    assert table.drain(Broker()).received == ["a1", "a2"]
    assert table.waiting() == []


def test_the_claim_of_another_relay_holds_until_it_expires(table):
    table.add("a1", claimed_until=FUTURE)
    assert table.drain(Broker()).received == []
    table.execute(table.table.update().values(claimed_until=PAST))
    assert table.drain(Broker()).received == ["a1"]


@pytest.fixture
def table_with(stand_in, driver):
    def create(snapshots):
        database = stand_in.create_database([])
        database.script("SELECT is_read_committed_snapshot_on", [[snapshots]])
        return Table(create_engine(stand_in.url(driver, database), poolclass=NullPool))

    return create


def test_the_relay_does_not_start_without_snapshots(table_with):
    table = table_with(snapshots=0)
    with pytest.raises(module("_core.deliveries.decisions").Unusable, match="SET READ_COMMITTED_SNAPSHOT ON"):
        table.relay(Broker()).run(table.engine, health=None)


def test_snapshots_are_accepted(table_with):
    table = table_with(snapshots=1)
    with table.engine.connect() as connection:
        module("_core.outbox.connections").prepare_connection(connection, table.outbox)
        assert not connection.in_transaction()


@pytest.mark.parametrize("is_read_only", [False, True])
def test_only_a_read_only_database_is_left(stand_in, driver, is_read_only):
    database = stand_in.create_database([])
    database.script(r"SELECT CAST\(DATABASEPROPERTYEX", [["READ_ONLY" if is_read_only else "READ_WRITE"]])
    table = Table(create_engine(stand_in.url(driver, database)))
    expectation = pytest.raises(ConnectionError, match="read-only") if is_read_only else nullcontext()
    with table.engine.connect() as connection, expectation:
        first = connection.connection.dbapi_connection
        module("_core.outbox.connections").check_writable(connection, table.outbox)
    with table.engine.connect() as connection:
        assert (connection.connection.dbapi_connection is not first) == is_read_only
    table.engine.dispose()
