"""A declared column or index reaches existing and new trees, and follows later changes of the spec."""

from pathlib import Path

import pytest
import sqlalchemy as sa

from tests.product.upgrades.programs import deliver, run, store_rows, use_rows
from tests.support.printed import run_printed
from tests.support.releases import ALL_TABLES, COLUMN_RENAME, KEY_CHANGE, TABLE_RENAME, Tree, released_path
from tests.support.repositories import execute

pytestmark = pytest.mark.usefixtures("sample_upgrade")

ROLES = ["claim", "letter", "marker", "version"]
MARKERS_ONLY = """\
inbox: orders
runtime: copy
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers: [credit]
"""


def additions(url):
    """List the table roles whose sample column and sample index the database has."""
    metadata = sa.MetaData()
    metadata.reflect(sa.create_engine(url, poolclass=sa.NullPool))
    tables = metadata.tables.values()
    columns = sorted(column.name for table in tables for column in table.columns if "sample" in column.name)
    indexes = sorted(index.name for table in tables for index in table.indexes if "sample" in index.name)
    assert indexes == [f"ix_orders_{column}" for column in columns]
    return [column.removeprefix("sample_") for column in columns]


def test_columns_and_indexes_are_added_to_every_table(url, tmp_path):
    tree = Tree.copy_of(ALL_TABLES, tmp_path)
    released_head = tree.lock.head
    tree.migrate(url, "upgrade head")
    idempotency_key = run(store_rows, released_path(ALL_TABLES), url, "before")
    tree.generate()
    # SQLite applies a revision atomically. Elsewhere, it must be able to run again after a failure.
    rerun = [] if url.get_backend_name() == "sqlite" else [f"stamp {released_head}", "upgrade head"]
    tree.migrate(url, "upgrade head", *rerun, "check")
    assert additions(url) == ROLES
    run(use_rows, released_path(ALL_TABLES), url, "before", idempotency_key)
    assert run(deliver, tree.root, url, "before dead", "new") == ["new"]
    tree.migrate(url, f"downgrade {released_head}")
    assert additions(url) == []


def test_the_sql_server_script_guards_every_addition(tmp_path):
    tree = Tree.copy_of(ALL_TABLES, tmp_path)
    tree.generate()
    (path,) = tree.root.glob("golden/orders/mssql/*_upgrade_schema.sql")
    script = path.read_text()
    assert script.count("IF COL_LENGTH(") == script.count("ALTER TABLE") == 3
    for role in ROLES:
        assert f"        [sample_{role}] " in script
        index = f"ix_orders_sample_{role}"
        assert f"name = N'{index}' ) EXEC (N' CREATE INDEX [{index}]" in " ".join(script.split())
    assert "done" not in script


@pytest.mark.parametrize("url", ["sqlite", "postgresql", "mariadb"], indirect=True)
def test_additions_come_and_go_with_their_tables(url, tmp_path):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=(released_path(ALL_TABLES) / "orders.yaml").read_text())
    tree.generate(spec=MARKERS_ONLY)
    assert tree.revisions() == ["create_inbox"]
    tree.migrate(url)
    assert additions(url) == ROLES
    tree.generate("--settled")
    tree.migrate(url)
    assert additions(url) == ["marker"]
    tree.migrate(url, "downgrade -1")
    assert additions(url) == ROLES


@pytest.mark.parametrize(
    ("released", "url"),
    [(COLUMN_RENAME, "sqlite"), (COLUMN_RENAME, "mariadb"), (TABLE_RENAME, "postgresql")],
    indirect=["url"],
)
def test_upgrade_and_contract_migration_in_one_run(released, url, tmp_path):
    tree = Tree.copy_of(released, tmp_path)
    released_head = tree.lock.head
    assert "apply it before you deploy the code" in tree.generate("--settled")
    assert tree.revisions()[-2] == "upgrade_schema"
    tree.migrate(url)
    assert additions(url) == ["marker"]
    tree.migrate(url, f"downgrade {released_head}")
    assert additions(url) == []
    if url.get_backend_name() != "sqlite":
        execute(url, "SELECT message_id FROM inbox")  # the view of the old name is still valid


@pytest.mark.parametrize("url", ["sqlite", "postgresql"], indirect=True)
def test_an_adopted_table_gets_the_additions(url, tmp_path):
    Tree.copy_of(TABLE_RENAME, tmp_path).migrate(url, "upgrade +1", "stamp base")
    tree = Tree(tmp_path / "adopting")
    tree.root.mkdir()
    tree.generate("--init-alembic", spec=MARKERS_ONLY + "table: {name: inbox, was: inbox}\n")
    tree.migrate(url)
    assert additions(url) == ["marker"]


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
def test_amending_a_released_revision_puts_the_upgrade_before_it(url, tmp_path):
    tree = Tree.copy_of(KEY_CHANGE, tmp_path)
    for name in ("region", "market"):
        spec = (released_path(KEY_CHANGE) / "orders.yaml").read_text().replace("tenant", name)
        tree.generate("--amend", spec=spec)
        assert tree.revisions() == ["create_inbox", "upgrade_schema", f"add_{name}"]
    tree.migrate(url)


def test_amending_the_upgrade_revision_keeps_it(tmp_path):
    tree = Tree.copy_of(KEY_CHANGE, tmp_path)
    tree.generate()
    files = tree.files()
    assert "alembic downgrade" not in tree.generate("--amend")
    assert tree.files() == files


def test_an_interrupted_run_with_two_revisions_is_completed(tmp_path, monkeypatch):
    expected = Tree.copy_of(KEY_CHANGE, tmp_path / "expected")
    expected.generate("--settled")
    tree = Tree.copy_of(KEY_CHANGE, tmp_path)
    replace = Path.replace

    def fail_after_the_revisions(source, target):
        if target.name == "models.py":
            raise OSError("disk full")
        return replace(source, target)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "replace", fail_after_the_revisions)
        output = tree.new(tree.spec, "--settled").output
    assert "R411" in output
    run_printed(output, "inboxgen new", cwd=tree.root)
    assert tree.files() == expected.files()
