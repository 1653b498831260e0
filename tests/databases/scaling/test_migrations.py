"""Moving an inbox between layouts, and changing its schema afterwards."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from threading import Event

import pytest
from psycopg.errors import LockNotAvailable, RaiseException
from sqlalchemy import NullPool, create_engine

from tests.conftest import _or_skip
from tests.databases.scaling.citus import citus_database, sql, workers
from tests.databases.scaling.service import (
    CHANGES,
    CONSTRAINT,
    DISTRIBUTE,
    ONE_CONSUMER,
    PARTITION,
    POSTGRESQL,
    WITH_REGION,
    add_markers,
    change,
    count,
    create,
    migrate,
    spec,
)
from tests.support.generated import ROOT
from tests.support.repositories import Repository

SCHEMA = """
SELECT concat_ws(' ', table_schema, table_name, column_name, data_type, character_maximum_length, collation_name,
    column_default, is_nullable, is_identity)
FROM information_schema.columns WHERE table_schema IN ('public', 'other')
UNION ALL
SELECT concat_ws(' ', indisvalid, relispartition, (SELECT contype FROM pg_constraint WHERE conindid = indexrelid),
    CASE WHEN indisunique AND NOT indisprimary THEN relname END, split_part(pg_get_indexdef(indexrelid), ' ON ', 2))
