"""Autogenerate neither creates nor drops an inbox in a named schema, once the one-time warning is followed."""

import re

import pytest
from sqlalchemy import make_url

from tests.generator.repository.applications import repository
from tests.generator.repository.histories import STANDALONE, application
from tests.support.alembic_projects import write
from tests.support.pages import section
from tests.support.repositories import execute
from tests.support.schema_hook import add_schema_hook, printed_schema_hook
from tests.support.servers import POSTGRESQL_DRIVER

SPEC = STANDALONE.replace("sqlite", "postgresql")
IN_SHOP = SPEC + "table: {schema: shop}\n"
MOVED = SPEC + "table: {schema: shop, name: inbox, was: inbox}\n"
WITH_RUNTIME = "inbox: orders\nruntime: copy\ndialects: [postgresql]\nconsumers: [credit]\ntable: {schema: shop}\n"
PARTITIONED = WITH_RUNTIME.replace("shop}", "shop, partition: {by: message_id, count: 2}}")
DEAD_LETTERS = "dead_letters: {max_failures: 3}\n"
MODELS = "import sqlalchemy as sa\n\nmetadata = sa.MetaData()\n"
OWN_MODEL = "sa.Table('mine', metadata, sa.Column('id', sa.Integer), sa.Column('added', sa.Integer), schema='shop')\n"
OWN_HOOK = """
def keep_legacy(object, name, type_, reflected, compare_to):
    return name != "legacy"
"""
LAMBDA_OF_0_21 = (
    "include_object=lambda item, name, kind, reflected, model: (kind != 'table' or not (item.fullname in "
    "['shop.inbox'] or reflected and model is None and name in ['inbox'])) "
    "and keep_legacy(item, name, kind, reflected, model)"
)


@pytest.fixture
def url(postgresql_url):
    url = postgresql_url.set(drivername=POSTGRESQL_DRIVER)
    execute(url, "CREATE SCHEMA shop")
    return url


def edit_env(tree, old, new):
    env = tree.root / "migrations/env.py"
    assert old in env.read_text()
    env.write_text(env.read_text().replace(old, new))


def project(root, url, *, has_hook):
    """Create an application with Alembic's own env.py. Its hook protects a table that has no model."""
    tree = application(root, url)
    write(root, {"models.py": MODELS})
    edit_env(tree, "target_metadata = sa.MetaData()", "from models import metadata\ntarget_metadata = metadata")
    if has_hook:
        execute(url, "CREATE TABLE legacy (id integer)")
        edit_env(tree, "config = context.config\n", f"config = context.config\n{OWN_HOOK}")
        edit_env(tree, "connection=connection,", "connection=connection,\ninclude_object=keep_legacy,\n")
    return tree


def reported_operations(tree, url):
    """Return the operations that `alembic check` reports after an upgrade."""
    tree.migrate(url, "upgrade head")
    completed = tree.alembic(url, "check")
    return set(re.findall(r"\('((?:add|remove)_(?:table|column))'", completed.stdout + completed.stderr))


def follow(tree, url, output):
    add_schema_hook(tree.root / "migrations/env.py", printed_schema_hook(output))
    tree.migrate(url)
    assert tree.inboxgen("new", "orders.yaml").output == "orders.yaml: up to date\n"


def assert_own_model_is_followed(tree, url, operation):
    write(tree.root, {"models.py": MODELS + OWN_MODEL})
    tree.migrate(url, "revision --autogenerate -m next")
    (revision,) = tree.root.glob("migrations/versions/*_next.py")
    upgrade = revision.read_text().partition("def downgrade")[0]
    assert re.findall(r"op\.(\w+)\('(\w+)'", upgrade) == [(operation, "mine")]


