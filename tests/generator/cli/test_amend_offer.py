"""A rejected change offers `--amend` only while the inbox's one revision creates its table."""

import pytest
from sqlalchemy import NullPool, create_engine, inspect

from tests.support.repositories import Repository, count, execute
from tests.support.servers import POSTGRESQL_DRIVER

SPEC = "inbox: orders\nruntime: none\ndialects: [postgresql]\nconsumers: [credit]\n"
CONDITION = "If no database has the table inbox yet, whether from Alembic, the SQL files or `create_all()`"
EDITS = {
    "R605": "table: markers\n",
    "R606": "key: {message_id: uuid, tenant: bigint}\n",
    "R608": "key: {message_id: bigint}\n",
    "R610": "key: {event_id: uuid}\n",
    "R611": "naming: ef-core\n",
}


@pytest.fixture
def repository(tmp_path):
    made = Repository(tmp_path / "my shop")
    made.root.mkdir()
    return made


def follow_offer(repository, spec, code):
    rejected = repository.new_from_parent(spec)
    assert (rejected.code, code in rejected.output) == (3, True)
    assert CONDITION in " ".join(rejected.output.split())
    repository.follow(rejected, spec, "--amend")
    assert repository.inboxgen("check").code == 0


def assert_no_offer(repository, spec, code):
    output = repository.new(spec).output
    assert code in output
    assert "--amend" not in output


@pytest.mark.parametrize("code", EDITS)
def test_printed_command_replaces_the_first_revision(repository, code):
    assert repository.new(SPEC, "--init-alembic").code == 0
    follow_offer(repository, SPEC + EDITS[code], code)
    assert len(list(repository.root.glob("migrations/versions/*.py"))) == 1


def test_printed_command_creates_every_table_in_the_new_schema(repository, postgresql_url):
    url = postgresql_url.set(drivername=POSTGRESQL_DRIVER)
    spec = SPEC.replace("runtime: none", "dead_letters: {max_failures: 2}")
    assert repository.new(spec, "--init-alembic").code == 0

    follow_offer(repository, spec + "table: {schema: messaging}\n", "R619")

    execute(url, "CREATE SCHEMA messaging")
    repository.alembic(url, "upgrade head")
    tables = inspect(create_engine(url, poolclass=NullPool)).get_table_names
    assert (sorted(tables("messaging")), tables()) == (["inbox", "orders_dead_letters"], ["alembic_version"])


def test_a_table_of_the_projects_own_does_not_count(repository, sqlite_url):
    spec = SPEC.replace("postgresql", "sqlite")
    execute(sqlite_url, "CREATE TABLE inbox AS SELECT 'hello' AS subject")
    assert repository.new(spec, "--init-alembic").code == 0
    assert repository.alembic(sqlite_url, "upgrade head").status != 0

    spec += "table: orders_inbox\n"
    assert "A table of your own that is named inbox does not count" in " ".join(repository.new(spec).output.split())
    follow_offer(repository, spec, "R605")

    assert repository.alembic(sqlite_url, "upgrade head").status == 0
    assert (count(sqlite_url, "inbox", "subject = 'hello'"), count(sqlite_url, "orders_inbox")) == (1, 0)


def test_offer_for_sql_files_after_a_change_without_a_revision(repository):
    spec = SPEC.replace("postgresql", "sqlite") + "migrations: none\n"
    for length in (40, 80):
        assert repository.new(f"{spec}extra_columns: {{topic: string({length})}}\n").code == 0
    follow_offer(repository, spec + EDITS["R608"], "R608")


def test_no_offer_for_an_adopted_table_even_without_was(repository):
    assert repository.new(SPEC + "table: {name: inbox, was: inbox}\n", "--init-alembic").code == 0
    assert repository.new(SPEC).code == 0
    assert_no_offer(repository, SPEC + EDITS["R608"], "R608")


def test_no_offer_for_a_renamed_consumer(repository):
    """If the inbox is deployed after all, nothing would fail: its messages would be processed again."""
    assert repository.new(SPEC, "--init-alembic").code == 0
    assert_no_offer(repository, SPEC.replace("credit", "billing"), "R603")


def test_no_offer_after_a_second_revision(repository):
    spec = SPEC + "extra_columns: {topic: string(40)}\n"
    assert repository.new(SPEC, "--init-alembic").code == 0
    assert repository.new(spec).code == 0
    assert_no_offer(repository, spec + EDITS["R608"], "R608")


def test_no_offer_if_amending_would_be_rejected(repository):
    assert repository.new(SPEC, "--init-alembic").code == 0
    assert_no_offer(repository, SPEC + "table: {name: markers, was: other}\n", "R605")
    (first,) = repository.root.glob("migrations/versions/*.py")
    parent = first.name.partition("_")[0]
    first.with_name("abc_theirs.py").write_text(f'revision = "abc"\ndown_revision = "{parent}"\n')
    assert_no_offer(repository, SPEC + EDITS["R608"], "R608")
