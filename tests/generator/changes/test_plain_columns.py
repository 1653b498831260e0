"""A revision that only changes columns is plain, and the manual's steps recover from its errors."""

import re

import pytest
from sqlalchemy import NullPool, create_engine, inspect

from inboxgen.model import Dialect
from tests.generator.changes.adoption_clients import run_in_client
from tests.generator.changes.databases import except_on
from tests.generator.changes.revision_steps import revision, run
from tests.generator.changes.upgrading import up
from tests.support.alembic_projects import AUTOGENERATE_CHECK_LINES
from tests.support.repositories import ROWS, Repository, count, execute, fill, value
from tests.support.tree_copies import copy_generated

KEY_TYPE = "string(100)"
EXTRA = "extra_columns: {event_type: string(100)}\n"
DUPLICATE_COLUMN = re.compile(r'duplicate column name|column "event_type" of relation "inbox" already exists', re.I)
on_mysql = pytest.mark.parametrize("url", ["mysql", "mariadb"], indirect=True)
on_sqlite = pytest.mark.parametrize("url", ["sqlite"], indirect=True)


class History:
    def __init__(self, folder, dialects, runtime="none", table=""):
        self.repository = Repository(folder / "repository")
        self._spec = f"inbox: orders\nruntime: {runtime}\ndialects: [{dialects}]\nconsumers: [credit]\ntests: false\n"
        self._spec += table
        self.output = copy_generated(self.repository.root, (self._spec_with(""), "--init-alembic"))

    def _spec_with(self, settings, key=KEY_TYPE):
        return f"{self._spec}key: {{message_id: {key}}}\n{settings}"

    def edit(self, settings, *options, key=KEY_TYPE):
        """Generate, and return the path of the new revision if there is one."""
        known = set(self.repository.root.glob("migrations/versions/*.py"))
        answer = self.repository.new(self._spec_with(settings, key), *options)
        assert answer.code == 0, answer.output
        self.output = answer.output
        return next(iter(set(self.repository.root.glob("migrations/versions/*.py")) - known), None)


@pytest.fixture
def history(tmp_path, url):
    history = History(tmp_path, url.get_backend_name())
    up(history.repository, url, "upgrade head")
    fill(url, history.repository.inbox())
    return history


def assert_migrated(history, url):
    up(history.repository, url, "upgrade head", "check")
    answer = history.repository.inboxgen("verify", "orders.yaml", "--url", url.render_as_string(hide_password=False))
    # V701 is about the test server's settings.
    assert answer.code == 0 or set(re.findall(r"\b[A-Z]\d{3}\b", answer.output)) == {"V701"}, answer.output
    assert count(url, "inbox") == ROWS


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_column_changes_skip_nothing_and_read_no_catalog(tmp_path, runtime):
    history = History(tmp_path, ", ".join(Dialect), runtime)
    added = history.edit(EXTRA).read_text()
    widened = history.edit(EXTRA.replace("100", "200")).read_text()
    history.edit("")
    dropped = history.edit("", "--settled").read_text()
    # SQLite's check for views and triggers is the exception, and only a removal has it.
    assert "sqlite_master" not in added
    dropped = dropped.replace('op.execute("DROP TABLE inboxgen_check")', "", 1)
    for source in (added, widened, dropped):
        assert not re.search(r"EXISTS|information_schema|pg_attribute|pragma_|COL_LENGTH|PREPARE|DROP TABLE", source)
    for source in (added, dropped):
        assert (source.count("op.add_column("), source.count("op.drop_column(")) == (2, 2)
    assert widened.count("op.alter_column(") == 1
    assert "sqlite" not in widened


@pytest.mark.parametrize(("dialects", "lines"), [("postgresql", 41), ("postgresql, sqlite", 64), ("mysql", 60)])
def test_a_new_column_stays_short(tmp_path, dialects, lines):
    assert len(History(tmp_path, dialects).edit(EXTRA).read_text().splitlines()) <= lines + AUTOGENERATE_CHECK_LINES


def test_a_new_table_has_its_checks_below_its_steps_and_blocks_no_reader(tmp_path):
    source = History(tmp_path, ", ".join(Dialect), "copy").edit("dead_letters: {max_failures: 3}").read_text()
    steps, constants = re.split(r"(?m)^[A-Z_]+ = ", source, maxsplit=1)
    assert "def downgrade" in steps
    assert "Readers" not in steps
    for check in ("already exists", "RAISE", "THROW", "DO `", "CHECK (NOT"):
        assert (check in steps, check in constants) == (False, True), check


def test_reserved_words_and_numbered_names(history, url):
    columns = "extra_columns: {lateral: string(10), user: string(10), tag0: string(10), tag1: string(10)}"
    history.edit(columns)
    history.edit(columns.replace("10", "20"))
    assert_migrated(history, url)
    up(history.repository, url, "-x drop_inbox=inbox downgrade base")


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
def test_column_changes_in_a_schema_leave_the_public_table_alone(tmp_path, url):
    def lengths_by_schema():
        columns = "SELECT table_schema, character_maximum_length FROM information_schema.columns"
        with create_engine(url, poolclass=NullPool).connect() as connection:
            return dict(connection.exec_driver_sql(f"{columns} WHERE column_name = 'event_type'").all())

    # A change without the schema would find a table and a column of the same names.
    execute(url, "CREATE SCHEMA shop", "CREATE TABLE public.inbox (event_type varchar(50))")
    history = History(tmp_path, "postgresql", table="table: {name: inbox, schema: shop}\n")
    added = revision(history.edit(EXTRA)).revision
    widened = revision(history.edit(EXTRA.replace("100", "200"))).revision
    history.edit("")
    history.edit("", "--settled")
    for command, in_shop in [
        (f"upgrade {added}", {"shop": 100}),
        (f"upgrade {widened}", {"shop": 200}),
        ("upgrade head", {}),
        (f"downgrade {widened}", {"shop": 200}),
    ]:
        up(history.repository, url, command)
        assert lengths_by_schema() == {"public": 50, **in_shop}, command


