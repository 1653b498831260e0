"""A refused adoption is never recorded as applied, even by a client that continues after an error."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import NullPool, create_engine, inspect, text

from tests.generator.changes.adopted_table import KEY, create, generate, insert, rejected, unique_keys
from tests.generator.changes.adoption_clients import run_in_client
from tests.generator.changes.databases import url_of
from tests.support.repositories import count, execute, value

TABLE = "processed_messages"
MYSQL = ["mariadb", "mysql"]
EXISTING_KEY = f"CREATE UNIQUE INDEX {KEY} ON {TABLE} (message_id, handler)"
# Statements that each make a valid table with two rows unfit.
FAULTS = {
    "duplicates": [f"UPDATE {TABLE} SET message_id = 'm1'"],
    "unprocessed": [f"UPDATE {TABLE} SET done_at = NULL"],
    "unprocessed with the key": [EXISTING_KEY, f"UPDATE {TABLE} SET done_at = NULL"],
    "other key": [f"CREATE UNIQUE INDEX once ON {TABLE} (message_id)"],
    "missing column": [EXISTING_KEY, f"ALTER TABLE {TABLE} DROP COLUMN done_at"],
}


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    return generate(tmp_path_factory.mktemp("scripts"))


@pytest.fixture(scope="module")
def offline(repository):
    """Provide a function that returns the output of `alembic upgrade --sql` for a database."""
    scripts = {}

    def script(url):
        engine = url.get_backend_name()
        if engine not in scripts:
            scripts[engine] = repository.alembic(url, "upgrade head --sql").stdout
        return scripts[engine]

    return script


def prepare(url, *statements):
    """Create the table, and Alembic's own, whose creation a failed transaction would roll back."""
    execute(url, create(url.get_backend_name()), "CREATE TABLE alembic_version (version_num VARCHAR(32) PRIMARY KEY)")
    insert(url, ("m1", "credit"), ("m2", "credit"))
    execute(url, *statements)


def in_prepared_database(script):
    return script.replace("CREATE TABLE alembic_version", "CREATE TABLE IF NOT EXISTS alembic_version")


def is_recorded(url):
    return inspect(create_engine(url, poolclass=NullPool)).has_table("alembic_version") and count(
        url, "alembic_version"
    )


def source(url, script, tmp_path):
    """Run a script with the client's command for files."""
    path = tmp_path / "adopt.sql"
    path.write_text(script)
    command = {"sqlite": ".read", "postgresql": "\\i"}.get(url.get_backend_name(), "source")
    return run_in_client(url, f"{command} {path}\n", keep_going=True)


@pytest.mark.parametrize("fault", FAULTS)
def test_a_refusal_is_not_recorded(url, offline, tmp_path, fault):
    prepare(url, *FAULTS[fault])
    had_key = KEY in unique_keys(url)
    script = in_prepared_database(offline(url))
    assert run_in_client(url, script, keep_going=True)
    assert source(url, script, tmp_path)
    assert not is_recorded(url)
    if url.get_backend_name() != "postgresql":  # A concurrent build cannot be made conditional.
        assert (KEY in unique_keys(url)) == had_key


def test_a_valid_table_is_recorded(url, offline, tmp_path):
    prepare(url)
    assert not source(url, in_prepared_database(offline(url)), tmp_path)
    assert is_recorded(url)
    assert KEY in unique_keys(url)


def test_a_failed_build_is_not_recorded(url, offline):
    prepare(url)
    script = in_prepared_database(offline(url))
    assert script.count("UNIQUE INDEX") == 1
    assert run_in_client(url, script.replace("UNIQUE INDEX", "BROKEN INDEX"), keep_going=True)
    assert not is_recorded(url)


@pytest.mark.parametrize("engine", MYSQL)
def test_a_failed_check_counts_as_a_refusal(request, offline, engine):
    url = url_of(request, engine)
    prepare(url, EXISTING_KEY)
    script = in_prepared_database(offline(url)).replace("HAVING COUNT(*) > 1", "HAVING no_such_column")
    passed_earlier = "SET @table_problem = '', @row_problem = '';\n"
    assert "no_such_column" in run_in_client(url, passed_earlier + script, keep_going=True)
    assert not is_recorded(url)


@pytest.mark.parametrize("engine", MYSQL)
def test_a_refusal_is_not_recorded_without_autocommit(request, offline, engine):
    url = url_of(request, engine)
    prepare(url, *FAULTS["unprocessed"])
    script = f"SET autocommit = 0;\n{in_prepared_database(offline(url))}\nCOMMIT;"
    assert "Found 2 for credit." in run_in_client(url, script, keep_going=True)
    assert not is_recorded(url)


@pytest.mark.parametrize("engine", MYSQL)
@pytest.mark.parametrize("character_set", ["latin1", "utf8mb3", "utf8mb4"])
def test_the_checks_work_in_any_character_set(request, offline, engine, character_set):
    url = url_of(request, engine)
    prepare(url, *FAULTS["other key"])
    script = in_prepared_database(offline(url))
    option = f"--default-character-set={character_set}"
    assert "The unique key once would" in run_in_client(url, script, option)
    execute(url, f"DROP INDEX once ON {TABLE}")
    assert not run_in_client(url, script, option)
    assert is_recorded(url)


WAITING_BUILDS = {
    "postgresql": "pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'",
    **dict.fromkeys(MYSQL, "information_schema.processlist WHERE db = DATABASE() AND state LIKE '%metadata lock'"),
}


@pytest.mark.parametrize("engine", WAITING_BUILDS)
def test_a_row_that_is_committed_during_the_build_is_found(request, repository, engine):
    """This also shows that the first check does not wait for the writer's row locks."""
    url = url_of(request, engine)
    prepare(url)
    with ThreadPoolExecutor() as pool, create_engine(url, poolclass=NullPool).connect() as writer:
        writer.execute(text(f"UPDATE {TABLE} SET handler = 'late' WHERE message_id = 'm2'"))
        error = pool.submit(rejected, repository, url)
        while not (error.done() or value(url, f"SELECT COUNT(*) FROM {WAITING_BUILDS[engine]}")):
            time.sleep(0.05)
        writer.commit()
        assert "Found 1 for late." in error.result()
    assert KEY in unique_keys(url)
    assert not is_recorded(url)
