"""Deliveries, `probe` and migrations through PgBouncer in transaction mode."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from sqlalchemy import NullPool, create_engine

from tests.databases.topology.private_servers import PgBouncer, postgresql_server
from tests.databases.topology.workload import CONSUMERS, create_tables, effects
from tests.product.examples.concurrency_test_runner import run_concurrency_test
from tests.support.repositories import Repository


@pytest.fixture(scope="module")
def server():
    with postgresql_server() as server:
        create_tables(server)
        server.sql("ALTER ROLE postgres SET lock_timeout = '100s'")
        yield server


@pytest.fixture
def pooler(server):
    with PgBouncer(server) as pooler:
        pooler.start()
        yield pooler


def lock_timeouts(pooler):
    """Return the settings of all three server connections."""
    engine = create_engine(pooler.url(), poolclass=NullPool)
    with ExitStack() as stack:
        return {stack.enter_context(engine.begin()).exec_driver_sql("SHOW lock_timeout").scalar() for _ in range(3)}


def test_raced_deliveries_are_applied_once(pooler, workload):
    sessions = workload.sessions(pooler.url())
    names = sorted(f"{consumer} {number}" for consumer in CONSUMERS for number in range(40))
    with ThreadPoolExecutor(6) as pool:
        outcomes = list(pool.map(lambda name: workload.deliver(sessions, name), sorted(2 * names)))
    assert outcomes.count("PROCESSED") == len(names)
    assert sorted(effects(pooler) + workload.calls) == names


def test_the_generated_test_leaves_no_lock_timeout_behind(server, pooler, tmp_path):
    repository = Repository(tmp_path)
    spec = "inbox: trial\nruntime: copy\ndialects: [postgresql]\ntable: trial\nconsumers: [credit]\nmigrations: none\n"
    assert repository.new(spec).code == 0
    server.sql((tmp_path / "golden/trial/postgresql/schema.sql").read_text())
    completed = run_concurrency_test(repository.inbox(), tmp_path, pooler.url(), only="second")
    assert "2 passed" in completed.stdout, completed.stdout
    assert lock_timeouts(pooler) == {"100s"}


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "pg8000"])
def test_probe_warns_only_behind_the_pooler(server, pooler, probe, driver):
    pytest.importorskip(driver)
    assert probe(server.url(driver))["warnings"] == []
    report = probe(pooler.url(driver))
    assert (report["code"], report["status"]) == (0, "healthy")
    assert report["warnings"] == ["pooler: connected through a pooler or proxy"]


def test_revisions_leave_the_pooled_connections_unchanged(server, pooler, tmp_path):
    spec = "inbox: shop\nruntime: copy\ndialects: [postgresql]\ntable: shop\nconsumers: [credit]\n"
    with_source = spec + "key: {message_id: uuid, source: {type: ascii(40), backfill: shop}}\n"
    keys = "SELECT indexrelid::regclass::text FROM pg_index WHERE indrelid = 'shop'::regclass AND NOT indisprimary"
    repository = Repository(tmp_path)
    repository.new(spec, "--init-alembic")
    repository.new(with_source)
    repository.new(with_source, "--settled")

    def run(command):
        result = repository.alembic(pooler.url(), command)
        assert lock_timeouts(pooler) == {"100s"}, command
        return result

    assert run("upgrade head").status == 0
    assert server.sql(keys) == ["ix_shop_message_id_source_consumer"]
    assert run("downgrade -2").status == 0
    assert server.sql(keys) == ["ix_shop_message_id_consumer"]

    server.sql("INSERT INTO shop (message_id, consumer, received_at) VALUES (gen_random_uuid(), 'credit', now())")
    assert "Found backfilled markers" in run("upgrade head").stderr
    assert run("-x settle_inbox=shop upgrade head").status == 0
    assert server.sql(keys) == ["ix_shop_message_id_source_consumer"]
