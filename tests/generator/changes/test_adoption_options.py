"""The first spec of an adopted table can have options that need further tables and columns."""

import re

import pytest
from sqlalchemy import NullPool, create_engine

from inboxgen.model import Dialect
from inboxgen.verification.drift import find_drift
from tests.generator.changes.adopted_table import KEY, ROWS, WITH_OPTIONS, create, generate, insert, unique_keys
from tests.generator.changes.adoption_clients import run_in_client, sql_file
from tests.generator.changes.upgrading import up
from tests.support.repositories import Repository, count, execute


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    return generate(tmp_path_factory.mktemp("options"), WITH_OPTIONS)


def create_with_rows(url, more=""):
    execute(url, create(url.get_backend_name(), more=more))
    insert(url, *ROWS)


def assert_adopted(repository, url):
    with create_engine(url, poolclass=NullPool).connect() as connection:
        assert find_drift(connection, repository.inbox(), Dialect(url.get_backend_name()), None) == []
    assert count(url, "processed_messages", "state = 'done'") == len(ROWS)


def test_revision_adds_them_and_can_follow_its_downgrade(repository, url):
    create_with_rows(url)
    up(repository, url, "upgrade head", "check", "downgrade base", "upgrade head")
    assert_adopted(repository, url)


def test_sql_file_adds_them(repository, url):
    create_with_rows(url)
    assert not run_in_client(url, sql_file(repository, url))
    assert_adopted(repository, url)


def test_another_table_stops_the_adoption(repository, url):
    create_with_rows(url)
    execute(url, "CREATE TABLE orders_dead_letters (note text)")
    assert "orders_dead_letters already exists" in run_in_client(url, sql_file(repository, url))
    assert KEY not in unique_keys(url)


def test_another_column_stops_the_adoption(repository, url):
    create_with_rows(url, ", state int")
    # On SQLite, the check for columns that a table rebuild would lose comes first.
    is_sqlite = url.get_backend_name() == "sqlite"
    reason = "would lose the column state" if is_sqlite else "processed_messages.state already exists"
    assert reason in run_in_client(url, sql_file(repository, url))
    assert KEY not in unique_keys(url)


def test_downgrade_on_sqlite_keeps_incomplete_claims(repository, sqlite_url):
    create_with_rows(sqlite_url)
    up(repository, sqlite_url, "upgrade head")
    execute(sqlite_url, "UPDATE processed_messages SET state = 'parked' WHERE handler = 'email'")
    assert "incomplete claims" in repository.alembic(sqlite_url, "downgrade base").error
    assert count(sqlite_url, "processed_messages", "state = 'parked'") == 1


def test_without_alembic_the_next_step_names_the_script_that_adopts(tmp_path, sqlite_url):
    repository = Repository(tmp_path)
    steps = repository.new(WITH_OPTIONS + "migrations: none\n").output.partition("Next:")[2]
    (script,) = re.findall(r"\S+/sqlite/\S+", steps)
    create_with_rows(sqlite_url)
    assert not run_in_client(sqlite_url, (tmp_path / script).read_text())
    assert_adopted(repository, sqlite_url)