@pytest.mark.parametrize("has_hook", [False, True], ids=["no hook", "own hook"])
@pytest.mark.parametrize("how", ["moved", "app.metadata"])
def test_the_inbox_is_not_created_again(tmp_path, url, how, has_hook):
    tree = project(tmp_path, url, has_hook=has_hook)
    if how == "moved":
        tree.generate("--configure", spec=SPEC)
    spec = MOVED if how == "moved" else IN_SHOP + 'app: {metadata: "models:metadata"}\n'
    output = tree.generate("--configure", spec=spec)
    if how == "app.metadata":  # The application's models import the package, as its routes would.
        edit_env(tree, "from models import metadata", "import orders_inbox\nfrom models import metadata")
    assert reported_operations(tree, url) == {"add_table"}
    follow(tree, url, output)
    assert_own_model_is_followed(tree, url, "create_table")


@pytest.mark.parametrize("has_hook", [False, True], ids=["no hook", "own hook"])
@pytest.mark.parametrize(
    "spec",
    [IN_SHOP, WITH_RUNTIME + DEAD_LETTERS, PARTITIONED],
    ids=["standalone", "dead letters", "partitions"],
)
def test_the_inbox_is_not_dropped_from_the_default_schema(tmp_path, url, spec, has_hook):
    execute(url, f"ALTER DATABASE {url.database} SET search_path TO shop")
    tree = project(tmp_path, url, has_hook=has_hook)
    output = tree.generate("--configure", spec=spec)
    assert "orders_inbox" not in tree.files()["migrations/env.py"]
    assert "autogenerate would drop" in tree.alembic(url, "upgrade head", "check").stdout
    follow(tree, url, output)
    execute(url, "CREATE TABLE mine (id integer)")
    assert_own_model_is_followed(tree, url, "add_column")


@pytest.mark.parametrize("spec", [SPEC, SPEC + "table: {schema: first}\n"], ids=["default schema", "another schema"])
def test_a_generated_env_keeps_its_hook_after_a_move(tmp_path, url, spec):
    execute(url, "CREATE SCHEMA first")
    execute(url, "CREATE TABLE without_model (id integer)")
    tree = repository(tmp_path, {})
    assert printed_schema_hook(tree.generate("--init-alembic", spec=spec)) is None
    output = tree.generate(spec=MOVED)
    assert reported_operations(tree, url) == {"add_table"}
    follow(tree, url, output)


def test_the_warning_returns_only_for_a_new_table(tmp_path, url):
    tree = project(tmp_path, url, has_hook=False)
    follow(tree, url, tree.generate(spec=WITH_RUNTIME))
    assert printed_schema_hook(tree.generate(spec=WITH_RUNTIME + "retention: 30d\n")) is None
    output = tree.generate(spec=WITH_RUNTIME + "retention: 30d\n" + DEAD_LETTERS)
    assert "['shop.inbox', 'shop.orders_dead_letters']" in printed_schema_hook(output)
    follow(tree, url, output)


@pytest.mark.parametrize("search_path", ["shop,public", "public"])
def test_the_lambda_that_0_21_printed_still_works(tmp_path, url, search_path):
    execute(url, f"ALTER DATABASE {url.database} SET search_path TO {search_path}")
    tree = project(tmp_path, url, has_hook=True)
    tree.generate("--configure", spec=WITH_RUNTIME)
    edit_env(tree, "include_object=keep_legacy", LAMBDA_OF_0_21)
    if search_path == "public":  # The model is what autogenerate would create again.
        edit_env(tree, "from models import metadata", "from orders_inbox.models import Base\nmetadata = Base.metadata")
    tree.migrate(url)
    for command in ("new", "check"):
        assert tree.inboxgen(command, "orders.yaml").output == "orders.yaml: up to date\n"
    follow(tree, url, tree.generate(spec=WITH_RUNTIME + DEAD_LETTERS))


def test_an_env_that_includes_every_schema_gets_no_warning(tmp_path):
    tree = application(tmp_path, make_url("postgresql://"))
    edit_env(tree, "connection=connection,", "connection=connection, include_schemas=True,")
    assert printed_schema_hook(tree.generate("--configure", spec=IN_SHOP)) is None


def test_the_manual_has_the_printed_hook(tmp_path):
    printed = printed_schema_hook(application(tmp_path, make_url("postgresql://")).generate(spec=IN_SHOP))
    assert f"{printed}\n" in section("migrations.md", "An inbox in a named schema")
