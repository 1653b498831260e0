"""On PostgreSQL, the view that a rename leaves opens the table to no further role.

`.ci/versions` also runs some cases on a server that lacks `security_invoker`.
"""

import re
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from uuid import uuid4

import pytest
from sqlalchemy import URL
from sqlalchemy.exc import ProgrammingError

from tests.generator.changes.databases import url_of
from tests.generator.changes.instance import deliver
from tests.generator.shared_tree import SharedTree
from tests.support.forks import call
from tests.support.pages import section
from tests.support.releases import TABLE_RENAME, Tree
from tests.support.repositories import count, execute, value

SPEC = "inbox: orders\nruntime: copy\ndialects: [postgresql]\nconsumers: [credit]\nkey: {message_id: ascii(40)}\n"
STANDALONE = SPEC.replace("runtime: copy", "runtime: none")
MOVE = "table: {schema: messaging, was: inbox}\n"
EDITS = {
    "table": "table: {name: markers, was: inbox}\n",
    "column": "names: {processed_at: done_at}\n",
    "schema": MOVE,
}
VIEW = "SELECT max(viewname::text) FROM pg_views WHERE schemaname = 'public'"
HAS_OPTION = "SELECT current_setting('server_version_num')::int >= 150000"
MANUAL = ("migrations.md", "The view of a renamed table")


@dataclass(frozen=True)
class Roles:
    """The URLs of an owner who is no superuser, of the consumers, and of a role with default privileges."""

    owner: URL
    consumer: URL
    visitor: URL


@pytest.fixture
def roles(request: pytest.FixtureRequest) -> Iterator[Roles]:
    url = url_of(request, "postgresql")
    names = owner, consumer, visitor = [f"{name}_{uuid4().hex[:12]}" for name in ("owner", "consumer", "visitor")]
    execute(
        url,
        *(f"CREATE ROLE {name} LOGIN" for name in names),
        f"GRANT ALL ON SCHEMA public TO {owner}",
        f"CREATE SCHEMA messaging AUTHORIZATION {owner}",
        f"GRANT USAGE ON SCHEMA messaging TO {consumer}",
        f"ALTER DEFAULT PRIVILEGES FOR ROLE {owner} IN SCHEMA public GRANT ALL ON TABLES TO {visitor}",
    )
    yield Roles(*(url.set(username=name, password=None) for name in names))
    execute(url, *(f"DROP OWNED BY {name}" for name in names), f"DROP ROLE {', '.join(names)}")


def deployed(roles: Roles, folder: Path, spec: str) -> Tree:
    """Return an inbox with one marker. A copy of its first release is in `folder / "previous"`."""
    tree = SharedTree(folder / "tree")
    tree.generate("--init-alembic", spec=spec)
    tree.migrate(roles.owner, "upgrade head")
    execute(roles.owner, f"GRANT SELECT, INSERT ON inbox TO {roles.consumer.username}")
    previous = shutil.copytree(tree.root, folder / "previous")
    assert call(deliver, previous, roles.consumer, ["message_id=first"]) == ["PROCESSED"]
    return tree


def enable_row_security(roles: Roles) -> None:
    policy = f"CREATE POLICY consumers ON inbox TO {roles.consumer.username} USING (true)"
    execute(roles.owner, "ALTER TABLE inbox ENABLE ROW LEVEL SECURITY", policy)


def migrate(tree: Tree, url: URL, client: str, direction: str, span: str) -> None:
    """Upgrade to the newest revision, or downgrade from it."""
    if client == "alembic":
        tree.migrate(url, f"{direction} {span.partition(':')[2]}")
        return
    if client == "printed":
        script = tree.alembic(url, f"{direction} {span} --sql").stdout
    else:
        pattern = "0*.sql" if direction == "upgrade" else "down/0*.sql"
        script = max(tree.root.glob(f"golden/orders/postgresql/{pattern}")).read_text()
    address = url.set(drivername="postgresql").render_as_string()
    subprocess.run(["psql", "-v", "ON_ERROR_STOP=1", address], input=script, text=True, check=True)