FROM pg_index JOIN pg_class ON oid = indexrelid WHERE relnamespace::regnamespace::text IN ('public', 'other')
ORDER BY 1"""
CITUS_TABLES = "SELECT logicalrelid::text, partmethod FROM pg_dist_partition ORDER BY 1"


def schema(url, layout):
    return sql(url, SCHEMA) + (sql(url, CITUS_TABLES) if layout == DISTRIBUTE else [])


def assert_round_trip(url, layout, old, new):
    """Check that migrating gives the schema of a new inbox, and that the downgrade restores the old one."""
    create(url, new)
    expected = schema(url, layout)
    sql(url, "DROP TABLE IF EXISTS inbox, other.markers, orders_versions, orders_dead_letters")
    create(url, old)
    add_markers(url, 10, "40 days")
    before = schema(url, layout)
    migrations = list(filter(None, (change(old, new).expand, change(old, new).contract)))
    for migration in migrations:
        migrate(url, migration.up[POSTGRESQL])
    assert schema(url, layout) == expected
    for migration in reversed(migrations):
        migrate(url, migration.down[POSTGRESQL])
    assert schema(url, layout) == before
    assert count(url, "inbox") == 10


@pytest.mark.parametrize("name", CHANGES)
def test_schema_change(url, layout, name):
    old, new = (spec(layout, **arguments) for arguments in CHANGES[name])
    assert_round_trip(url, layout, old, new)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("", PARTITION),
        (PARTITION, "partition: {by: message_id, count: 2}"),
        (PARTITION, PARTITION + ", name: markers, schema: other, was: inbox"),
    ],
    ids=["partition", "repartition", "move"],
)
def test_table_change(plain_url, old, new):
    sql(plain_url, "CREATE SCHEMA other")
    assert_round_trip(plain_url, PARTITION, spec(old, rest=CONSTRAINT), spec(new, rest=CONSTRAINT))


def test_an_interrupted_index_build_can_be_rerun(plain_url):
    create(plain_url, spec(PARTITION))
    add_markers(plain_url, 50)
    steps = change(spec(PARTITION), spec(PARTITION, WITH_REGION)).expand.up[POSTGRESQL]
    with create_engine(plain_url, isolation_level="REPEATABLE READ", poolclass=NullPool).connect() as report:
        report.exec_driver_sql("SELECT 1")  # The build waits for this snapshot.
        with pytest.raises(LockNotAvailable):
            migrate(plain_url.update_query_dict({"options": "-c lock_timeout=200ms"}), steps)
    assert count(plain_url, "pg_index WHERE NOT indisvalid") == 1
    for _ in range(2):
        migrate(plain_url, steps)
    assert count(plain_url, "pg_index WHERE NOT indisvalid") == 0


def test_an_index_build_that_timed_out_on_a_citus_worker_can_be_rerun(citus_url):
    create(citus_url, spec(DISTRIBUTE))
    add_markers(citus_url, 50)
    steps = change(spec(DISTRIBUTE), spec(DISTRIBUTE, WITH_REGION)).expand.up[POSTGRESQL]
    # With one connection to each worker, the build never reaches the blocked worker's second shard.
    url = citus_url.update_query_dict({"options": "-c citus.max_adaptive_executor_pool_size=1"})
    sql(url, f"ALTER DATABASE {url.database} SET lock_timeout = '1s'")
    with create_engine(workers(url)[0], isolation_level="REPEATABLE READ", poolclass=NullPool).connect() as report:
        report.exec_driver_sql("SELECT 1")  # The build waits for this snapshot.
        with pytest.raises(LockNotAvailable):
            migrate(url, steps)
    sql(url, f"ALTER DATABASE {url.database} SET lock_timeout = '60s'")
    migrate(url, steps)
    assert [count(node, "pg_index WHERE NOT indisvalid") for node in (url, *workers(url))] == [0, 0, 0]


def test_alembic_from_an_ordinary_table_and_back(url, layout, tmp_path):
    repository = Repository(tmp_path)
    assert repository.new(spec(rest=ONE_CONSUMER), "--init-alembic").code == 0
    assert repository.new(spec(layout, rest=ONE_CONSUMER)).code == 0
    (script,) = tmp_path.glob("golden/orders/postgresql/0002_*_inbox.sql")
    assert "seconds per million markers" in script.read_text()
    assert repository.new(spec(layout, WITH_REGION, ONE_CONSUMER)).code == 0
    # Autogenerate reports only a table that is neither a model nor a partition, with and without the hook of env.py.
    completed = repository.alembic(url, "upgrade head", "check")
    assert completed.status == 0, completed.stderr
    assert re.findall(r"keeping table '(\w+)'", completed.stderr) == ["effects"]
    env = tmp_path / "migrations/env.py"
    env.write_text(env.read_text().replace("include_object=include_object,", ""))
    completed = repository.alembic(url, "check")
    assert completed.status != 0 and "'effects'" in completed.stdout + completed.stderr, completed.stderr
    assert re.findall(r"Detected removed \w+ '(\w+)'", completed.stderr) == ["effects"]
    verified = repository.inboxgen("verify", "orders.yaml", "--url", url.render_as_string(hide_password=False))
    assert verified.code == 0, verified.output
    sql(url, "DROP TABLE effects")
    completed = repository.alembic(url, "check", "downgrade base")
    assert completed.status == 0, completed.stderr


def test_no_gap_for_running_consumers(url, layout, connect):
    create(url, spec())
    service = connect(url, layout)
    migration = change(spec(), spec(layout)).expand
    started = Event()
    finished = Event()

    def write(first):
        number = first
        while not finished.wait(0.02):
            assert service.deliver("credit", number) == "PROCESSED"
            assert service.deliver("credit", first) == "DUPLICATE"
            number += 1
            if number > first + 6:  # The driver has prepared its statements by now.
                started.set()
        return range(first, number)

    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, first) for first in (0, 1_000_000)]
        try:
            assert started.wait(60)
            for steps in (migration.up, migration.down, migration.up):
                migrate_patiently(url, steps[POSTGRESQL])
        finally:
            finished.set()
            numbers = [number for writer in writers for number in writer.result()]
    assert {service.deliver("credit", number) for number in numbers} == {"DUPLICATE"}
    assert count(url, "effects") == count(url, "(SELECT DISTINCT id FROM inbox) AS ids") == len(numbers)


def migrate_patiently(url, steps):
    """Retry after a lock timeout, as the revision advises."""
    for _ in range(10):
        with suppress(LockNotAvailable):
            return migrate(url, steps)
    pytest.fail("the revision never got its lock")


def test_the_copy_keeps_privileges_and_additional_columns(url, layout):
    create(url, spec())
    sql(url, "GRANT SELECT, INSERT ON inbox TO pg_monitor")
    sql(url, "GRANT SELECT ON inbox TO PUBLIC")
    sql(url, "ALTER TABLE inbox ADD note text DEFAULT 'kept', SET (fillfactor = 80)")
    add_markers(url, 5)
    properties = "SELECT relacl::text, reloptions, obj_description(oid) FROM pg_class WHERE relname = 'inbox'"
    before = sql(url, properties) + sql(url, "SELECT * FROM inbox ORDER BY id")
    migration = change(spec(), spec(layout)).expand
    migrate(url, migration.up[POSTGRESQL])
    migrate(url, migration.down[POSTGRESQL])
    assert sql(url, properties) + sql(url, "SELECT * FROM inbox ORDER BY id") == before
    add_markers(url, 1, prefix="next")
    assert count(url, "inbox WHERE id > 5") == 1


def test_the_copy_continues_serial_ids(plain_url):
    """Release 0.1 created the id as BIGSERIAL."""
    create(plain_url, spec())
    sql(
        plain_url,
        """ALTER TABLE inbox ALTER id DROP IDENTITY;
        CREATE SEQUENCE inbox_id_seq START 100 OWNED BY inbox.id;
        ALTER TABLE inbox ALTER id SET DEFAULT nextval('inbox_id_seq')""",
    )
    add_markers(plain_url, 5)
    sql(plain_url, "DELETE FROM inbox")
    migrate(plain_url, change(spec(), spec(PARTITION)).expand.up[POSTGRESQL])
    add_markers(plain_url, 1)
    assert count(plain_url, "inbox WHERE id > 104") == 1


@pytest.mark.parametrize(
    ("statement", "lost"),
    [
        ("CREATE INDEX ON inbox (received_at)", "index inbox_received_at_idx"),
        ("CREATE VIEW recent AS SELECT id, tenant FROM inbox", "view recent"),
        ("CREATE TABLE audit (marker bigint REFERENCES inbox)", "foreign key audit_marker_fkey"),
        ("ALTER TABLE inbox ENABLE ROW LEVEL SECURITY", "row-level security"),
        (
            "CREATE POLICY own ON inbox USING (true); GRANT SELECT (id) ON inbox TO PUBLIC",
            "policy own on table inbox, privileges on column id",
        ),
    ],
)
def test_the_copy_aborts_if_it_would_lose_an_object(plain_url, statement, lost):
    create(plain_url, spec())
    sql(plain_url, statement)
    with pytest.raises(RaiseException, match=f"The copy of inbox would lose {lost}. Remove each one, and restore it"):
        migrate(plain_url, change(spec(), spec(PARTITION)).expand.up[POSTGRESQL])


def test_the_copy_aborts_if_it_would_lose_an_index_of_one_partition(plain_url):
    create(plain_url, spec(PARTITION))
    sql(plain_url, "CREATE INDEX by_time ON orders_markers_p1 (received_at)")
    with pytest.raises(RaiseException, match=r"would lose index by_time\."):
        migrate(plain_url, change(spec(PARTITION), spec()).expand.up[POSTGRESQL])


def test_the_copy_aborts_under_an_old_snapshot(plain_url):
    create(plain_url, spec())
    url = plain_url.update_query_dict({"options": "-c default_transaction_isolation=serializable"})
    with pytest.raises(RaiseException, match="READ COMMITTED"):
        migrate(url, change(spec(), spec(PARTITION)).expand.up[POSTGRESQL])


def test_citus_local_inbox_changes_its_key_and_is_distributed(citus_url, connect):
    create(citus_url, spec())
    for table in ("inbox", "orders_versions", "orders_dead_letters"):
        sql(citus_url, f"SELECT citus_add_local_table_to_metadata('{table}')")
    service = connect(citus_url, "")
    assert service.deliver("search", 0, tenant="a", version=5) == "PROCESSED"
    for number, new in enumerate((spec(key=WITH_REGION), spec(DISTRIBUTE)), 1):
        migration = change(spec(), new).expand
        migrate(citus_url, migration.up[POSTGRESQL])
        assert [service.deliver("search", sent, tenant="a") for sent in (0, number)] == ["DUPLICATE", "OUTDATED"]
        migrate(citus_url, migration.down[POSTGRESQL])
    with pytest.raises(RaiseException, match="view that a rename needs"):
        migrate(citus_url, change(spec(), spec("name: markers, was: inbox")).expand.up[POSTGRESQL])


def test_the_citus_example(citus_url, tmp_path):
    sql(citus_url, "CREATE TABLE accounts (tenant bigint PRIMARY KEY)")
    sql(citus_url, "SELECT create_distributed_table('accounts', 'tenant')")
    repository = Repository(tmp_path)
    assert (
        repository.new((ROOT / "examples/handle_more_load/citus/orders.yaml").read_text(), "--init-alembic").code == 0
    )
    completed = repository.alembic(citus_url, "upgrade head")
    assert completed.status == 0, completed.stderr
    groups = dict(sql(citus_url, "SELECT logicalrelid::text, colocationid FROM pg_dist_partition"))
    assert groups["inbox"] == groups["accounts"]


def test_renaming_the_partition_column(plain_url, tmp_path):
    repository = Repository(tmp_path)
    rest = ONE_CONSUMER + "naming: ef-core\n"
    assert repository.new(spec(PARTITION, rest=rest), "--init-alembic").code == 0
    key = "shop: {type: string(40), was: tenant}, message_id: string(50)"
    for arguments in ((), ("--settled",)):
        answer = repository.new(spec(PARTITION.replace("tenant", "shop"), key, rest), *arguments)
        assert answer.code == 0, answer.output
    sql(plain_url, "DROP TABLE effects")
    completed = repository.alembic(plain_url, "upgrade head", "check", "downgrade base")
    assert completed.status == 0, completed.stderr


def test_distributing_without_the_extension(plain_url):
    with pytest.raises(RaiseException, match="requires Citus"):
        create(plain_url, spec(DISTRIBUTE))


def test_distributing_without_the_coordinator_in_the_citus_metadata():
    cluster = _or_skip(citus_database(lists_coordinator=False))
    with cluster as url, pytest.raises(RaiseException, match="Call citus_set_coordinator_host"):
        create(url, spec("distribute: {by: tenant}"))


def test_citus_colocation_with_another_type(citus_url):
    with pytest.raises(RaiseException, match="column of type bigint"):
        create(citus_url, spec(DISTRIBUTE, "tenant: bigint, message_id: uuid"))


@pytest.mark.parametrize("other", ["distribute: {by: message_id}", PARTITION])
def test_citus_workers_get_unique_ids_after_a_copy(citus_url, other):
    create(citus_url, spec(DISTRIBUTE))
    worker = workers(citus_url)[0]
    add_markers(worker, 5, prefix="before")
    migration = change(spec(DISTRIBUTE), spec(other)).expand
    migrate(citus_url, migration.up[POSTGRESQL])
    migrate(citus_url, migration.down[POSTGRESQL])
    add_markers(worker, 5, prefix="after")
    assert count(citus_url, "(SELECT DISTINCT id FROM inbox) AS ids") == 10
