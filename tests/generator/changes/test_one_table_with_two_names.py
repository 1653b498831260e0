"""Naming the default schema, or changing only the case of a name, can leave the table where it is."""

import shutil

import pytest

from tests.databases.topology.private_servers import MariaDB
from tests.generator.changes.databases import url_of
from tests.generator.changes.instance import deliver
from tests.generator.changes.moves import SPEC, in_schema, objects
from tests.support.forks import call
from tests.support.releases import Tree
from tests.support.repositories import execute
from tests.support.tree_copies import copy_generated

OTHER_CASE = "table: {name: Inbox, was: inbox}\n"
RENAMED_COLUMNS = "names: {consumer: Consumer, processed_at: done_at}\n"


@pytest.fixture(scope="module")
def server_that_ignores_case():
    with MariaDB() as server:
        server.create()
        server.start("--lower-case-table-names=1")
        yield server


def live_through(edit, url, folder, *, first="", can_rerun=True):
    """Apply and revert each revision of `edit` while two releases deliver. Return the objects after each revision."""
    spec = SPEC.format(url.get_backend_name())
    tree = Tree(folder / "tree")
    copy_generated(tree.root, (spec + first, "--init-alembic"))
    tree.migrate(url, "upgrade head")
    assert call(deliver, shutil.copytree(tree.root, folder / "0"), url, ["message_id=0"]) == ["PROCESSED"]
    parent = tree.lock.head
    states = [objects(url)]
    tree.generate(spec=spec + edit)
    while tree.lock.head != parent:
        number = len(states)
        head = tree.lock.head
        tree.migrate(url, "upgrade head", *([f"stamp {parent}", "upgrade head"] if can_rerun else []))
        states.append(objects(url))
        tree.migrate(url, "downgrade -1", *([f"stamp {head}", "downgrade -1"] if can_rerun else []))
        assert objects(url) == states[-2]
        tree.migrate(url, "upgrade head")
        assert objects(url) == states[-1]

        messages = ["message_id=0", f"message_id={number}"]
        assert call(deliver, folder / str(number - 1), url, messages) == ["DUPLICATE", "PROCESSED"]
        assert call(deliver, shutil.copytree(tree.root, folder / str(number)), url, messages) == ["DUPLICATE"] * 2
        parent = head
        tree.generate("--settled")
    return states


# MySQL and MariaDB get the same revisions.
@pytest.mark.parametrize(
    ("engine", "columns"),
    [("postgresql", ""), ("postgresql", RENAMED_COLUMNS), ("mysql", ""), ("mariadb", RENAMED_COLUMNS)],
    ids=["postgresql-table", "postgresql-columns", "mysql-table", "mariadb-columns"],
)
def test_naming_the_default_schema(engine, columns, request, tmp_path):
    url = url_of(request, engine)
    edit = in_schema("public" if engine == "postgresql" else url.database) + columns
    # A rename on PostgreSQL commits with Alembic's version, so it is never repeated.
    states = live_through(edit, url, tmp_path, can_rerun=not (engine == "postgresql" and columns))
    if columns:
        assert [(views, list(tables)) for views, tables in states] == [
            ([], ["inbox"]),
            (["inbox"], ["inbox_next"]),
            (["inbox_next"], ["inbox"]),
            ([], ["inbox"]),
        ]
        assert {"Consumer", "done_at"} <= set(states[-1][1]["inbox"])
    else:
        assert states == [states[0]] * 3


def test_naming_the_default_schema_of_a_partitioned_table(request, tmp_path):
    partition = "partition: {by: message_id, count: 2}"
    edit = f"table: {{schema: public, was: inbox, {partition}}}\n"
    states = live_through(edit, url_of(request, "postgresql"), tmp_path, first=f"table: {{{partition}}}\n")
    assert states == [states[0]] * 3


@pytest.mark.parametrize("columns", ["", RENAMED_COLUMNS], ids=["table", "columns"])
def test_moving_to_another_schema_still_leaves_a_view(columns, request, tmp_path):
    url = url_of(request, "postgresql")
    execute(url, "CREATE SCHEMA messaging")
    states = live_through(in_schema("messaging") + columns, url, tmp_path, can_rerun=False)
    assert states[1] == (["inbox"], {})
    assert states[-1] == ([], {})


