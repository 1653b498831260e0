"""`inboxgen verify` on real databases."""

import json
from contextlib import contextmanager
from uuid import uuid4

import pytest
from sqlalchemy import MetaData, create_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.model import Dialect
from inboxgen.schema import create_statements
from inboxgen.spec import load
from tests.databases.migrations.databases import database
from tests.support.generated import generated
from tests.support.printed import run_printed
from tests.support.repositories import Repository
from tests.support.servers import autocommit_engine
from tests.support.tree_copies import copy_generated
from tests.support.trees import SPEC_PATHS

SMALLEST = "inbox: orders\nruntime: copy\ndialects: [postgresql, sqlite, mysql, mariadb]\nconsumers: [credit]\n"
FULL = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers:
  mail: {effect: external, lease: 1m}
broker: {kind: none, max_deliveries: 5}
dead_letters: true
retention: 30d
"""
WITH_OUTBOX = """
inbox: orders
dialects: [postgresql]
transaction: caller
consumers: [credit]
messages: {Paid: {account: string, step: int}}
outbox: {broker: rabbitmq, publishes: {Paid: {to: credits, key: account}}}
"""
DRIVERS = {"sqlite": "pysqlite", "postgresql": "psycopg", "mariadb": "pymysql", "mysql": "pymysql"}
# The tests' MySQL server trades durability for speed.
EXPECTED = "durability: innodb_flush_log_at_trx_commit is 0"


class Deployment:
    def __init__(self, url, folder):
        self.url = url
        self.repository = Repository(folder)
        self.spec = folder / "orders.yaml"

    def create(self, spec):
        self.spec.write_text(spec)
        self.sql(*create_statements(load(self.spec), Dialect(self.url.get_backend_name())))

    def sql(self, *statements):
        with autocommit_engine(self.url).connect() as connection:
            for statement in statements:
                connection.exec_driver_sql(statement)

    def verify(self, *arguments, url=None):
        text = url if isinstance(url, str) else (url or self.url).render_as_string(hide_password=False)
        return self.repository.inboxgen("verify", "orders.yaml", "--url", text, *arguments)

    def diagnostics(self, *arguments, url=None):
        answer = self.verify("--format", "json", *arguments, url=url)
        assert answer.code in (0, 1), answer.output
        entries = json.loads(answer.output)
        assert answer.code == any(entry["severity"] == "error" for entry in entries)
        return [f"{entry['code']} {entry['what']}" for entry in entries if entry["what"] != EXPECTED]


@pytest.fixture
def deployment(request, on, tmp_path):
    url = request.getfixturevalue(f"{on}_url").set(drivername=f"{on}+{DRIVERS[on]}")
    deployment = Deployment(url, tmp_path)
    if on == "postgresql":
        deployment.sql(f"ALTER DATABASE {url.database} SET lock_timeout = '60s'")
    return deployment


@pytest.mark.parametrize("on", DRIVERS)
@pytest.mark.parametrize("example", ["caller", "custom_names", "ignore_older", "kafka"])
def test_examples_have_no_diagnostics(deployment, example):
    deployment.create(SPEC_PATHS[example].read_text())
    assert deployment.diagnostics() == []


@pytest.mark.parametrize("on", ["sqlite"])
def test_each_format_has_the_fix_for_the_smallest_spec(deployment):
    deployment.create(SMALLEST)
    deployment.sql("DROP INDEX ix_inbox_message_id_consumer", "ALTER TABLE inbox ADD note text")
    fix = json.loads(deployment.verify("--format", "json").output)[0]["fix"]
    text = deployment.verify()
    assert text.code == 1 and f"  fix: {fix}\n" in text.output and text.output.endswith(": 1 problem, 1 warning\n")
    error, warning = deployment.verify("--format", "github").output.splitlines()
    assert error.startswith("::error file=orders.yaml,title=V701::key: table inbox needs") and error.endswith(fix)
    assert warning.startswith("::warning ")
    deployment.sql(fix)
    assert deployment.diagnostics() == ["W702 column inbox.note is not in the spec"]
    assert sorted(path.name for path in deployment.spec.parent.iterdir()) == ["orders.yaml", "test.sqlite"]


@pytest.mark.parametrize("on", DRIVERS)
def test_missing_objects_are_not_reported_as_missing_privileges(deployment):
    deployment.create(FULL)
    assert deployment.diagnostics() == []
    deployment.sql("DROP TABLE orders_dead_letters", "ALTER TABLE inbox DROP COLUMN processed_at")
    assert deployment.diagnostics() == [
        "U701 could not run the checks of the tables: the schema is incomplete",
        "V702 column inbox.processed_at is missing",
        "V702 table orders_dead_letters is missing or not visible to this user",
    ]


@pytest.mark.parametrize("on", ["sqlite"])
def test_the_printed_commands_apply_a_pending_migration(deployment, tmp_path):
    deployment.repository.new(SMALLEST, "--init-alembic")
    deployment.repository.alembic(deployment.url, "upgrade head")
    deployment.spec.write_text(SMALLEST + "dead_letters: {max_failures: 5}\n")
    url = str(deployment.url)

    answer = Repository(tmp_path.parent).inboxgen("verify", f"{tmp_path.name}/orders.yaml", "--url", url)

    assert "V702" in answer.output
    assert f"in {tmp_path.name}/golden/orders/sqlite/schema.sql" in answer.output
    steps = run_printed(answer.output, "inboxgen new", cwd=tmp_path.parent)
    run_printed(steps, "alembic", cwd=tmp_path.parent, env={"DATABASE_URL": url})
    assert deployment.diagnostics() == []


POSTGRESQL_DRIFT = {
    "inbox ALTER message_id TYPE varchar(20)": "message_id has type VARCHAR(20), expected VARCHAR(100)",
    "inbox ALTER received_at TYPE timestamp": "received_at has type TIMESTAMP WITHOUT TIME ZONE",
    "inbox ALTER consumer DROP NOT NULL": "consumer allows NULL",
    "inbox ALTER processed_at SET NOT NULL": "processed_at does not allow NULL",
    "inbox ALTER state DROP DEFAULT": "state has no default",
    "inbox ALTER id DROP IDENTITY": "id does not generate its values",
    "inbox ADD place point NOT NULL": "place is not in the spec, and is NOT NULL without a default",
    "inbox DROP CONSTRAINT pk_inbox": "no primary key on (id)",
}
MYSQL_DRIFT = {
    "inbox MODIFY message_id varchar(100) NOT NULL": "message_id does not have the collation utf8mb4_",
    "inbox MODIFY id bigint NOT NULL": "id does not generate its values",
    "inbox MODIFY received_at datetime NOT NULL": "received_at has type DATETIME, expected DATETIME(6)",
    "inbox DROP INDEX ix_orders_unfinished": "table inbox has no index on (",
    "orders_dead_letters DROP INDEX {identity_key}": "needs a unique key on (identity), but has none",
}


@pytest.mark.parametrize(
    ("on", "drift"), [("postgresql", POSTGRESQL_DRIFT), ("mariadb", MYSQL_DRIFT), ("mysql", MYSQL_DRIFT)]
)
def test_all_drift_is_reported_in_one_run(deployment, drift):
    deployment.create(FULL)
    identity_key = load(deployment.spec).letters.identity_key
    deployment.sql(*(f"ALTER TABLE {change.format(identity_key=identity_key)}" for change in drift))
    found = [line for line in deployment.diagnostics() if line.startswith(("V702", "V701 key"))]
    assert len(found) == len(drift)
    for description in drift.values():
        assert description in "\n".join(found)


@pytest.mark.parametrize("on", ["postgresql"])
def test_an_unsettled_key_change_is_not_drift(deployment):
    spec = "inbox: orders\nruntime: copy\ndialects: [postgresql]\nconsumers: [credit]\n"
    deployment.repository.new(spec, "--init-alembic")
    deployment.repository.new(spec + "key: {message_id: uuid, source: {type: ascii(40), backfill: shop}}\n")
    deployment.repository.alembic(deployment.url, "upgrade head")
    assert deployment.verify().output == "orders.yaml: no problems found\n"
    deployment.repository.inboxgen("new", "orders.yaml", "--settled")
    (old_key,) = deployment.diagnostics()
    assert old_key.startswith("V701 other-key: table inbox has the unique key ix_inbox_message_id_consumer, ")


@pytest.mark.parametrize("on", ["postgresql"])
def test_an_adopted_table_keeps_its_own_columns(deployment):
    deployment.create(SMALLEST + "table: {name: inbox, was: inbox}\n")
    deployment.sql("ALTER TABLE inbox ADD payload text, ALTER consumer TYPE text, ALTER id TYPE int")
    deployment.sql("ALTER TABLE inbox ADD CHECK (payload <> ''), ADD parent int REFERENCES inbox (id)")
    assert deployment.diagnostics() == []
    deployment.sql("SELECT setval('inbox_id_seq', 2147483647)")
    assert deployment.diagnostics() == [
        "V701 sequence: the id sequence of table inbox has reached its limit, 2147483647"
    ]
    deployment.sql("ALTER SEQUENCE inbox_id_seq RESTART")
    deployment.sql("ALTER TABLE inbox ALTER consumer TYPE varchar(3)")
    assert deployment.diagnostics() == ["V702 column inbox.consumer holds 3 characters, but a consumer's name has 6"]


@pytest.mark.parametrize("on", ["postgresql"])
@pytest.mark.parametrize("driver", ["psycopg2", "pg8000", "asyncpg"])
def test_a_tenant_with_each_driver(deployment, driver):
    pytest.importorskip(driver)
    deployment.create("inbox: orders\ndialects: [postgresql]\ntable: {schema: per-tenant}\nconsumers: [credit]\n")
    url = deployment.url.set(drivername=f"postgresql+{driver}")
    assert deployment.diagnostics(url=url) == []
    deployment.sql('CREATE SCHEMA "Acme"', "ALTER TABLE inbox SET UNLOGGED", 'ALTER TABLE inbox SET SCHEMA "Acme"')
    assert 'fix: ALTER TABLE "Acme".inbox SET LOGGED' in deployment.verify("--schema", "Acme", url=url).output
    assert "cannot check the schema" in deployment.verify("--schema", "o'brien", url=url).output


@contextmanager
def new_role(deployment):
    name = f"inboxgen_test_{uuid4().hex[:12]}"
    deployment.sql(f"CREATE ROLE {name} LOGIN PASSWORD 'hunter2'")
    try:
        yield deployment.url.set(username=name, password="hunter2")
    finally:
        deployment.sql(f"DROP OWNED BY {name}", f"DROP ROLE {name}")


@pytest.mark.parametrize("on", ["postgresql"])
def test_missing_privileges(deployment):
    deployment.create(SMALLEST)
    with new_role(deployment) as url:
        answer = deployment.verify(url=url)
        assert answer.code == 2 and "SELECT privilege" in answer.output and "hunter2" not in answer.output
        deployment.sql(f"GRANT SELECT ON inbox TO {url.username}")
        assert "V701 rights: permission denied for table inbox" in deployment.diagnostics(url=url)
        deployment.sql(f"GRANT INSERT ON inbox TO {url.username}")
        answer = deployment.verify(url=url)
        assert answer.code == 0 and answer.output.splitlines() == [
            "orders.yaml: unknown[U701]: could not check sequence: insufficient privileges",
            "orders.yaml: 1 unknown result",
        ]


@pytest.mark.parametrize("on", ["sqlite"])
@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("me:hunter2", "is not of the form"),
        ("postgresql+nodriver://me:hunter2@/shop?host={folder}", "unknown driver"),
        ("postgresql+psycopg://me:hunter2@/shop?host={folder}", "cannot connect"),
        ("sqlite:///absent.db", "does not exist"),
        ("sqlite:///orders.yaml", "not a database"),
    ],
)
def test_an_unusable_url_gives_one_error(deployment, tmp_path, url, message):
    deployment.create(SMALLEST)
    answer = deployment.verify(url=url.format(folder=tmp_path))
    assert answer.code == 2 and answer.output.startswith("Error: ") and message in answer.output
    assert "hunter2" not in answer.output


@pytest.mark.parametrize("on", ["mariadb"])
def test_a_spec_that_does_not_fit_the_url_gives_one_error(deployment):
    assert "no such file" in deployment.verify().output
    deployment.create(SMALLEST)
    assert "applies only to" in deployment.verify("--schema", "acme").output
    assert "no default database" in deployment.verify(url=deployment.url.set(database="")).output
    deployment.spec.write_text(SMALLEST.replace(", mariadb", ""))
    answer = deployment.verify(url=deployment.url.set(drivername="mysql"))
    assert answer.code == 2 and "add mariadb to `dialects`" in answer.output


@pytest.mark.parametrize("on", ["sqlite"])
def test_invalid_spec_is_reported_in_the_chosen_format(deployment):
    deployment.spec.write_text(SMALLEST + "retension: 30d\n")
    result = deployment.verify("--format", "json")
    assert result.code == 2
    assert [entry["code"] for entry in json.loads(result.output)] == ["E201"]


def other_objects(deployment):
    """Return the fix for each difference, all of which must warn against a downgrade."""
    entries = [entry for entry in json.loads(deployment.verify("--format", "json").output) if entry["code"] == "V702"]
    for entry in entries:
        assert "Do not downgrade" in entry["why"] and "pending" not in entry["fix"]
    return {entry["what"]: entry["fix"] for entry in entries}


@pytest.mark.parametrize(
    ("on", "table"), [*((on, "orders_dead_letters") for on in DRIVERS), ("postgresql", "inbox"), ("mysql", "inbox")]
)
def test_somebody_elses_table(deployment, on, table):
    deployment.create(FULL)
    deployment.sql(f"DROP TABLE {table}", f"CREATE TABLE {table} (id integer PRIMARY KEY, snapshot text)")
    ((what, fix),) = other_objects(deployment).items()
    assert what.startswith(f"the definition of table {table} differs: it has the columns (snapshot) and lacks (")
    assert fix.startswith("Rename that table")
    assert [line[:4] for line in deployment.diagnostics()] == ["U701", "V702"]
    statements = [sql for sql in create_statements(load(deployment.spec), Dialect(on)) if table in sql]
    deployment.sql(f"ALTER TABLE {table} RENAME TO history", *statements)
    assert deployment.diagnostics() == []


@pytest.mark.parametrize("on", DRIVERS)
def test_somebody_elses_column_and_index(deployment, on):
    deployment.create(FULL)
    is_mysql = on in ("mysql", "mariadb")
    deployment.sql(
        "ALTER TABLE inbox DROP COLUMN reason",
        "ALTER TABLE inbox ADD reason integer",
        "CREATE TABLE orders (id integer)",
        f"DROP INDEX ix_orders_unfinished {'ON inbox' if is_mysql else ''}",
        f"CREATE INDEX ix_orders_unfinished ON {'inbox' if is_mysql else 'orders'} (id)",
    )
    column, index = other_objects(deployment)
    assert column.startswith("column inbox.reason has type INTEGER")
    detail = "not on (state, id)" if is_mysql else "on table orders instead of inbox"
    assert index == f"the definition of index ix_orders_unfinished differs: it is {detail}"


@pytest.mark.parametrize("on", ["postgresql", "mariadb", "mysql"])
def test_somebody_elses_key_column(deployment, on):
    wider = SMALLEST + "key: {message_id: uuid, source: {type: ascii(40), backfill: shop}}\n"
    runs = [(SMALLEST, "--init-alembic"), (wider,)]
    copy_generated(deployment.repository.root, *runs)
    deployment.repository.alembic(deployment.url, "upgrade head")
    assert deployment.diagnostics() == []
    deployment.sql("ALTER TABLE inbox ALTER source SET DEFAULT 'web'")
    assert list(other_objects(deployment)) == ["column inbox.source does not default to 'shop'"]
    copy_generated(deployment.repository.root, *runs, (wider, "--settled"))
    change = "ALTER source DROP NOT NULL" if on == "postgresql" else "MODIFY source varchar(40)"
    deployment.sql(f"ALTER TABLE inbox {change}")
    assert "set it to the `backfill` value" in other_objects(deployment)["column inbox.source allows NULL"]


@pytest.mark.parametrize("on", DRIVERS)
@pytest.mark.parametrize("key", ["message_id: string(200)", "event_id: string(100)"])
def test_a_pending_change_is_not_mistaken_for_somebody_elses_object(deployment, key):
    deployment.create(FULL)
    deployment.spec.write_text(FULL.replace("message_id: string(100)", key))
    output = deployment.verify().output
    if deployment.url.get_backend_name() == "sqlite" and key == "message_id: string(200)":
        assert output == "orders.yaml: no problems found\n"  # A widening changes nothing there.
    else:
        assert "is pending" in output and "another application" not in output


@pytest.mark.parametrize("on", ["postgresql"])
def test_no_fix_alters_somebody_elses_state_column(deployment):
    deployment.create(FULL)
    deployment.sql("ALTER TABLE inbox ALTER state TYPE text, ALTER state SET DEFAULT 'new'")
    (difference,) = other_objects(deployment)
    assert deployment.diagnostics() == [f"V702 {difference}"]


@pytest.mark.parametrize("on", DRIVERS)
def test_a_database_from_create_all_has_no_diagnostics(deployment):
    deployment.spec.write_text(FULL)
    metadata = MetaData()
    generated(FULL).models.include_in_create_all(metadata)
    metadata.create_all(autocommit_engine(deployment.url))
    assert deployment.diagnostics() == []


@pytest.mark.parametrize("on", ["postgresql"])
def test_the_fix_for_the_outboxs_sequence_keeps_the_order(deployment):
    """Logical replication copies the rows that are waiting, but not their sequence."""
    deployment.create(WITH_OUTBOX)
    package = generated(WITH_OUTBOX)
    engine = create_engine(deployment.url)
    sessions = sessionmaker(engine)

    def publish(step):
        with sessions.begin() as session:
            package.outbox.publish(session, package.Paid(account="a", step=step))

    deployment.sql("ALTER TABLE orders_outbox ALTER seq RESTART WITH 100")
    publish(1)
    deployment.sql("ALTER TABLE orders_outbox ALTER seq RESTART WITH 1")
    (lagging,) = json.loads(deployment.verify("--format", "json").output)
    assert lagging["what"] == "sequence: the id sequence of table orders_outbox is behind the highest id, 100"
    with new_role(deployment) as consumer:
        grants = ("SELECT, INSERT ON inbox", "INSERT ON orders_outbox")
        deployment.sql(*(f"GRANT {grant} TO {consumer.username}" for grant in grants))
        assert deployment.verify(url=consumer).code == 0
    deployment.sql(lagging["fix"])
    assert deployment.diagnostics() == []
    publish(2)
    steps = []
    package.outbox.relay_once(sessions, lambda message: steps.append(json.loads(message.body)["step"]))
    engine.dispose()
    assert steps == [1, 2]


@pytest.mark.parametrize("on", ["postgresql"])
@pytest.mark.parametrize(("next_id", "lags"), [(7, True), (8, False)])
def test_an_unused_sequence_is_judged_by_its_next_id(deployment, next_id, lags):
    deployment.create(SMALLEST)
    deployment.sql(
        "INSERT INTO inbox (id, message_id, consumer, received_at, processed_at) OVERRIDING SYSTEM VALUE "
        "VALUES (7, gen_random_uuid(), 'credit', now(), now())",
        f"SELECT setval('inbox_id_seq', {next_id}, false)",
    )
    lagging = ["V701 sequence: the id sequence of table inbox is behind the highest id, 7"]
    assert deployment.diagnostics() == (lagging if lags else [])


@pytest.mark.parametrize("on", ["postgresql", "mysql", "mariadb"])
def test_a_missing_delete_privilege_is_reported_until_a_role_has_it(deployment, on, tmp_path):
    with database(on, tmp_path) as server:
        deployment.url, user = server.owner, server.runtime.username
        deployment.create(SMALLEST + "hold_cursor: false\n")
        deployment.sql(f"GRANT SELECT, INSERT ON inbox TO {user}")

        def fixes():
            entries = json.loads(deployment.verify("--format", "json", url=server.runtime).output)
            return [(entry["code"], entry["fix"]) for entry in entries if entry["what"].startswith("rights")]

        ((code, fix),) = fixes()
        assert code == "V701"
        role = f"{user}_role"
        deployment.sql(f"CREATE ROLE {role}")
        try:
            deployment.sql(fix.replace("<user>", role), f"GRANT {role} TO {user}")
            if on != "postgresql":
                deployment.sql(f"SET DEFAULT ROLE {role} {'TO' if on == 'mysql' else 'FOR'} {user}")
            assert fixes() == []
        finally:
            deployment.sql(*([f"DROP OWNED BY {role}"] if on == "postgresql" else []), f"DROP ROLE {role}")


@pytest.mark.parametrize("on", ["postgresql"])
def test_a_serial_id_needs_a_privilege_on_its_sequence(deployment):
    deployment.create(SMALLEST + "migrations: none\n")
    deployment.sql("ALTER TABLE inbox DROP id, ADD id bigserial PRIMARY KEY")
    with new_role(deployment) as url:
        deployment.sql(f"GRANT SELECT, INSERT ON inbox TO {url.username}")
        entries = json.loads(deployment.verify("--format", "json", url=url).output)
        (problem,) = (entry for entry in entries if entry["code"] == "V701")
        assert problem["what"] == "rights: permission denied for sequence public.inbox_id_seq"
        deployment.sql(problem["fix"].replace("<user>", url.username))
        assert deployment.verify(url=url).code == 0


@pytest.mark.parametrize("on", ["sqlite"])
def test_the_rows_of_a_removed_consumer_are_still_judged(deployment):
    spec = SMALLEST.replace("runtime: copy", "migrations: none")
    assert deployment.repository.new(spec.replace("[credit]", "[credit, email]")).code == 0
    assert deployment.repository.new(spec).code == 0
    deployment.create(spec)
    deployment.sql("INSERT INTO inbox (message_id, consumer, received_at) VALUES ('m1', 'email', CURRENT_TIMESTAMP)")
    assert deployment.diagnostics() == ["V701 unprocessed: consumer email has unprocessed rows, 1 in all"]


@pytest.mark.parametrize("on", DRIVERS)
def test_only_the_rows_of_the_specs_consumers_are_judged(deployment):
    consumers = "consumers: {credit: {stored_as: former}}\nkey: {message_id: string(9)}\nmigrations: none"
    deployment.create(SMALLEST.replace("consumers: [credit]", consumers))
    insert = "INSERT INTO inbox (message_id, consumer, received_at) VALUES ('m1', '{}', CURRENT_TIMESTAMP)"
    deployment.sql(insert.format("erp-sync"))
    assert deployment.diagnostics() == []
    deployment.sql(insert.format("former"))
    assert deployment.diagnostics() == ["V701 unprocessed: consumer former has unprocessed rows, 1 in all"]
