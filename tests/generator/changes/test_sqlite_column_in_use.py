"""On SQLite, a revision stops before it drops a column that a view or trigger may use."""

import json
import sqlite3
from contextlib import closing

import pytest
from sqlalchemy import URL

from tests.generator.changes import adopted_table
from tests.generator.changes.adoption_clients import run_in_client
from tests.generator.changes.cases import CASES
from tests.generator.changes.upgrading import up
from tests.support.repositories import Repository, count, execute, value

SPEC = "inbox: orders\ndialects: [sqlite]\nkey: {message_id: string(100)}\nconsumers: [credit]\ntests: false\n"
TOPIC = "extra_columns: {topic: string(50)}\n"
CLAIM = "INSERT INTO inbox (message_id, consumer, received_at) VALUES ('m', 'credit', '2026-01-01')"
VIEW = 'CREATE VIEW topics AS SELECT "topic" FROM inbox'
TRIGGER = "CREATE TRIGGER fill AFTER INSERT ON inbox BEGIN UPDATE inbox SET topic = 'other' WHERE id = new.id; END"
OTHER_TABLE = "CREATE TABLE inbox_log (topic TEXT)"
FIX = "Drop these objects, run the migration again, and then re-create them without the dropped columns."


def generate(folder, first, *edits):
    """Generate the spec `first`, and then each edit, which is a spec followed by options."""
    repository = adopted_table.generate(folder, first)
    for edit in edits:
        answer = repository.new(*edit)
        assert answer.code == 0, answer.output
    return repository


def removal_of(folder, settings, kept=""):
    return generate(folder, SPEC + kept + settings, (SPEC + kept,), (SPEC + kept, "--settled"))


def sql_file(repository: Repository, pattern: str) -> str:
    (path,) = repository.root.glob(f"golden/orders/sqlite/**/{pattern}")
    return path.read_text()


def schema(url: URL) -> list[tuple[str]]:
    with closing(sqlite3.connect(url.database)) as connection:
        return connection.execute("SELECT sql FROM sqlite_master ORDER BY name").fetchall()


def has_topic(url: URL) -> bool:
    return bool(count(url, "pragma_table_info('inbox')", "name = 'topic'"))


@pytest.fixture
def url(tmp_path):
    return URL.create("sqlite", database=str(tmp_path / "shop.db"))


@pytest.fixture(scope="module")
def removal(tmp_path_factory):
    return removal_of(tmp_path_factory.mktemp("removal"), TOPIC)


@pytest.fixture
def run_removal(removal, url):
    """Create the inbox, and provide a function that runs the removal's SQL file and returns the client's errors."""
    assert not run_in_client(url, sql_file(removal, "0001_*_create_inbox.sql"))
    return lambda: run_in_client(url, sql_file(removal, "0002_*_drop_topic.sql"))


@pytest.mark.parametrize("method", ["online", "offline", "file"])
def test_the_removal_changes_nothing_until_the_fix_is_followed(removal, url, method):
    up(removal, url, "upgrade +1")
    parent = value(url, "SELECT version_num FROM alembic_version")
    execute(url, VIEW, TRIGGER)
    before = schema(url)

    def migrate():
        if method == "online":
            completed = removal.alembic(url, "upgrade head")
            return completed.error if completed.status else ""
        if method == "offline":
            return run_in_client(url, removal.alembic(url, f"upgrade {parent}:head --sql").stdout)
        return run_in_client(url, sql_file(removal, "0002_*_drop_topic.sql"))

    assert f"Dropping topic from inbox could break view topics, trigger fill. {FIX}" in migrate()
    assert (schema(url), value(url, "SELECT version_num FROM alembic_version")) == (before, parent)

    execute(url, "DROP VIEW topics", "DROP TRIGGER fill")
    assert not migrate()
    execute(url, VIEW.replace('"topic"', "consumer"), TRIGGER.replace("topic", "consumer"), CLAIM)
    assert not has_topic(url)
    assert value(url, "SELECT * FROM topics") == "other"


@pytest.mark.parametrize(
    "definition",
    [
        "VIEW own AS SELECT topic FROM inbox",
        'VIEW own AS SELECT "TOPIC" FROM "Inbox"',
        "VIEW own AS SELECT [Topic] FROM [INBOX]",
        "VIEW own AS SELECT `topic` FROM `inbox`",
        "VIEW own AS SELECT i.'topic' FROM main.'inbox' AS i",
        'VIEW own AS SELECT id FROM\tinbox\nWHERE(1)AND"topic"IS NULL',
        "VIEW own AS SELECT id FROM inbox ORDER BY/**/topic",
        "TRIGGER own AFTER UPDATE OF topic ON inbox BEGIN SELECT 1; END",
        "TRIGGER own AFTER INSERT ON inbox_log BEGIN UPDATE inbox SET topic = NULL; END",
    ],
)
def test_each_spelling_of_a_use_stops_the_removal(run_removal, url, definition):
    execute(url, OTHER_TABLE, f"CREATE {definition}")
    assert f"could break {definition.split()[0].lower()} own." in run_removal()
    assert has_topic(url)


