"""The standalone purge deletes no marker that the runtime's purge would keep."""

import asyncio
from datetime import UTC, datetime
from itertools import product

import psycopg
import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from tests.runtime.dead_letters.harness import ASYNC_DRIVERS
from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.operations.markers import OLD, YOUNG, left
from tests.support.databases import database
from tests.support.generated import SYNC, generated

SPEC = SYNC + "retention: 30d\n"
STANDALONE = "runtime: none\n"
ADOPTED = "migrations: none\n"
TABLE = sa.Table(
    "inbox",
    sa.MetaData(),
    sa.Column("id", sa.Integer, primary_key=True),
    sa.Column("message_id", sa.String(100)),
    sa.Column("consumer", sa.String(100)),
    # Another program's table can allow NULL in both.
    sa.Column("received_at", sa.DateTime(timezone=True)),
    sa.Column("processed_at", sa.DateTime(timezone=True)),
)
on_postgresql = pytest.mark.parametrize("engine", ["postgresql"], indirect=True)
on_sqlite = pytest.mark.parametrize("engine", ["sqlite"], indirect=True)


@pytest.fixture(params=ASYNC_DRIVERS)
def engine(request, tmp_path):
    with skip_without_server(), database(request.param, generated(SPEC + STANDALONE), tmp_path) as engine:
        yield engine


def fill(engine, markers):
    """Insert a marker for each consumer, age of receipt and age of processing. Its message id is its position."""
    now = datetime.now(UTC)
    rows = [
        {
            "message_id": str(position),
            "consumer": consumer,
            "received_at": received and now - received,
            "processed_at": processed and now - processed,
        }
        for position, (consumer, received, processed) in enumerate(markers)
    ]
    with engine.begin() as connection:
        connection.execute(sa.insert(TABLE), rows)


def deleted_by(spec, engine):
    markers = list(product(("credit", "another service"), (OLD, YOUNG, None), (OLD, YOUNG, None)))
    TABLE.drop(engine)
    TABLE.create(engine)
    fill(engine, markers)
    purged = generated(spec).purge(sessions=sessionmaker(engine))
    with engine.connect() as connection:
        kept = {markers[int(position)] for position in connection.scalars(sa.select(TABLE.c.message_id))}
    assert purged.rows == len(markers) - len(kept)
    return set(markers) - kept


def test_only_own_expired_markers_are_deleted(engine):
    """Intended difference: it keeps a row without a processing time, which can be a former unfinished claim."""
    assert deleted_by(SPEC + STANDALONE, engine) == {("credit", OLD, OLD)}
    assert deleted_by(SPEC, engine) == {("credit", OLD, OLD), ("credit", OLD, None)}


def test_an_adopted_table_keeps_its_unprocessed_rows(engine):
    for runtime in (STANDALONE, ""):
        assert deleted_by(SPEC + ADOPTED + runtime, engine) == {("credit", OLD, OLD), ("credit", None, OLD)}


def test_async_purge_commits_each_batch(engine):
    package = generated(SPEC + STANDALONE + "api: async\ntransaction: caller\n")
    fill(engine, [("credit", YOUNG, YOUNG)] + [("email", OLD, OLD)] * 1001)
    async_engine = create_async_engine(engine.url.set(drivername=ASYNC_DRIVERS[engine.name]), poolclass=sa.NullPool)
    commits = []
    sa.event.listen(async_engine.sync_engine, "commit", commits.append)
    assert asyncio.run(package.purge(async_sessionmaker(async_engine))).rows == 1001
    assert (len(commits), left(package, engine)) == (2, 1)


@on_postgresql
def test_a_daily_purge_finds_its_batches_through_the_primary_key(engine):
    """With two nearly equal conditions on the times, the planner expects less than a batch and scans the table."""
    with engine.begin() as connection:
        connection.exec_driver_sql(
            "INSERT INTO inbox (message_id, consumer, received_at, processed_at) SELECT n, 'credit', at, at "
            "FROM generate_series(1, 200000) n, LATERAL (SELECT now() - interval '31 days' * (1 - n / 200000.0)) x(at)"
        )
        connection.exec_driver_sql("ANALYZE inbox")
    plans = []

    @sa.event.listens_for(engine, "before_cursor_execute", named=True)
    def explain(cursor, statement, parameters, **_):
        if statement.startswith("SELECT"):
            plans.append(str(cursor.execute(f"EXPLAIN {statement}", parameters).fetchall()))

    assert generated(SPEC + STANDALONE).purge(sessionmaker(engine)).rows > 6000
    assert len(plans) > 6
    assert [plan for plan in plans if "Seq Scan" in plan] == []


@on_sqlite
def test_purge_ends_if_a_trigger_keeps_the_rows(engine):
    fill(engine, [("credit", OLD, OLD)])
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TRIGGER keep BEFORE DELETE ON inbox BEGIN SELECT RAISE(IGNORE); END")
    assert generated(SPEC + STANDALONE).purge(sessionmaker(engine)).rows == 0


@on_sqlite
def test_purge_leaves_the_callers_transaction_open(engine):
    package = generated(SPEC + STANDALONE)
    sessions = scoped_session(sessionmaker(engine))
    with sessions.begin():
        with pytest.raises(package.AtomicityError, match="already in a transaction"):
            package.purge(sessions)
        assert sessions().in_transaction()


def purge_with(spec, api, url, connect_args=None, **session_options):
    package = generated(spec if api == "sync" else f"{spec}api: async\n")
    options = {"poolclass": sa.NullPool, "connect_args": connect_args or {}}
    if api == "sync":
        return package.purge(sessionmaker(sa.create_engine(url, **options), **session_options)).rows
    return asyncio.run(package.purge(async_sessionmaker(create_async_engine(url, **options), **session_options))).rows


@on_postgresql
@pytest.mark.parametrize("runtime", [STANDALONE, ""], ids=["standalone", "runtime"])
@pytest.mark.parametrize(("api", "cursor"), [("sync", psycopg.ClientCursor), ("async", psycopg.AsyncClientCursor)])
def test_purge_needs_neither_autobegin_nor_server_side_parameters(engine, runtime, api, cursor):
    fill(engine, [("credit", OLD, OLD)] * 1001 + [("credit", YOUNG, YOUNG)])
    assert purge_with(SPEC + runtime, api, engine.url, {"cursor_factory": cursor}, autobegin=False) == 1001
    assert left(generated(SPEC + STANDALONE), engine) == 1


@on_postgresql
@pytest.mark.parametrize("api", ["sync", "async"])
def test_purge_works_if_a_fixture_replaces_commit_with_flush(engine, api, monkeypatch):
    fill(engine, [("credit", OLD, OLD)])
    monkeypatch.setattr(Session, "commit", Session.flush)
    assert purge_with(SPEC + STANDALONE, api, engine.url) == 1
    assert left(generated(SPEC + STANDALONE), engine) == 1


def test_purge_names_the_supported_dialects():
    package = generated(SPEC + STANDALONE)
    engine = sa.create_engine("sqlite://")
    engine.dialect.name = "derived"
    with pytest.raises(
        package.AtomicityError, match=r"for derived\. Use a URL for postgresql, mysql, mariadb or sqlite\."
    ):
        package.purge(sessionmaker(engine))