@pytest.mark.parametrize("engine", ["mysql", "mariadb"])
def test_changing_the_case_where_it_matters(engine, request, tmp_path):
    _, expanded, (views, tables) = live_through(OTHER_CASE, url_of(request, engine), tmp_path)
    assert expanded == (["inbox"], tables)
    assert not views
    assert "ix_Inbox_message_id_consumer" in tables["Inbox"]


def test_changing_the_case_on_sqlite(request, tmp_path):
    *_, (_, tables) = live_through(OTHER_CASE, url_of(request, "sqlite"), tmp_path, can_rerun=False)
    assert "ix_Inbox_message_id_consumer" in tables["Inbox"]


@pytest.mark.parametrize(
    ("edit", "views"),
    [
        (OTHER_CASE, [[], [], []]),
        (in_schema("SHOP"), [[], [], []]),
        (OTHER_CASE + RENAMED_COLUMNS, [[], ["inbox"], ["inbox_next"], []]),
    ],
    ids=["table", "database", "columns"],
)
def test_changing_the_case_where_the_server_ignores_it(edit, views, server_that_ignores_case, tmp_path):
    server_that_ignores_case.sql("DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop")
    states = live_through(edit, server_that_ignores_case.url().set(database="shop"), tmp_path)
    assert [found for found, _ in states] == views
    assert list(states[-1][1]) == ["inbox"]


@pytest.mark.usefixtures("without_package")
def test_a_table_that_was_renamed_earlier_can_name_its_schema(tmp_path):
    tree = Tree(tmp_path)
    spec = SPEC.format("postgresql")
    tree.generate("--init-alembic", spec=spec + "table: markers\n")
    tree.generate(spec=spec + "table: {name: inbox, was: markers}\n")
    tree.generate("--settled")
    tree.generate(spec=spec + in_schema("public"))
    assert tree.revisions() == ["create_inbox", "rename_table", "drop_old_name", "rename_table"]


@pytest.mark.usefixtures("without_package")
def test_a_missing_was_is_reported_with_the_names_of_the_spec(tmp_path):
    tree = Tree(tmp_path)
    spec = SPEC.format("mysql")
    tree.generate("--init-alembic", spec=spec)
    assert "table: {name: Inbox, was: inbox}" in tree.new(spec + "table: Inbox\n" + RENAMED_COLUMNS).output


@pytest.mark.usefixtures("without_package")
@pytest.mark.parametrize(
    ("dialect", "condition", "needed_for_case"),
    [("postgresql", "current_schema() <>", False), ("mysql", "lower_case_table", True), ("mssql", "ISNULL(", True)],
)
def test_only_a_revision_that_can_need_it_compares_the_names(dialect, condition, needed_for_case, tmp_path):
    edits = {in_schema("shop"): True, OTHER_CASE: needed_for_case, "table: {name: markers, was: inbox}\n": False}
    for number, (edit, is_needed) in enumerate(edits.items()):
        tree = Tree(tmp_path / str(number))
        tree.root.mkdir()
        tree.generate("--init-alembic", spec=SPEC.format(dialect))
        tree.generate(spec=SPEC.format(dialect) + edit)
        (revision,) = tree.root.glob("migrations/versions/*_rename_table.py")
        assert (condition in revision.read_text()) == is_needed, edit


@pytest.mark.usefixtures("without_package")
def test_each_new_name_of_a_moved_table_asks_for_a_grant_on_mysql(tmp_path):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=SPEC.format("mysql"))
    tree.generate(spec=SPEC.format("mysql") + in_schema("shop") + RENAMED_COLUMNS)
    tree.generate("--settled")
    for slug, name in (("rename_columns", "inbox_next"), ("return_table", "inbox")):
        (revision,) = tree.root.glob(f"migrations/versions/*_{slug}.py")
        assert f"ON `shop`.`{name}` TO" in " ".join(revision.read_text().split())