@pytest.mark.parametrize(
    "definition",
    [
        "VIEW own AS SELECT message_id FROM inbox",
        "VIEW own AS SELECT * FROM inbox",
        "VIEW own AS SELECT topic FROM inbox_log",
        "VIEW own AS SELECT id AS topics, id AS subtopic, id AS topic_id, id AS old_topic, id AS topic2 FROM inbox",
        "VIEW own AS SELECT id AS topic$, id AS topicé, id AS étopic FROM inbox",
        "TRIGGER own AFTER INSERT ON inbox BEGIN UPDATE inbox SET processed_at = NULL; END",
        "TRIGGER own AFTER INSERT ON inbox_log BEGIN UPDATE inbox_log SET topic = NULL; END",
        "TABLE own (topic TEXT, marker INTEGER REFERENCES inbox (id))",
    ],
)
def test_other_objects_are_kept_and_do_not_stop_the_removal(run_removal, url, definition):
    execute(url, OTHER_TABLE, f"CREATE {definition}")
    assert not run_removal()
    execute(url, CLAIM)
    assert not has_topic(url)
    assert count(url, "sqlite_master", "name = 'own'") == 1


def test_a_false_match_is_re_created_unchanged(run_removal, url):
    view = "CREATE VIEW own AS SELECT consumer AS topic FROM inbox"
    execute(url, view, CLAIM)
    assert FIX in run_removal()
    execute(url, "DROP VIEW own")
    assert not run_removal()
    execute(url, view)
    assert value(url, "SELECT topic FROM own") == "credit"


@pytest.mark.parametrize("name", ["Event Type", "it's", 'a"b', "a`b", "a[0]*", "Thème", "{x}"])
def test_unusual_names_are_matched_as_text(tmp_path, url, name):
    table = f"own_{name}"
    names = f"{TOPIC}names: {{topic: {json.dumps(name)}}}\n"
    repository = removal_of(tmp_path, names, kept=f"table: {{name: {json.dumps(table)}}}\n")
    up(repository, url, "upgrade +1")
    for view, quote in {"double": '"', "backtick": "`"}.items():
        column, source = (quote + part.replace(quote, 2 * quote) + quote for part in (name, table))
        execute(url, f"CREATE VIEW {view} AS SELECT {column} FROM {source}")
    execute(url, f"CREATE VIEW unrelated AS SELECT id AS a0 FROM {source}")

    reason = repository.alembic(url, "upgrade head").error
    assert reason.startswith(f"Dropping {name} from {table} could break view double, view backtick. ")
    execute(url, "DROP VIEW double", "DROP VIEW backtick")
    up(repository, url, "upgrade head")


def test_a_removal_of_several_options_checks_each_column_and_is_rolled_back(tmp_path, url):
    settings = "extra_columns: {topic: string(50), tag: string(50)}\ndead_letters: {max_failures: 3}\n"
    repository = removal_of(tmp_path, settings)
    up(repository, url, "upgrade +1")
    execute(url, VIEW, 'CREATE VIEW tags AS SELECT "tag" FROM inbox')
    before = schema(url)
    assert "could break view topics, view tags." in repository.alembic(url, "upgrade head").error
    assert schema(url) == before


def test_the_downgrade_of_external_effects_stops(tmp_path, url):
    first, second = CASES["transaction_to_external"].specs[:2]
    repository = generate(tmp_path, first, (second,))
    up(repository, url, "upgrade head")
    execute(url, 'CREATE VIEW states AS SELECT "state" FROM inbox')
    assert "could break view states." in repository.alembic(url, "downgrade -1").error
    assert "could break view states." in run_in_client(url, sql_file(repository, "0002_*.down.sql"))
    execute(url, "DROP VIEW states")
    up(repository, url, "downgrade -1")


def test_the_downgrade_of_an_adoption_stops(tmp_path, url):
    repository = generate(tmp_path, adopted_table.SPEC + TOPIC)
    execute(url, adopted_table.create("sqlite"))
    up(repository, url, "upgrade head")
    execute(url, VIEW.replace("inbox", "processed_messages"))
    assert "from processed_messages could break view topics." in repository.alembic(url, "downgrade base").error
    execute(url, "DROP VIEW topics")
    up(repository, url, "downgrade base")
