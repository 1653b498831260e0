"""Adopting a live table in place, and the errors of `adopt --url`."""

from uuid import uuid4

import pytest

from tests.generator.adoption.inboxes import sessions_for, url_text
from tests.generator.changes.adopted_table import create, generate, insert, refusal
from tests.generator.changes.databases import url_of
from tests.generator.changes.upgrading import SILENT, up
from tests.support.generated import generated
from tests.support.repositories import Repository, execute

TABLE = "processed_messages"
OTHER_COLUMNS = """, body TEXT, tries INT NOT NULL DEFAULT 0, trace VARCHAR(40), parent BIGINT,
    CONSTRAINT one_trace UNIQUE (trace), CONSTRAINT few_tries CHECK (tries < 9),
    CONSTRAINT has_parent FOREIGN KEY (parent) REFERENCES processed_messages (id) ON DELETE CASCADE"""


@pytest.mark.parametrize("runtime", ["copy", "none"])
def test_wide_table_is_adopted_and_autogenerate_leaves_it_alone(url, runtime, inboxgen, tmp_path, monkeypatch):
    engine = url.get_backend_name()
    execute(
        url,
        create(engine, more="" if engine == "sqlite" else OTHER_COLUMNS).replace("(200)", "(256)"),
        f"CREATE UNIQUE INDEX once ON {TABLE} (message_id, handler)",
        f"CREATE INDEX newest ON {TABLE} (created_at DESC, handler)",
    )
    if engine == "postgresql":
        execute(
            url,
            f"ALTER TABLE {TABLE} ALTER handler TYPE text, ALTER created_at SET DEFAULT now()",
            f"ALTER TABLE {TABLE} ADD twice INT GENERATED ALWAYS AS (tries * 2) STORED",
            f"CREATE INDEX traces ON {TABLE} (lower(trace)) WHERE tries > 0",
            f"COMMENT ON COLUMN {TABLE}.handler IS 'A class name'",
        )
    insert(url, ("m1", "Shop.Credit"))
    spec = inboxgen("adopt", "--url", url_text(url), "--table", TABLE).out
    assert "dedup_key: once" in spec
    spec += f"runtime: {runtime}\n"
    repository = Repository(tmp_path)
    assert repository.new(spec, "--init-alembic").code == 0
    env = tmp_path / "migrations/env.py"
    env.write_text(env.read_text().replace("target_metadata=", "compare_server_default=True, target_metadata="))
    assert SILENT in up(repository, url, "upgrade head", "check")
    package = generated(spec)
    monkeypatch.setattr(f"{package.__name__}.handlers.credit.handle", lambda *_: None)
    keys = [package.MessageKey(message_id=key) for key in ("m1", "M1", "M1")]
    outcomes = [package.consume_credit(sessions_for(url), key, {}).outcome.name for key in keys]
    assert outcomes == ["DUPLICATE", "PROCESSED", "DUPLICATE"]


def test_migration_reports_all_mismatches(url, tmp_path):
    table = create(url.get_backend_name(), more=", tenant INT NOT NULL, UNIQUE (message_id)")
    execute(url, table.replace("(200)", "(199)").replace("done_at", "ended_at"))
    error = refusal(generate(tmp_path), url)
    problems = ["(199)", "Column done_at is missing", "the column tenant", "would reject valid claims"]
    # An error of MySQL has room for only one.
    expected = problems[:1] if url.get_backend_name() in ("mysql", "mariadb") else problems
    assert all(part in error for part in expected), error


def test_trigger_that_discards_rows_leads_to_seeding(sqlite_url, inboxgen):
    trigger = f"CREATE TRIGGER quiet BEFORE INSERT ON {TABLE} BEGIN SELECT RAISE(IGNORE); END"
    execute(sqlite_url, create("sqlite"), trigger)
    spec = inboxgen("adopt", "--url", url_text(sqlite_url), "--table", TABLE, "--key", "message_id").out
    assert "The trigger quiet could discard a claim." in spec
    assert "\nseed:" in spec


def test_missing_table_suggests_a_similar_name(url, inboxgen):
    execute(url, create(url.get_backend_name()))
    result = inboxgen("adopt", "--url", url_text(url), "--table", "processed_message")
    assert (result.code, result.out) == (2, "")
    assert f"did you mean `{TABLE}`?" in result.err


def test_view_is_not_reported_as_missing(sqlite_url, inboxgen):
    execute(sqlite_url, create("sqlite"), f"CREATE VIEW recent AS SELECT * FROM {TABLE}")
    result = inboxgen("adopt", "--url", url_text(sqlite_url), "--table", "recent")
    assert (result.code, result.out) == (2, "")
    assert "recent is a view" in result.err


def test_missing_privilege(request, inboxgen):
    url = url_of(request, "postgresql")
    user = f"reader_{uuid4().hex}"
    execute(url, create("postgresql"), f"CREATE USER {user} PASSWORD 's3cret'")
    try:
        reader = url_text(url.set(username=user, password="s3cret"))
        result = inboxgen("adopt", "--url", reader, "--table", TABLE, "--key", "message_id")
    finally:
        execute(url, f"DROP USER {user}")
    assert (result.code, result.out) == (2, "")
    assert "permission denied" in result.err
    assert "s3cret" not in result.err


def test_status_values_are_listed(url, inboxgen):
    execute(
        url,
        "CREATE TABLE events (event_id INT PRIMARY KEY, status TEXT)",
        "INSERT INTO events VALUES (1, 'done'), (2, 'done'), (3, 'failed'), (4, NULL)",
    )
    spec = inboxgen("adopt", "--url", url_text(url), "--table", "events").out
    assert "# Its values are: NULL, done, failed\n" in spec


@pytest.mark.parametrize("engine", ["postgresql", "mariadb", "mysql"])
def test_key_with_a_constant_column_leads_to_seeding(request, engine, inboxgen):
    url = url_of(request, engine)
    execute(url, create(engine, more=", shard INT DEFAULT 0, CONSTRAINT once UNIQUE (shard, message_id)"))
    spec = inboxgen("adopt", "--url", url_text(url), "--table", TABLE, "--key", "message_id").out
    assert "The unique key once would reject valid claims." in spec
    assert "\nseed:" in spec
