"""Rows that another application wrote are never mistaken for processed messages."""

import json

import pytest
from sqlalchemy import NullPool, create_engine, text

from inboxgen.spec import load
from inboxgen.targets.package.operations.purge import BATCH
from inboxgen.targets.sql.purge import purge_scripts
from tests.changes.repositories import Repository, count, execute
from tests.changes.test_adoption import INSTANT, KEY, SPEC, create, insert, rejected, unique_keys
from tests.changes.test_upgrade import up
from tests.conftest import missing
from tests.generated import generated
from tests.migrations.clients import run_script
from tests.migrations.databases import Database
from tests.operations.conftest import call
from tests.servers import NoServer

__all__ = ["call"]

TABLE = "processed_messages"
WITH_RETENTION = SPEC + "retention: 30d\n"


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    repository = Repository(tmp_path_factory.mktemp("adoption"))
    assert repository.new(SPEC, "--init-alembic").code == 0
    return repository


def run_in_client(url, script):
    try:
        return run_script(Database(url.get_backend_name(), url, url), script)
    except NoServer as error:
        missing(str(error))


def create_with_nullable_times(engine):
    return create(engine).replace(f"created_at {INSTANT[engine]} NOT NULL", f"created_at {INSTANT[engine]}")


def test_the_checks_hold_online_offline_and_in_the_sql_file(repository, url):
    engine = url.get_backend_name()
    offline = repository.alembic(url, "upgrade head --sql").stdout
    (sql_file,) = repository.root.glob(f"golden/orders/{engine}/**/*take_over_inbox.sql")
    cases = [
        (create(engine), "done_at = NULL", ("whose done_at is NULL", "credit, 2")),
        (create(engine), "handler = 'Credit'", ("stored_as", "Credit, 2")),
        (create_with_nullable_times(engine), "created_at = NULL", ("created_at allows NULL",)),
    ]
    for table, assignment, expected in cases:
        execute(url, table)
        insert(url, ("m1", "credit"), ("m2", "credit"), ("m3", "email"))
        execute(url, f"UPDATE {TABLE} SET {assignment} WHERE handler = 'credit'")
        for script in (offline, sql_file.read_text()):
            assert run_in_client(url, script)
            assert KEY not in unique_keys(url)
        # This also shows that the offline script did not stamp the revision.
        error = rejected(repository, url)
        assert all(part in error for part in expected), error
        execute(url, f"DROP TABLE {TABLE}", "DROP TABLE IF EXISTS alembic_version")
    for script in (offline, sql_file.read_text()):
        execute(url, f"DROP TABLE IF EXISTS {TABLE}", create(engine))
        insert(url, ("m1", "credit"))
        assert not run_in_client(url, script)
        assert KEY in unique_keys(url)


def test_each_override_lifts_only_its_own_check(repository, sqlite_url):
    execute(sqlite_url, create("sqlite"))
    insert(sqlite_url, ("m1", "retired"))
    execute(sqlite_url, f"UPDATE {TABLE} SET done_at = NULL")
    unprocessed = f"-x adopt_unprocessed={TABLE}"
    unknown = f"-x adopt_unknown_consumers={TABLE}"
    assert unknown in repository.alembic(sqlite_url, f"{unprocessed} upgrade head").stderr
    assert unprocessed in repository.alembic(sqlite_url, f"{unknown} upgrade head").stderr
    up(repository, sqlite_url, f"{unprocessed} {unknown} upgrade head", "check")


def test_stored_as_and_amend_resolve_an_unknown_consumer(tmp_path, sqlite_url):
    repository = Repository(tmp_path)
    repository.new(SPEC, "--init-alembic")
    execute(sqlite_url, create("sqlite"))
    insert(sqlite_url, ("m1", "Shop.CreditHandler"))
    assert "--amend" in rejected(repository, sqlite_url)
    spec = SPEC.replace("[credit, email]", "{credit: {stored_as: Shop.CreditHandler}, email: {}}")
    amended = repository.new(spec, "--amend")
    assert amended.code == 0, amended.output
    up(repository, sqlite_url, "upgrade head", "check")


def test_a_stored_name_stays_text_in_the_check(tmp_path, url):
    name = "Shop\\Crédit's $inbox$ {advice} :a %s \\"
    consumers = json.dumps({"credit": {"stored_as": name}})
    repository = Repository(tmp_path)
    assert repository.new(SPEC.replace("[credit, email]", consumers), "--init-alembic").code == 0
    execute(url, create(url.get_backend_name()))
    insert(url, ("m1", "credit"))
    assert "stored_as" in rejected(repository, url)
    with create_engine(url, poolclass=NullPool).begin() as connection:
        connection.execute(text(f"UPDATE {TABLE} SET handler = :name"), {"name": name})
    (sql_file,) = tmp_path.glob(f"golden/orders/{url.get_backend_name()}/**/*take_over_inbox.sql")
    assert not run_in_client(url, sql_file.read_text())
    assert KEY in unique_keys(url)


@pytest.fixture
def adopted(url):
    """Return a database whose table was adopted without the checks: 13 of its 16 rows are unprocessed."""
    execute(url, create_with_nullable_times(url.get_backend_name()))
    execute(url, f"CREATE UNIQUE INDEX {KEY} ON {TABLE} (message_id, handler)")
    insert(url, *((f"m{number}", "credit") for number in range(1, 17)))
    execute(url, f"UPDATE {TABLE} SET done_at = NULL WHERE id <= 13")
    execute(url, f"UPDATE {TABLE} SET created_at = NULL WHERE id <= 12 OR id = 14")
    return url


def test_purge_keeps_unprocessed_rows_and_continues_after_them(adopted, call, monkeypatch):
    package = generated(WITH_RETENTION)
    monkeypatch.setattr(package.operations.purge, "BATCH", 10)
    assert call(package, adopted, "stats", "--json").data[0]["can_be_purged"] == 3
    assert call(package, adopted, "purge").out == "3 markers deleted\n"
    assert count(adopted, TABLE) == count(adopted, TABLE, "done_at IS NULL") == 13


def test_the_purge_script_does_the_same(adopted, tmp_path):
    engine = adopted.get_backend_name()
    spec = tmp_path / "orders.yaml"
    spec.write_text(WITH_RETENTION)
    (script,) = (file.text for file in purge_scripts(load(spec)) if f"/{engine}/" in file.path)
    if engine in ("mysql", "mariadb"):
        script += "CALL purge_orders();"
    assert not run_in_client(adopted, script.replace(str(BATCH), "10"))
    assert count(adopted, TABLE) == count(adopted, TABLE, "done_at IS NULL") == 13


def test_probe_and_why_report_unprocessed_rows(adopted, call):
    package = generated(WITH_RETENTION)
    report = call(package, adopted, "probe")
    assert report.code == 1
    assert "unprocessed: consumer credit has unprocessed rows, 13 in all." in report.out
    assert "no-receipt-time: consumer credit has undated rows, 13 in all." in report.out
    states = [call(package, adopted, "why", key, "--json").data[0]["state"] for key in ("m1", "m13", "m14")]
    assert states == ["unprocessed", "unprocessed", "done"]

    execute(adopted, f"DELETE FROM {TABLE} WHERE id <= 14")
    report = call(package, adopted, "probe")
    assert "unprocessed" not in report.out
    assert "no-receipt-time" not in report.out
