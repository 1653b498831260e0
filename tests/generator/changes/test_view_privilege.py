"""On MySQL and MariaDB, a revision that may not create its view stops before it changes anything."""

import re
import shutil
from uuid import uuid4

import pytest

from tests.generator.changes.adoption_clients import run_in_client
from tests.generator.changes.instance import deliver
from tests.generator.changes.moves import SPEC, in_schema, objects
from tests.generator.shared_tree import SharedTree
from tests.product.upgrades.conftest import sample_upgrade
from tests.support.forks import call
from tests.support.releases import COLUMN_RENAME, Tree, recorded
from tests.support.repositories import execute
from tests.support.servers import MYSQL_DIALECTS

__all__ = ["sample_upgrade"]

# The two servers get the same revisions. Both refuse the view in the first test, and then they take turns.
on_both = pytest.mark.parametrize("url", MYSQL_DIALECTS, indirect=True)
on_mysql = pytest.mark.parametrize("url", ["mysql"], indirect=True)
on_mariadb = pytest.mark.parametrize("url", ["mariadb"], indirect=True)

PRIVILEGES = "SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, ALTER, INDEX, REFERENCES, LOCK TABLES"
DENIED = "CREATE VIEW command denied"
EDITS = {"table": "table: {name: markers, was: inbox}\n", "column": "names: {processed_at: done_at}\n"}


@pytest.fixture
def migrator(url):
    """Provide the URL of a user who lacks only CREATE VIEW."""
    name = f"migrator_{uuid4().hex[:12]}"
    execute(url, f"CREATE USER {name} IDENTIFIED BY 'secret'", f"GRANT {PRIVILEGES} ON `{url.database}`.* TO {name}")
    yield url.set(username=name, password="secret")
    execute(url, f"DROP USER IF EXISTS {name}")


def allow_views(url, migrator):
    execute(url, f"GRANT CREATE VIEW ON `{url.database}`.* TO {migrator.username}")


def upgrade_with_a_temporary_grant(tree, url, migrator):
    allow_views(url, migrator)
    tree.migrate(migrator, "upgrade head")
    execute(url, f"REVOKE CREATE VIEW ON `{url.database}`.* FROM {migrator.username}")


def deployed(url, folder, edit):
    """Return a tree with the edit's revision, which is not applied yet, and a copy of the running release."""
    spec = SPEC.format(url.get_backend_name())
    tree = SharedTree(folder / "tree")
    tree.generate("--init-alembic", spec=spec)
    tree.migrate(url, "upgrade head")
    running = shutil.copytree(tree.root, folder / "running")
    assert call(deliver, running, url, ["message_id=first"]) == ["PROCESSED"]
    tree.generate(spec=spec + edit)
    return tree, running


def assert_claims(release, url):
    assert call(deliver, release, url, ["message_id=first", f"message_id={uuid4()}"]) == ["DUPLICATE", "PROCESSED"]


def assert_stops(tree, url, migrator, direction, span):
    """Assert that the step fails and changes nothing: in Alembic, as printed SQL, and as a SQL file."""
    before = objects(url)
    pattern = "0*.sql" if direction == "upgrade" else "down/0*.sql"
    file = max(tree.root.glob(f"golden/orders/{url.get_backend_name()}/{pattern}"))
    assert DENIED in tree.alembic(migrator, f"{direction} {span.partition(':')[2]}").stderr
    assert objects(url) == before
    for script in (tree.alembic(migrator, f"{direction} {span} --sql").stdout, file.read_text()):
        assert DENIED in run_in_client(migrator, script)
        assert objects(url) == before


@on_both
@pytest.mark.parametrize("edit", EDITS)
def test_the_running_release_claims_before_and_after_the_grant(edit, url, migrator, tmp_path):
    tree, running = deployed(migrator, tmp_path, EDITS[edit])
    assert_stops(tree, url, migrator, "upgrade", f"{Tree(running).lock.head}:{tree.lock.head}")
    assert_claims(running, url)

    allow_views(url, migrator)
    tree.migrate(migrator, "upgrade head")
    assert_claims(running, url)
    assert_claims(tree.root, url)


@on_mysql
def test_the_return_of_the_table_and_its_downgrade_stop_too(url, migrator, tmp_path):
    tree, _ = deployed(migrator, tmp_path, EDITS["column"])
    upgrade_with_a_temporary_grant(tree, url, migrator)
    running = Tree(shutil.copytree(tree.root, tmp_path / "second"))
    tree.generate("--settled")
    assert_stops(tree, url, migrator, "upgrade", f"{running.lock.head}:{tree.lock.head}")
    assert_claims(running.root, url)

    upgrade_with_a_temporary_grant(tree, url, migrator)
    assert_stops(tree, url, migrator, "downgrade", f"{tree.lock.head}:{running.lock.head}")
    assert_claims(tree.root, url)

    allow_views(url, migrator)
    tree.migrate(migrator, "downgrade -1", "upgrade head")
    assert_claims(running.root, url)


@on_mariadb
@pytest.mark.usefixtures("sample_upgrade")
def test_the_downgrade_of_a_schema_upgrade_keeps_the_view_that_it_cannot_replace(url, migrator, tmp_path):
    tree = Tree.copy_of(COLUMN_RENAME, tmp_path)
    tree.generate()
    assert tree.revisions()[-1] == "upgrade_schema"
    upgrade_with_a_temporary_grant(tree, url, migrator)
    before = objects(url)
    assert DENIED in tree.alembic(migrator, "downgrade -1").stderr
    assert objects(url) == before

    allow_views(url, migrator)
    tree.migrate(migrator, "downgrade -1")


@on_both
@pytest.mark.parametrize("name", ["table_rename", "column_rename"])
def test_a_released_revision_stays_unchanged_and_is_completed_after_the_grant(name, url, migrator, tmp_path):
    def migrations():
        return {path: text for path, text in tree.files().items() if re.search(r"/versions/|/0\d{3}_", path)}

    tree = Tree.copy_of(recorded("0.19", name), tmp_path)
    released = migrations()
    assert any("CREATE SQL SECURITY DEFINER VIEW" in text for text in released.values())
    tree.generate()
    assert migrations() == released

    assert DENIED in tree.alembic(migrator, "upgrade head").stderr
    assert "inbox" not in objects(url)[1]
    allow_views(url, migrator)
    tree.migrate(migrator, "upgrade head")
    assert objects(url)[0] == ["inbox"]


@on_mysql
def test_naming_the_tables_own_database_needs_no_privilege(url, migrator, tmp_path):
    tree, running = deployed(migrator, tmp_path, in_schema(url.database))
    tree.migrate(migrator, "upgrade head", "downgrade -1", "upgrade head")
    assert_claims(running, url)
    assert_claims(tree.root, url)


@on_mariadb
def test_the_view_needs_the_user_who_created_it(url, migrator, tmp_path):
    allow_views(url, migrator)
    tree, running = deployed(migrator, tmp_path, EDITS["table"])
    tree.migrate(migrator, "upgrade head")
    execute(url, f"DROP USER {migrator.username}")
    assert call(deliver, running, url, ["message_id=second"]) == ["OperationalError"]
    assert_claims(tree.root, url)
