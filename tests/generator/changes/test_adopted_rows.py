"""Rows that another application wrote are never mistaken for processed messages."""

import json
from uuid import uuid4

import pytest
from sqlalchemy import NullPool, create_engine, text

from inboxgen.dialects import DATABASES
from inboxgen.model import Dialect
from inboxgen.spec import load
from inboxgen.targets.package.operations.purge import BATCH
from inboxgen.targets.sql.purge import purge_scripts
from tests.generator.changes.adopted_table import (
    INSTANT,
    KEY,
    SPEC,
    create,
    generate,
    insert,
    refusal,
    rejected,
    unique_keys,
)
from tests.generator.changes.adoption_clients import run_in_client, sql_file
from tests.generator.changes.databases import except_on, url_of
from tests.generator.changes.upgrading import up
from tests.runtime.operations.conftest import call
from tests.support.generated import generated
from tests.support.printed import printed_command, run_command
from tests.support.repositories import count, execute

__all__ = ["call"]

TABLE = "processed_messages"
WITH_RETENTION = SPEC + "retention: 30d\n"


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    return generate(tmp_path_factory.mktemp("adoption"))


def create_with_nullable_times(engine):
    return create(engine).replace(f"created_at {INSTANT[engine]} NOT NULL", f"created_at {INSTANT[engine]}")


@except_on("mysql")
def test_the_checks_hold_online_offline_and_in_the_sql_file(repository, url):
    engine = url.get_backend_name()
    offline = repository.alembic(url, "upgrade head --sql").stdout
    scripts = (offline, sql_file(repository, url))
    cases = [
        (create(engine), "done_at = NULL", f"-x adopt_unprocessed={TABLE} to Alembic. Found 2 for credit."),
        (create(engine), "handler = 'Credit'", f"adopt_unknown_consumers={TABLE} to Alembic. Found 2 for Credit."),
        (create(engine), "message_id = 'm1'", "keep the oldest. Found 2 for m1, credit."),
        (create_with_nullable_times(engine), "created_at = NULL", "Column created_at is "),
        (create(engine).replace("handler", "other"), "", "Column handler is missing. Make it "),
    ]
    for table, assignment, expected in cases:
        execute(url, table)
        if assignment:
            insert(url, ("m1", "credit"), ("m2", "credit"), ("m3", "email"))
            execute(url, f"UPDATE {TABLE} SET {assignment} WHERE handler = 'credit'")
        for script in scripts:
            assert expected in run_in_client(url, script)
            assert KEY not in unique_keys(url)
        # This also shows that the offline script did not stamp the revision.
        assert expected in rejected(repository, url)
        execute(url, f"DROP TABLE {TABLE}", "DROP TABLE IF EXISTS alembic_version")
    for script in scripts:
        execute(url, f"DROP TABLE IF EXISTS {TABLE}", create(engine))
        insert(url, ("m1", "credit"))
        assert not run_in_client(url, script)
        assert KEY in unique_keys(url)


def test_a_missing_table_is_not_reported_as_missing_columns(repository, url):
    for error in (refusal(repository, url), run_in_client(url, sql_file(repository, url))):
        assert f"Table {TABLE} is missing. This revision only adopts it, so create it first." in error
        assert "Column id is missing" not in error
    execute(url, create(url.get_backend_name()))
    assert not run_in_client(url, sql_file(repository, url))


@except_on("mariadb")
def test_each_override_lifts_only_its_own_check(repository, url):
    execute(url, create(url.get_backend_name()))
    insert(url, ("m1", "retired"))
    execute(url, f"UPDATE {TABLE} SET done_at = NULL")
    unprocessed = f"-x adopt_unprocessed={TABLE}"
    unknown = f"-x adopt_unknown_consumers={TABLE}"
    for given, other in ((unprocessed, unknown), (unknown, unprocessed)):
        error = rejected(repository, url, given)
        assert (other in error, given in error) == (True, False)
    offline = repository.alembic(url, f"{unprocessed} {unknown} upgrade head --sql").stdout
    execute(url, "DROP TABLE IF EXISTS alembic_version")
    assert not run_in_client(url, offline)
    assert count(url, "alembic_version") == 1
    up(repository, url, "downgrade base", f"{unprocessed} {unknown} upgrade head", "check")


