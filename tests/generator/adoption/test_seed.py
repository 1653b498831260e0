"""The generated `seed` command, and the cutover that it supports."""

import re
from uuid import uuid4

import pytest
from sqlalchemy import event, select, text
from sqlalchemy.exc import ProgrammingError

from inboxgen.model import Dialect
from inboxgen.schema import create_statements
from inboxgen.spec import load
from inboxgen.targets.package.operations.purge import BATCH
from inboxgen.targets.sql.purge import purge_scripts
from inboxgen.targets.sql.seed import seed_scripts
from tests.generator.adoption.inboxes import install, is_new, sessions_for
from tests.generator.adoption.seed_table import CREATE, INSERT, SEED, SPEC, WITHOUT_SEED, row, uuid
from tests.generator.changes.adoption_clients import run_in_client
from tests.generator.changes.databases import url_of
from tests.generator.spec.specs import load_text
from tests.support.generated import generated
from tests.support.repositories import Repository, count, execute


def prepare(url, rows, spec=SPEC):
    execute(url, CREATE)
    with sessions_for(url).begin() as session:
        session.execute(INSERT, rows)
    return install(spec, url)


@pytest.fixture
def inbox(tmp_path):
    (tmp_path / "orders.yaml").write_text(SPEC)
    return load(tmp_path / "orders.yaml")


def test_every_row_is_copied_or_counted(url, call):
    rows = [
        row(1, event_id=str(uuid(1)).upper()),
        row(2, event_id=uuid(2).hex, id=1),
        row(3, event_id=f"{{{uuid(3)}}}", id=1, status=" :ok"),
        row(1, handler="email", time="2024-03-05T01:00:00+02:00"),
        row(4, event_id=str(uuid(1))),
        row(5, status="failed"),
        row(6, status=None),
        row(7, event_id="order-7"),
        row(8, event_id=None),
        row(9, handler="retired"),
    ]
    package = prepare(url, rows)
    first = call(package, url, "seed", "--page-size", "2", "--json")
    expected = {"rows": 10, "copied": 4, "present": 1, "unprocessed": 2, "invalid_key": 2, "unknown_consumer": 1}
    assert first.code == 1, first
    assert {name: first.data[name] for name in expected} == expected
    again = call(package, url, "seed").out
    assert all(part in again for part in ("0 copied, 5 already", "'order-7'", "unknown consumer 'retired'"))
    zone = "+00" if url.get_backend_name() == "postgresql" else ""
    assert count(url, "inbox", f"processed_at = '2024-03-04 23:00:00.000000{zone}'") == 1
    assert [number for number in range(1, 7) if is_new(package, url, "credit", message_id=uuid(number))] == [4, 5, 6]
    assert count(url, "handled") == len(rows)


@pytest.mark.parametrize("engine", ["postgresql", "mariadb", "mysql"])
def test_cutover_includes_a_late_commit(engine, request, call):
    url = url_of(request, engine)
    package = prepare(url, [row(1), row(3), row(4, status="pending")])
    with sessions_for(url).begin() as old_consumer:
        old_consumer.execute(INSERT, row(2))
        old_consumer.execute(text("UPDATE handled SET status = 'done' WHERE id = 4"))
        assert "3 rows read: 2 copied" in call(package, url, "seed").out

    assert "1 copied" in call(package, url, "seed", "--skip", "3").out
    resumed = call(package, url, "seed", "--verify")
    assert resumed.code == 1
    assert "1 missing" in resumed.out

    assert "1 copied" in call(package, url, "seed").out
    assert call(package, url, "seed", "--verify").code == 0
    assert [number for number in range(1, 6) if is_new(package, url, "credit", message_id=uuid(number))] == [5]


def test_stored_placeholder_is_copied(sqlite_url, call):
    package = prepare(sqlite_url, [row(1, event_id="None")], SPEC + "key: {message_id: string(40)}\n")
    assert call(package, sqlite_url, "seed").code == 0
    assert count(sqlite_url, "inbox", "message_id = 'None'") == 1


def test_failed_run_can_be_resumed(sqlite_url, call):
    package = prepare(sqlite_url, [row(number) for number in range(7)])
    execute(sqlite_url, "CREATE TRIGGER stop AFTER INSERT ON inbox WHEN NEW.id = 6 BEGIN SELECT RAISE(FAIL, 'no'); END")
    failed = call(package, sqlite_url, "seed", "--page-size", "2")
    assert failed.code == 3
    assert "--skip 4" in failed.err
    execute(sqlite_url, "DROP TRIGGER stop")
    assert "3 rows read: 3 copied" in call(package, sqlite_url, "seed", "--skip", "4").out
    assert count(sqlite_url, "inbox") == 7


