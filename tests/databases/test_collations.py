"""After a key column's collation changes, a message that resembles another fails instead of being skipped."""

from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from tests.conftest import missing
from tests.databases.probe.damage import NO_CASE
from tests.databases.sql_server.stand_in import running
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb, mssql]
key: {shop: bigint, message_id: string(50)}
"""
BATCHES = "consumers: {credit: {batch: whole}}\n"
PACKAGES = {
    "standalone": "runtime: none\nconsumers: [credit]\n",
    "standalone_caller": f"runtime: none\ntransaction: caller\n{BATCHES}",
    "runtime": f"runtime: copy\n{BATCHES}",
    "runtime_caller": f"runtime: copy\ntransaction: caller\n{BATCHES}",
}
CONVERT = "ALTER TABLE inbox CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci"
# SQLite cannot alter a column. It also stores the rows of SQL Server's stand-in.
REBUILD = (
    "DROP TABLE inbox",
    "CREATE TABLE inbox (id INTEGER PRIMARY KEY AUTOINCREMENT, shop, message_id COLLATE NOCASE, consumer, "
    "received_at, processed_at, UNIQUE (shop, message_id, consumer))",
)
CHANGES = {
    "postgresql-nondeterministic": (NO_CASE, "ALTER TABLE inbox ALTER message_id TYPE varchar(50) COLLATE no_case"),
    "postgresql-citext": ("CREATE EXTENSION citext", "ALTER TABLE inbox ALTER message_id TYPE citext"),
    "mysql": (CONVERT,),
    "mariadb": (CONVERT,),
    "sqlite": REBUILD,
    "mssql": REBUILD,
}


@pytest.fixture(params=PACKAGES)
def package(request):
    return generated(SPEC + PACKAGES[request.param])


@pytest.fixture(scope="module")
def stand_in(tmp_path_factory):
    with running(tmp_path_factory.mktemp("sql_server")) as server:
        yield server


@pytest.fixture
def engine(request, package, tmp_path):
    """Yield an engine for an inbox whose ids ignore case."""
    on = request.param.partition("-")[0]
    if on == "mssql":
        server = request.getfixturevalue("stand_in")
        rows = server.create_database([package.models.Marker.__table__])
        rows.configure(key_name="ix_inbox_shop_message_id_consumer")
        for statement in CHANGES[on]:
            rows.query(statement)
        engine = sa.create_engine(server.url("pymssql", rows))
        yield engine
        engine.dispose()
        return
    try:
        with database(on, package, tmp_path) as engine:
            with engine.begin() as connection:
                for statement in CHANGES[request.param]:
                    connection.exec_driver_sql(statement)
            if request.param == "postgresql-citext":
                # The other drivers cast their parameters to varchar, and so bypass citext's comparison.
                pytest.importorskip("psycopg2")
                engine = sa.create_engine(engine.url.set(drivername="postgresql+psycopg2"), poolclass=sa.NullPool)
            yield engine
    except NoServer as error:
        missing(str(error))


def deliver(package, engine, message_id):
    """Return whether the message was applied."""
    key, sessions = package.MessageKey(shop=1, message_id=message_id), sessionmaker(engine)
    if hasattr(package, "claim_credit"):
        with sessions.begin() as session:
            return package.claim_credit(session, key)
    handlers = import_module(f"{package.__name__}.handlers.credit")
    handlers.handle = handlers.handle_batch = lambda *_: None
    return package.consume_credit(sessions, key, {}).outcome.name == "PROCESSED"


def deliver_batch(package, engine, *ids):
    """Return the ids that were applied, or raise the first error."""
    pairs = [(package.MessageKey(shop=1, message_id=each), {"id": each}) for each in ids]
    sessions = sessionmaker(engine)
    if hasattr(package, "claim_credit_batch"):
        with sessions.begin() as session, package.claim_credit_batch(session, pairs) as new:
            return [message["id"] for message in new]
    results = package.consume_credit_batch(sessions, pairs)
    for result in results:
        if isinstance(result, package.Failed):
            raise result.error
    return [each for each, result in zip(ids, results, strict=True) if result.outcome.name == "PROCESSED"]


@pytest.mark.parametrize("engine", CHANGES, indirect=True)
def test_only_the_same_id_is_a_duplicate(package, engine):
    assert [deliver(package, engine, "évt_aB") for _ in range(2)] == [True, False]
    with pytest.raises(package.RefusedWithoutMarker, match="collation"):
        deliver(package, engine, "évt_Ab")

    if hasattr(package, "claim_credit_batch") or hasattr(package, "consume_credit_batch"):
        assert deliver_batch(package, engine, "a", "évt_aB", "z") == ["a", "z"]
        for ids in (("b", "évt_Ab"), ("new_aB", "new_Ab")):
            with pytest.raises(package.RefusedWithoutMarker, match="collation"):
                deliver_batch(package, engine, *ids)


@pytest.mark.parametrize("engine", ["postgresql-nondeterministic", "mysql", "mariadb", "sqlite"], indirect=True)
def test_a_duplicate_has_one_lookup_that_uses_the_whole_key(package, engine):
    for number in range(3):
        deliver(package, engine, f"evt_{number}")
    lookups = []

    @sa.event.listens_for(engine, "before_cursor_execute", named=True)
    def record(statement, parameters, **_):
        if statement.startswith("SELECT") and "message_id" in statement:
            lookups.append((statement, parameters))

    assert not deliver(package, engine, "evt_1")
    [(lookup, parameters)] = lookups
    with engine.connect() as connection:
        if engine.name == "postgresql":
            connection.exec_driver_sql("SET LOCAL enable_seqscan = off")
            plan = connection.exec_driver_sql(f"EXPLAIN {lookup}", parameters).scalars()
            [condition] = [line for line in plan if "Index Cond" in line and "shop" in line]
            assert "message_id" in condition and "consumer" in condition
        elif engine.name == "sqlite":
            plan = connection.exec_driver_sql(f"EXPLAIN QUERY PLAN {lookup}", parameters).one()
            assert "(shop=? AND message_id=? AND consumer=?)" in plan.detail
        else:
            options = " FORMAT=TRADITIONAL" if engine.name == "mysql" else ""
            assert connection.exec_driver_sql(f"EXPLAIN{options} {lookup}", parameters).one().type == "const"