# Every client runs the same statements. `.ci/versions` names a row of this test, and one of the next.
@pytest.mark.parametrize(("edit", "client"), [("table", "printed"), ("column", "alembic"), ("schema", "file")])
def test_each_view_has_the_access_rules_of_its_table(edit: str, client: str, roles: Roles, tmp_path: Path) -> None:
    tree = deployed(roles, tmp_path, SPEC)
    if has_option := value(roles.owner, HAS_OPTION):  # An older server aborts the rename of such a table.
        enable_row_security(roles)
    parent = tree.lock.head
    tree.generate(spec=SPEC + EDITS[edit])
    views = []
    while (head := tree.lock.head) != parent:
        upgrade = ("upgrade", f"{parent}:{head}")
        for direction, span in (upgrade, ("downgrade", f"{head}:{parent}"), upgrade):
            migrate(tree, roles.owner, client, direction, span)
            if view := value(roles.owner, VIEW):
                views.append(view)
                assert count(roles.visitor, f"{view}") == (0 if has_option else len(views))
                if view == "inbox":
                    messages = ["message_id=first", f"message_id={len(views)}"]
                    assert call(deliver, tmp_path / "previous", roles.consumer, messages) == ["DUPLICATE", "PROCESSED"]
                else:
                    columns = "message_id, consumer, received_at"
                    execute(roles.consumer, f"INSERT INTO {view} ({columns}) VALUES ('{len(views)}', 'credit', now())")
        parent = head
        tree.generate("--settled")
    return_of_the_table = ["inbox_next", "inbox", "inbox_next", "inbox_next"]
    assert views == ["inbox", "inbox", *(return_of_the_table if edit == "column" else ["inbox"])]


@pytest.mark.parametrize(("edit", "client"), [("table", "alembic"), ("column", "printed"), ("schema", "file")])
def test_an_older_server_aborts_the_rename_of_a_secured_table(
    edit: str, client: str, roles: Roles, tmp_path: Path
) -> None:
    tree = deployed(roles, tmp_path, SPEC)
    enable_row_security(roles)
    parent = tree.lock.head
    tree.generate(spec=SPEC + EDITS[edit])
    url = roles.owner
    if value(url, HAS_OPTION):
        # This function hides the built-in one, so that a current server reports an older version.
        execute(
            url,
            "CREATE FUNCTION current_setting(name text) RETURNS text LANGUAGE sql AS $$ SELECT CASE name "
            "WHEN 'server_version_num' THEN '140000' ELSE pg_catalog.current_setting(name) END $$",
            "ALTER ROLE CURRENT_USER SET search_path = public, pg_catalog",
        )

    if client == "alembic":
        output = tree.alembic(url, "upgrade head").stderr.rpartition("stopped: ")[2]
    else:
        printed = client == "printed" and tree.alembic(url, f"upgrade {parent}:head --sql").stdout
        script = printed or max(tree.root.glob("golden/orders/postgresql/0*.sql")).read_text()
        # Without ON_ERROR_STOP, psql goes on to the script's COMMIT.
        address = url.set(drivername="postgresql").render_as_string()
        output = subprocess.run(["psql", address], input=script, text=True, capture_output=True, check=True).stderr
    assert "would bypass row-level security" in output
    assert value(url, VIEW) is None
    assert value(url, "SELECT version_num FROM alembic_version") == parent
    assert count(roles.visitor, "inbox") == 0
    assert call(deliver, tmp_path / "previous", roles.consumer, ["message_id=first"]) == ["DUPLICATE"]

    execute(url, "ALTER TABLE inbox DISABLE ROW LEVEL SECURITY")
    migrate(tree, url, client, "upgrade", f"{parent}:{tree.lock.head}")
    assert value(url, VIEW) == "inbox"


def test_the_documented_revoke_protects_a_moved_table(roles: Roles, tmp_path: Path) -> None:
    tree = deployed(roles, tmp_path, STANDALONE)
    (revoke,) = re.findall("`(REVOKE .+?)`", section("databases.md", "Hosted and compatible databases"))
    execute(roles.owner, revoke.replace("anon, authenticated", f"{roles.visitor.username}"))
    tree.generate(spec=STANDALONE + MOVE)
    tree.migrate(roles.owner, "upgrade head")

    # The default privileges are a grant on the view alone.
    assert value(roles.visitor, "SELECT has_table_privilege('public.inbox', 'DELETE')")
    with pytest.raises(ProgrammingError, match="permission denied for table inbox"):
        execute(roles.visitor, "DELETE FROM public.inbox")
    assert call(deliver, tmp_path / "previous", roles.consumer, ["message_id=first"]) == ["DUPLICATE"]


def test_the_documented_statement_protects_the_view_of_an_existing_revision(roles: Roles, tmp_path: Path) -> None:
    tree = Tree.copy_of(TABLE_RENAME, tmp_path)
    tree.migrate(roles.owner, "upgrade head")
    table = tree.inbox().table.name
    marker = f"INSERT INTO {table} (message_id, consumer, received_at) VALUES ('{uuid4()}', 'credit', now())"
    execute(roles.owner, marker, f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY")
    assert count(roles.visitor, "inbox") == 1

    execute(roles.owner, *re.findall("`(ALTER VIEW .+?)`", section(*MANUAL)))
    assert count(roles.visitor, "inbox") == 0