def test_page_is_retried_if_a_consumer_claims_one_of_its_keys(url):
    package = prepare(url, [row(1), row(2)])
    sessions = sessions_for(url)

    @event.listens_for(sessions.kw["bind"], "before_execute")
    def claim_first(connection, statement, *_):
        if statement.is_insert:
            is_new(package, url, "credit", message_id=uuid(2))

    total = package.seed(sessions)
    assert (total.copied, total.present) == (1, 1)


@pytest.mark.parametrize("how", ["command", "script"])
def test_purge_finds_old_markers_after_recent_ones(how, url, inbox):
    recent = [row(number) for number in range(BATCH + 1)]
    package = prepare(url, [*recent, row(BATCH + 1, time="2020-01-01")])
    assert package.seed(sessions_for(url)).copied == len(recent) + 1
    engine = url.get_backend_name()
    if how == "command":
        package.purge(sessions_for(url))
    else:
        (script,) = (file.text for file in purge_scripts(inbox) if f"/{engine}/" in file.path)
        assert not run_in_client(url, script + ("CALL purge_orders();" if engine in ("mysql", "mariadb") else ""))
    assert count(url, "inbox") == len(recent)


def test_seed_and_purge_with_an_extra_column(url):
    extra = "extra_columns: {status: string(20)}\n"  # The old table has a column of this name, which is not copied.
    package = prepare(url, [row(1), row(2), row(3, time="2020-01-01")], SPEC + extra)
    sessions, marker = sessions_for(url), package.Marker

    def deliver(number, status):
        return is_new(package, url, "credit", message_id=uuid(number), status=status)

    def stored():
        with sessions() as session:
            return dict(session.execute(select(marker.message_id, marker.status)).all())

    assert deliver(1, "paid")
    total = package.seed(sessions)
    assert (total.copied, total.present) == (2, 1)
    assert package.seed(sessions, verify=True).is_complete
    assert not any(deliver(number, "late") for number in (1, 2, 3))
    assert stored() == {uuid(1): "paid", uuid(2): None, uuid(3): None}

    assert package.purge(sessions).rows == 1
    for purging in (package, generated(f"{WITHOUT_SEED}{extra}runtime: none\n")):
        assert deliver(3, "old")
        execute(url, "UPDATE inbox SET received_at = '2020-01-01', processed_at = '2020-01-01' WHERE status = 'old'")
        assert purging.purge(sessions).rows == 1
        assert stored() == {uuid(1): "paid", uuid(2): None}


def normalized(sql):
    """Remove what depends on the driver: the parameter style, parameter casts and doubled percent signs."""
    sql = re.sub(r"::(UUID|INTEGER|TIMESTAMP WITH TIME ZONE|VARCHAR( COLLATE \"C\")?)", "", sql)
    sql = re.sub(r"%\(\w+\)s|%s|(?<=[ (]):\w+", "?", sql)
    sql = re.sub(r"UNHEX\('[0-9a-f]*'\)", "UNHEX(?)", sql)  # BinaryText renders a list's items at execution
    return " ".join(sql.replace("%%", "%").split())


def test_golden_sql_is_exactly_what_the_driver_executes(url, inbox):
    package = prepare(url, [row(1), row(2, status="failed")])
    sessions = sessions_for(url)
    executed = set()

    @event.listens_for(sessions.kw["bind"], "before_cursor_execute")
    def record(connection, cursor, sql, *_):
        executed.add(normalized(sql))

    package.seed(sessions, page_size=1)
    package.seed(sessions, verify=True)
    (script,) = (file.text for file in seed_scripts(inbox) if f"/{url.get_backend_name()}/" in file.path)
    statements = re.sub(r"(?m)^--.*", "", script).split(";")[:-1]
    assert executed == set(map(normalized, statements))


def test_each_tenant_is_seeded_from_its_own_table(request, call):
    url = url_of(request, "postgresql")
    spec = SPEC.replace(", sqlite, mysql, mariadb", "") + "table: {schema: per-tenant}\n"
    package = prepare(url, [row(1)], spec)
    execute(url, 'CREATE SCHEMA "Acme Ltd"')
    with sessions_for(url).begin() as session:
        session.execute(text('SET LOCAL search_path = "Acme Ltd"'))
        session.execute(text(CREATE))
        session.execute(INSERT, [row(2), row(3)])
        package.Marker.metadata.create_all(session.connection())

    assert "2 copied" in call(package, url, "seed", "--schema", "Acme Ltd", "--page-size", "1").out
    assert call(package, url, "seed", "--schema", "Acme Ltd", "--verify").code == 0
    assert count(url, "inbox") == 0
    assert "1 copied" in call(package, url, "seed").out


