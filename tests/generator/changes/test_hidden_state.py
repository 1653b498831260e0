"""A revision is not misled by row-level security, the search path or the client's character set."""

import subprocess
from uuid import uuid4

import pytest

from tests.generator.changes.databases import url_of
from tests.support.releases import Tree
from tests.support.repositories import count, execute, value

SPEC = "inbox: orders\nruntime: copy\ndialects: [{}]\nconsumers: [credit]\nretention: 30d\n"
KEY = "key: {message_id: ascii(40)}\n"
WIDER_KEY = "key: {message_id: ascii(40), source: {type: string(40), backfill: münchen}}\n"
MARKER = "INSERT INTO inbox (message_id, consumer, received_at) VALUES ('m1', 'credit', now())"


@pytest.fixture
def postgresql(request):
    return url_of(request, "postgresql")


@pytest.fixture
def as_owner(postgresql):
    """Return the URL of a session whose role, unlike a superuser, is subject to forced row-level security."""
    role = f"owner_{uuid4().hex[:12]}"
    execute(postgresql, f"CREATE ROLE {role}", f"GRANT ALL ON SCHEMA public TO {role}")
    yield postgresql.update_query_dict({"options": f"-crole={role}"})
    execute(postgresql, f"DROP OWNED BY {role}", f"DROP ROLE {role}")


def scripts(tree, dialect):
    return sorted(path for path in tree.root.glob(f"golden/orders/{dialect}/0*.sql") if ".down" not in path.name)


@pytest.mark.parametrize(("command", "override"), [("upgrade head", "settle_inbox"), ("downgrade base", "drop_inbox")])
def test_row_level_security_aborts_a_check_of_rows(command, override, as_owner, tmp_path):
    tree = Tree(tmp_path)
    spec = SPEC.format("postgresql")
    tree.generate("--init-alembic", spec=spec + KEY)
    tree.generate(spec=spec + WIDER_KEY)
    tree.migrate(as_owner, "upgrade head")
    tree.generate("--settled")
    execute(as_owner, MARKER, "ALTER TABLE inbox ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    assert count(as_owner, "inbox") == 0

    rejected = tree.alembic(as_owner, command)
    assert "Rows could be hidden. Use a role with BYPASSRLS" in rejected.error
    assert value(as_owner, "SELECT to_regclass('ix_inbox_message_id_consumer')")
    tree.migrate(as_owner, f"-x {override}=inbox {command}")


def test_a_second_run_leaves_the_key_of_another_schema(postgresql, tmp_path):
    tree = Tree(tmp_path)
    spec = SPEC.format("postgresql") + "table: {schema: per-tenant}\n"
    tree.generate("--init-alembic", spec=spec + KEY)
    first = tree.lock.head
    tree.generate(spec=spec + WIDER_KEY)
    expanded = tree.lock.head
    tree.generate("--settled")
    execute(postgresql, "CREATE SCHEMA acme")
    tree.migrate(postgresql.update_query_dict({"options": "-csearch_path=acme"}), "upgrade head")
    tree.migrate(postgresql, f"upgrade {first}")

    both = postgresql.update_query_dict({"options": "-csearch_path=acme,public"})
    tree.migrate(both, f"stamp {expanded}", "upgrade head")
    assert value(postgresql, "SELECT to_regclass('public.ix_inbox_message_id_consumer')")
    assert value(postgresql, "SELECT to_regclass('acme.ix_inbox_message_id_consumer')") is None


@pytest.mark.parametrize("engine", ["mysql", "mariadb", "postgresql"])
@pytest.mark.parametrize("offline", [False, True], ids=["file", "printed"])
def test_a_script_states_its_character_set(engine, offline, request, tmp_path):
    url = url_of(request, engine)
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=SPEC.format(engine) + KEY)
    first = tree.lock.head
    tree.migrate(url, "upgrade head")
    execute(url, MARKER)
    tree.generate(spec=SPEC.format(engine) + WIDER_KEY)
    script = (
        tree.alembic(url, f"upgrade {first}:head --sql").stdout if offline else scripts(tree, engine)[1].read_text()
    )

    subprocess.run(latin1_client(url), input=script.encode(), check=True)
    assert value(url, "SELECT source FROM inbox") == "münchen"


def latin1_client(url):
    if url.get_backend_name() == "postgresql":
        address = url.set(drivername="postgresql", query={"client_encoding": "LATIN1"})
        return ["psql", "-v", "ON_ERROR_STOP=1", address.render_as_string(hide_password=False)]
    login = f"--password={url.password}" if url.password else "--loose-skip-ssl"
    server = [f"--host={url.host}", f"--port={url.port or 3306}", f"--user={url.username}", login]
    return ["mysql", "--default-character-set=latin1", *server, url.database]


@pytest.mark.parametrize(("table", "is_stated"), [("inbox", False), ("posteingänge", True)])
def test_a_single_statement_needs_the_character_set_only_for_other_than_ascii(table, is_stated, tmp_path):
    tree = Tree(tmp_path)
    tree.generate(spec=SPEC.format("mysql") + f"table: {table}\nmigrations: none\n")
    assert ("SET NAMES utf8mb4;" in (tree.root / "golden/orders/mysql/schema.sql").read_text()) is is_stated
