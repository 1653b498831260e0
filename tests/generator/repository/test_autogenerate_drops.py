"""Where real autogenerate would drop the inbox, the commands warn beforehand, and `check` fails afterwards."""

import re

import pytest
from sqlalchemy import make_url

from tests.generator.repository.histories import STANDALONE, application
from tests.support.alembic_projects import without_autogenerate_check, write
from tests.support.repositories import execute
from tests.support.servers import MYSQL_DRIVER, POSTGRESQL_DRIVER

WARNING = "autogenerate can drop"
IMPORT = "from orders_inbox.models import with_inbox as with_orders_inbox\n"
ARGUMENT = "target_metadata=target_metadata"
WRAPPED = "target_metadata=with_orders_inbox(target_metadata)"


@pytest.fixture
def postgresql(postgresql_url):
    return postgresql_url.set(drivername=POSTGRESQL_DRIVER)


@pytest.fixture
def mysql(mysql_url):
    return mysql_url.set(drivername=MYSQL_DRIVER)


def spec(dialect, schema=None):
    return STANDALONE.replace("sqlite", dialect) + (f"table: {{schema: {schema}}}\n" if schema else "")


def edit_env(tree, old, new, count=-1):
    env = tree.root / "migrations/env.py"
    assert old in env.read_text()
    env.write_text(env.read_text().replace(old, new, count))


def assert_only_warns(tree, warning):
    for command in ("new", "regenerate", "check"):
        answer = tree.inboxgen(command, "orders.yaml")
        assert (answer.code, answer.output.count(warning)) == (0, 1), answer.output
    return answer.output


def assert_drop_is_caught_and_fixed(tree, url):
    """Let autogenerate drop the inbox. Then delete its operations and complete env.py, as S309 says."""
    stopped = tree.alembic(url, "upgrade head", "revision --autogenerate -m next")
    assert "autogenerate would drop inbox," in stopped.stdout
    with without_autogenerate_check(tree.root):
        tree.migrate(url, "revision --autogenerate -m next")
    answer = tree.inboxgen("check")
    assert answer.code == 1
    assert "S309" in answer.output
    assert "drops the inbox's table inbox" in answer.output

    (revision,) = tree.root.glob("migrations/versions/*_next.py")
    revision.write_text(re.sub(r"(?s)# ### commands.*?commands ###", "pass", revision.read_text()))
    edit_env(tree, ARGUMENT, WRAPPED)
    edit_env(tree, "import sqlalchemy as sa\n", f"import sqlalchemy as sa\n{IMPORT}")
    assert_is_protected(tree, url)


def assert_is_protected(tree, url):
    assert tree.inboxgen("check").output == "orders.yaml: up to date\n"
    tree.migrate(url)


def test_the_default_schema_of_postgresql(tmp_path, postgresql):
    tree = application(tmp_path, postgresql)
    tree.generate(spec=spec("postgresql", "public"))
    assert_only_warns(tree, f"{WARNING} it if public is the default schema")
    assert_drop_is_caught_and_fixed(tree, postgresql)


def test_configure_edits_env_for_the_default_schema(tmp_path, postgresql):
    tree = application(tmp_path, postgresql)
    output = tree.generate("--configure", spec=spec("postgresql", "public"))
    assert "assumes that public is the connection's default schema" in output
    assert WARNING not in output
    assert_is_protected(tree, postgresql)


def test_a_schema_on_the_search_path(tmp_path, postgresql):
    execute(postgresql, "CREATE SCHEMA shop")
    url = postgresql.update_query_dict({"options": "-csearch_path=shop"})
    tree = application(tmp_path, url)
    tree.generate("--configure", spec=spec("postgresql", "shop"))
    assert_only_warns(tree, f"{WARNING} it if shop is on the search_path")
    assert_drop_is_caught_and_fixed(tree, url)


def test_a_schema_that_autogenerate_ignores_needs_no_edit(tmp_path, postgresql):
    execute(postgresql, "CREATE SCHEMA messaging")
    tree = application(tmp_path, postgresql)
    before = tree.files()["migrations/env.py"]
    tree.generate("--configure", spec=spec("postgresql", "messaging"))
    assert tree.files()["migrations/env.py"] == before
    assert_is_protected(tree, postgresql)


def test_the_database_of_a_mysql_url(tmp_path, mysql):
    tree = application(tmp_path, mysql)
    tree.generate("--configure", spec=spec("mysql", mysql.database))
    assert_only_warns(tree, f"{WARNING} it if {mysql.database} is the database in the URL")
    assert_drop_is_caught_and_fixed(tree, mysql)


def test_the_printed_comment_silences_the_warning_about_a_schema(tmp_path):
    tree = application(tmp_path, make_url("mysql://"))
    (comment,) = re.findall("`(#.*?)`", tree.generate(spec=spec("mysql", "other")))
    edit_env(tree, "import sqlalchemy as sa\n", f"import sqlalchemy as sa\n{comment}\n")
    assert tree.inboxgen("check").output == "orders.yaml: up to date\n"


def test_flask_migrate_with_include_schemas(tmp_path):
    tree = application(tmp_path, make_url("postgresql://"))
    edit_env(tree, ARGUMENT, f"{ARGUMENT}, **current_app.extensions['migrate'].configure_args")
    write(tmp_path, {"app.py": "Migrate(app, db)\n"})
    assert WARNING not in tree.generate(spec=spec("postgresql", "messaging"))
    write(tmp_path, {"app.py": "Migrate(app, db, include_schemas=True)\n"})
    assert_only_warns(tree, "your application passes include_schemas=True")


def half_edited(root, url, wrapped_calls):
    tree = application(root, url)
    tree.generate(spec=spec(url.get_backend_name()))
    edit_env(tree, "import sqlalchemy as sa\n", f"import sqlalchemy as sa\n{IMPORT}")
    edit_env(tree, ARGUMENT, WRAPPED, wrapped_calls)
    return tree


def test_only_the_offline_call_is_wrapped(tmp_path, postgresql):
    tree = half_edited(tmp_path, postgresql, wrapped_calls=1)
    assert_only_warns(tree, "the online `context.configure` does not use this import")
    assert_drop_is_caught_and_fixed(tree, postgresql)


def test_only_the_import_is_added(tmp_path, mysql):
    tree = half_edited(tmp_path, mysql, wrapped_calls=0)
    assert_only_warns(tree, "the online `context.configure` does not use this import")
    assert_drop_is_caught_and_fixed(tree, mysql)


def test_wrapping_only_the_online_call_is_enough(tmp_path, sqlite_url):
    tree = half_edited(tmp_path, sqlite_url, wrapped_calls=2)
    edit_env(tree, WRAPPED, ARGUMENT, 1)
    assert_is_protected(tree, sqlite_url)


def test_a_comment_explains_an_unused_import(tmp_path, sqlite_url):
    tree = half_edited(tmp_path, sqlite_url, wrapped_calls=0)
    edit_env(tree, IMPORT, f"{IMPORT}# A hook protects orders_inbox.\n")
    assert tree.inboxgen("check").output == "orders.yaml: up to date\n"