@except_on("mariadb")
def test_the_users_own_column_stops_the_revision_until_it_is_renamed(history, url):
    parent = revision(history.edit(EXTRA)).down_revision
    execute(url, "ALTER TABLE inbox ADD event_type varchar(100)", "UPDATE inbox SET event_type = 'own'")
    assert DUPLICATE_COLUMN.search(history.repository.alembic(url, "upgrade head").database_error)
    script = history.repository.alembic(url, f"upgrade {parent}:head --sql").stdout
    assert DUPLICATE_COLUMN.search(run_in_client(url, script))
    assert value(url, "SELECT version_num FROM alembic_version") == parent

    execute(url, "ALTER TABLE inbox RENAME COLUMN event_type TO own_type")
    up(history.repository, url, "upgrade head", "downgrade -1")
    assert count(url, "inbox", "own_type = 'own'") == ROWS


# The generator chooses the name, and the other tests add a column on each database.
@on_sqlite
def test_amending_chooses_another_name_than_the_users_column(history, url):
    history.edit(EXTRA)
    execute(url, "ALTER TABLE inbox ADD event_type varchar(100)", "UPDATE inbox SET event_type = 'own'")
    history.edit(f"{EXTRA}names: {{event_type: inbox_type}}", "--amend")
    up(history.repository, url, "upgrade head", "downgrade -1")
    assert count(url, "inbox", "event_type = 'own'") == ROWS


@on_mysql
def test_an_interrupted_addition_is_stamped(history, url):
    interrupted = revision(history.edit(EXTRA))
    history.edit(EXTRA.replace("100", "200"))  # Stamping `head` would skip this one.
    run(interrupted, "upgrade", create_engine(url, poolclass=NullPool))  # This leaves Alembic's version as it was.
    assert DUPLICATE_COLUMN.search(history.repository.alembic(url, "upgrade head").database_error)
    assert value(url, "SELECT COUNT(event_type) FROM inbox") == 0
    up(history.repository, url, f"stamp {interrupted.revision}")
    assert_migrated(history, url)


@on_mysql
def test_an_interrupted_removal_is_stamped(history, url):
    history.edit(EXTRA)
    up(history.repository, url, "upgrade head")
    history.edit("")
    interrupted = revision(history.edit("", "--settled"))
    engine = create_engine(url, poolclass=NullPool)
    run(interrupted, "upgrade", engine)
    assert "Can't DROP" in history.repository.alembic(url, "upgrade head").database_error
    assert "event_type" not in [column["name"] for column in inspect(engine).get_columns("inbox")]
    up(history.repository, url, f"stamp {interrupted.revision}")
    assert_migrated(history, url)


@on_sqlite
def test_sqlite_keeps_the_users_index_and_view(history, url):
    execute(url, "CREATE INDEX by_time ON inbox (received_at)", "CREATE VIEW recent AS SELECT message_id FROM inbox")
    history.edit(EXTRA)
    assert history.edit(EXTRA.replace("100", "200")) is None
    history.edit("")
    history.edit("", "--settled")
    assert history.edit("", key="string(200)") is None
    up(history.repository, url, "upgrade head", "downgrade -2", "upgrade head")
    assert count(url, "recent") == ROWS
    execute(url, "DROP INDEX by_time")
    assert_migrated(history, url)


@on_sqlite
def test_a_rebuild_is_announced_and_stores_its_constraint_on_one_line(history, url):
    assert "The table is rebuilt" in history.edit("uniqueness: alternate-key").read_text()
    up(history.repository, url, "upgrade head")
    stored = value(url, "SELECT sql FROM sqlite_master WHERE name = 'inbox'")
    assert re.search(r'CONSTRAINT +"\w+" +UNIQUE +\("message_id", +"consumer"\)', stored)


def test_a_script_has_a_long_constraint_on_one_line(tmp_path):
    history = History(tmp_path, "sqlite", "copy")
    history.edit(f"uniqueness: alternate-key\nnames: {{dedup_key: {'k' * 60}}}")
    history.edit(f"uniqueness: alternate-key\nnames: {{dedup_key: {'k' * 60}, consumer: {'c' * 40}}}")
    schema = (history.repository.root / "golden/orders/sqlite/schema.sql").read_text()
    assert re.search(rf'CONSTRAINT "\w+" UNIQUE \("message_id", "{"c" * 40}"\)', schema)


@pytest.mark.parametrize("rename", ["table: {name: markers, was: inbox}", "names: {consumer: handler}"])
def test_a_rename_on_sqlite_prints_that_the_previous_release_must_stop(tmp_path, rename):
    history = History(tmp_path, "postgresql, sqlite")
    history.edit(rename)
    assert "On SQLite, stop the previous release first." in history.output


def test_diff_starts_with_every_schema_and_shows_the_claims_clauses(tmp_path):
    repository = History(tmp_path, "postgresql, sqlite", "copy").repository
    with (repository.root / "orders.yaml").open("a") as spec:
        spec.write(EXTRA)
    output = repository.inboxgen("diff", "orders.yaml").output
    assert re.findall(r"(?m)^\+\+\+ b/golden/orders/(.*)", output)[:2] == ["postgresql/schema.sql", "sqlite/schema.sql"]
    assert re.search(r'"event_type"\)\n\+VALUES \(.*:event_type\)\n ON CONFLICT', output)