@pytest.mark.parametrize("message", ["`; DROP TABLE processed_messages; -- ", "it's 100% {é} \\ :a $$ \U0001f600"])
def test_a_value_from_a_row_stays_text_in_the_refusal(repository, url, message):
    execute(url, create(url.get_backend_name()))
    insert(url, ("m1", "credit"), ("m2", "credit"))
    with create_engine(url, poolclass=NullPool).begin() as connection:
        connection.execute(text(f"UPDATE {TABLE} SET message_id = :message"), {"message": message})
    # MySQL's errors cannot hold an emoji.
    expected = f"Found 2 for {message.rstrip(chr(0x1F600))}"
    assert expected in run_in_client(url, sql_file(repository, url), keep_going=True).replace("''", "'")
    assert count(url, TABLE) == 2


def test_binary_keys_are_shown_in_hexadecimal(tmp_path, url):
    repository = generate(tmp_path, SPEC.replace("string(100)", "bytes(8)"))
    engine = url.get_backend_name()
    column = DATABASES[Dialect(engine)].column_type(repository.inbox().key[0].type)
    execute(url, create(engine, key=f"{column} NOT NULL"))
    insert(url, ("m1", "credit"), ("m2", "credit"))
    with create_engine(url, poolclass=NullPool).begin() as connection:
        connection.execute(text(f"UPDATE {TABLE} SET message_id = :message"), {"message": b"\xff\x00\x60"})
    assert "ff0060, credit." in refusal(repository, url).lower()


def test_row_level_security_is_refused(repository, request):
    url = url_of(request, "postgresql")
    owner = f"owner_{uuid4().hex}"
    execute(url, create("postgresql"), f"CREATE USER {owner} PASSWORD 'owner'")
    insert(url, ("m1", "retired"))
    try:
        execute(
            url,
            f"GRANT CREATE ON SCHEMA public TO {owner}",
            f"ALTER TABLE {TABLE} OWNER TO {owner}, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
        )
        as_owner = url.set(username=owner, password="owner")
        assert f"Row-level security applies to {TABLE}. Use a role with BYPASSRLS." in rejected(repository, as_owner)
        execute(url, f"ALTER USER {owner} BYPASSRLS")
        assert "Found 1 for retired." in rejected(repository, as_owner)
    finally:
        execute(url, f"DROP OWNED BY {owner}", f"DROP USER {owner}")


def test_stored_as_and_amend_resolve_an_unknown_consumer(tmp_path, sqlite_url):
    repository = generate(tmp_path)
    execute(sqlite_url, create("sqlite"))
    insert(sqlite_url, ("m1", "Shop.CreditHandler"))
    command = printed_command(rejected(repository, sqlite_url), "inboxgen new")
    spec = SPEC.replace("[credit, email]", "{credit: {stored_as: Shop.CreditHandler}, email: {}}")
    (tmp_path / "orders.yaml").write_text(spec)
    run_command(command.replace("SPEC", "orders.yaml"), cwd=tmp_path)
    up(repository, sqlite_url, "upgrade head", "check")


def test_a_stored_name_stays_text_in_the_check(tmp_path, url):
    name = "Shop\\Crédit's $inbox$ {advice} :a %s \\"
    consumers = json.dumps({"credit": {"stored_as": name}})
    repository = generate(tmp_path, SPEC.replace("[credit, email]", consumers))
    execute(url, create(url.get_backend_name()))
    insert(url, ("m1", "credit"))
    assert "stored_as" in refusal(repository, url)
    with create_engine(url, poolclass=NullPool).begin() as connection:
        connection.execute(text(f"UPDATE {TABLE} SET handler = :name"), {"name": name})
    assert not run_in_client(url, sql_file(repository, url))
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
    monkeypatch.setattr(package.operations.purge.PURGER, "batch_size", 10)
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