def test_tenants_cannot_share_a_source(tmp_path):
    spec = SPEC.replace(", sqlite", "") + "  schema: shared\ntable: {schema: per-tenant}\n"
    result = Repository(tmp_path).new(spec)
    assert result.code == 2
    assert "`seed.schema` cannot be combined" in result.output


def test_rows_hidden_by_a_policy_are_an_error(request):
    url = url_of(request, "postgresql")
    package = prepare(url, [row(1)])
    role = f"seeder_{uuid4().hex}"
    execute(url, f"CREATE ROLE {role}")
    try:
        execute(url, f"GRANT ALL ON handled, inbox TO {role}", "ALTER TABLE handled ENABLE ROW LEVEL SECURITY")
        sessions = sessions_for(url.update_query_dict({"options": f"-c role={role}"}))
        with pytest.raises(ProgrammingError, match="row-level security"):
            package.seed(sessions, verify=True)
    finally:
        execute(url, f"DROP OWNED BY {role}", f"DROP ROLE {role}")


def test_partitions_fingerprints_results_and_external_effects(request, tmp_path):
    spec = """\
inbox: orders
dialects: [postgresql]
table: {partition: {by: message_id, count: 2}}
broker: {kind: none, lock_duration: 5m}
messages: {Paid: {cents: int}, Receipt: {number: int}}
consumers:
  credit: {handles: Paid, fingerprint: all, result: Receipt}
  email: {effect: external, lease: 1m}
"""
    url = url_of(request, "postgresql")
    execute(url, *create_statements(load_text(tmp_path, spec), Dialect.POSTGRESQL))
    package = prepare(url, [row(1), row(1, handler="email")], spec + SEED)
    sessions = sessions_for(url)
    assert package.seed(sessions).copied == 2
    assert count(url, "ONLY inbox") == 0

    key = package.MessageKey(message_id=uuid(1))
    credit = package.consume_credit(sessions, key, package.messages.Paid(cents=1))
    assert (credit.outcome, credit.result) == (package.Outcome.DUPLICATE, None)
    assert package.consume_email(sessions, key, {}).outcome is package.Outcome.DUPLICATE


@pytest.mark.parametrize("driver", ["postgresql+asyncpg", "postgresql+psycopg2", "postgresql+pg8000", "mysql+asyncmy"])
def test_other_drivers_and_a_composite_key(driver, request, call):
    engine, _, module = driver.partition("+")
    pytest.importorskip(module)
    spec = SPEC.replace("{message_id: event_id}", "{event_id: event_id, number: id}")
    spec += "key: {event_id: digest, number: bigint}\n" + ("api: async\n" if module in ("asyncpg", "asyncmy") else "")
    url = url_of(request, engine)
    package = prepare(url, [row(1), row(2), row(3, status=" :ok")], spec)
    assert "3 copied" in call(package, url.set(drivername=driver), "seed", "--page-size", "2").out
    assert call(package, url.set(drivername=driver), "seed", "--verify").code == 0


def test_caller_transaction_mode_has_the_function(sqlite_url):
    package = prepare(sqlite_url, [row(1)], SPEC.replace("retention: 30d", "transaction: caller"))
    assert package.seed(sessions_for(sqlite_url)).is_complete
    key = package.MessageKey(message_id=uuid(1))
    with sessions_for(sqlite_url).begin() as session, package.deduplicate_credit(session, key) as is_first:
        assert not is_first


@pytest.mark.parametrize(
    ("statement", "arguments", "expected"),
    [
        ("DROP TABLE handled", (), "no such table: handled. Check `seed`"),
        ("ALTER TABLE handled RENAME id TO number", (), "no such column"),
        ("UPDATE handled SET id = NULL", (), "`seed.page_by` is NULL"),
        ("SELECT 1", ("--verify", "--skip", "1"), "cannot skip any"),
        ("SELECT 1", ("--skip", "2"), "the table has fewer"),
        ("SELECT 1", ("--page-size", "0"), "must be positive"),
    ],
)
def test_errors_write_nothing(statement, arguments, expected, sqlite_url, call):
    package = prepare(sqlite_url, [row(1)])
    execute(sqlite_url, statement)
    result = call(package, sqlite_url, "seed", *arguments)
    assert result.code > 1
    assert expected in result.err
    assert count(sqlite_url, "inbox") == 0


def test_removing_seed_needs_no_migration(tmp_path):
    repository = Repository(tmp_path)
    assert "python -m orders_inbox seed" in repository.new(SPEC, "--init-alembic").output
    assert list(tmp_path.rglob("seed*"))
    assert repository.new(WITHOUT_SEED).code == 0
    assert not list(tmp_path.rglob("seed*"))
    assert len(list(tmp_path.glob("migrations/versions/*.py"))) == 1
