"""With `migrations: none`, the SQL files are all that an operator has."""

import re

import pytest

from tests.databases.migrations.clients import run_script
from tests.databases.migrations.databases import Database
from tests.generator.changes.databases import DRIVERS, url_of
from tests.support.releases import Tree
from tests.support.repositories import count, execute

SPEC = """\
inbox: orders_from_the_wholesale_shop
migrations: none
dialects: [postgresql, sqlite, mssql, mysql, mariadb]
consumers: [credit]
dead_letters: {max_failures: 5}
broker: {kind: rabbitmq, lock_duration: 5m, max_deliveries: 10, time_to_live: 14d, dead_letter_replay: 30d, \
publisher_retry: 7d}
"""
ONE_COLUMN = "key: {message_id: ascii(40)}\n"
TWO_COLUMNS = "key: {message_id: ascii(40), source: {type: ascii(40), backfill: shop}}\n"
MARKER = "INSERT INTO inbox (message_id, consumer, received_at) VALUES ('m1', 'credit', CURRENT_TIMESTAMP)"
OVERRIDE = re.compile(r"To skip the checks that depend on (\w+), set it to TRUE")


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    """Generate an inbox that adds a key column, removes it and is renamed, and another that adopts a table."""
    root = tmp_path_factory.mktemp("without_alembic")
    created, adopted = Tree(root / "created"), Tree(root / "adopted")
    created.root.mkdir()
    created.generate(spec=SPEC + ONE_COLUMN)
    for edit in (TWO_COLUMNS, ONE_COLUMN, ONE_COLUMN + "table: {name: markers, was: inbox}\n"):
        created.generate(spec=SPEC + edit)
        created.generate("--settled")
    adopted.root.mkdir()
    adopted.generate(spec=SPEC + ONE_COLUMN + "table: {was: inbox}\n")
    return root


@pytest.fixture(scope="module")
def scripts(root):
    return {path.relative_to(root).as_posix(): path.read_text() for path in root.rglob("*.sql")}


def assignment(override):
    """Return the pattern of the FALSE that an operator changes."""
    return re.compile(rf"FALSE(?= AS {override}\b)|(?P<before>\b{override}\b[\w\s:]*=\s+'*)FALSE")


def test_no_file_mentions_alembic(scripts):
    assert len(scripts) > 50
    assert [path for path, text in scripts.items() if re.search(r"alembic|\s-x\s", text, re.IGNORECASE)] == []


def test_comments_are_short_and_state_durations_in_readable_units(scripts):
    comments = {line for text in scripts.values() for line in text.splitlines() if line.lstrip().startswith("--")}
    assert any("66d 1h 40m" in line for line in comments)
    assert [line for line in comments if len(line) > 120 or re.search(r"\d{4} seconds", line)] == []


def test_each_override_is_explained_and_can_be_set(scripts):
    found = set()
    for path, text in scripts.items():
        joined = " ".join(re.sub(r"'+[\s,+]+N?'+", "", text).split())
        overrides = set(OVERRIDE.findall(text))
        assert set(re.findall(r"set (\w+) to TRUE in this script", joined)) == overrides, path
        for override in overrides:
            assert assignment(override).search(text), (path, override)
        found |= overrides
    assert found == {"drop_inbox", "settle_inbox", "keep_dead_letters", "adopt_unprocessed", "adopt_unknown_consumers"}


@pytest.mark.parametrize("engine", DRIVERS)
def test_following_a_refusal_completes_the_script(engine, root, request):
    url = url_of(request, engine)
    database = Database(engine, url, url)
    (folder,) = root.glob(f"created/golden/*/{engine}")
    create, expand, contract = (next(folder.glob(f"000{number}_*.sql")).read_text() for number in (1, 2, 3))
    drop = next(folder.glob("down/0001_*.sql")).read_text()
    assert run_script(database, create) == run_script(database, expand) == ""
    execute(url, MARKER)

    for script, override in ((contract, "settle_inbox"), (drop, "drop_inbox")):
        assert run_script(database, script)
        assert count(url, "inbox") == 1
        assert run_script(database, assignment(override).sub(r"\g<before>TRUE", script)) == ""
    assert run_script(database, create) == ""
    assert count(url, "inbox") == 0
