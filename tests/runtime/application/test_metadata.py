"""`app.metadata` declares the inbox's tables on the application's metadata."""

import logging
import re
import sys
from importlib import import_module
from types import SimpleNamespace
from uuid import uuid4

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from flask import Flask
from flask_sqlalchemy import SQLAlchemy

from inboxgen.repository.configure.env_metadata import missing_metadata
from inboxgen.repository.tree import Repository as Tree
from inboxgen.runtime.tables.adopted import keep_existing_objects
from inboxgen.runtime.webhooks.tables_sync import _log_missing_table
from tests.support.alembic_projects import run_python, write, write_stock_environment
from tests.support.generated import package_sources
from tests.support.repositories import Repository

KEY = "app: {metadata: shop_db:db.metadata}\n"
PLAIN = "inbox: orders\ndialects: [sqlite]\nkey: {message_id: string(50)}\nconsumers: [credit]\n"
CALLER = PLAIN + "transaction: caller\n"
STANDALONE = CALLER + "runtime: none\n"
SERVERS = "[postgresql, sqlite, mysql, mariadb]"
ALL_TABLES = f"""
inbox: orders
dialects: {SERVERS}
messages:
  Changed: {{id: uuid, version: bigint}}
consumers:
  credit: {{handles: Changed, ignore_older: {{entity: id, version: version, carries: state}}}}
dead_letters: {{max_failures: 5}}
outbox: {{broker: own, publishes: {{Changed: {{to: changes}}}}}}
"""
# SQLAlchemy cannot define any table if the convention for primary keys has `constraint_name`.
CONVENTION = {"pk": "app_%(table_name)s"} | dict.fromkeys(("ix", "uq", "ck"), "app_%(constraint_name)s")
SHOP = f"""
import sqlalchemy as sa

class db:
    metadata = sa.MetaData(naming_convention={CONVENTION}, schema="elsewhere")
"""


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Provide a function that imports a new copy of a package, with its tables on `metadata`."""

    def load_package(spec, metadata):
        name = f"inbox_{uuid4().hex}"
        write(tmp_path / name, package_sources(spec + KEY))
        monkeypatch.syspath_prepend(tmp_path)
        monkeypatch.setitem(sys.modules, "shop_db", SimpleNamespace(db=SimpleNamespace(metadata=metadata)))
        return import_module(name)

    return load_package


@pytest.fixture
def connection(sqlite_url):
    with sa.create_engine(sqlite_url, poolclass=sa.NullPool).begin() as opened:
        yield opened


def new_shop(folder, url):
    write(folder, {"shop_db.py": SHOP})
    write_stock_environment(folder, "generic", url)
    env = folder / "migrations/env.py"
    env.write_text(env.read_text().replace("orders_inbox.models import Base", "shop_db import db as Base"))
    return Repository(folder)


@pytest.fixture
def shop(tmp_path, sqlite_url):
    return new_shop(tmp_path, sqlite_url)


@pytest.fixture(
    scope="module", params=[ALL_TABLES, STANDALONE.replace("[sqlite]", SERVERS)], ids=["all-tables", "standalone"]
)
def initialized(request, tmp_path_factory):
    repository = Repository(tmp_path_factory.mktemp("shop"))
    write(repository.root, {"shop_db.py": SHOP})
    made = repository.new(request.param + KEY, "--init-alembic")
    assert made.code == 0, made.output
    return repository


def assert_no_drift(repository, url):
    checked = repository.alembic(url, "upgrade head", "check")
    assert checked.status == 0, checked.stdout + checked.stderr
    assert "Warning" not in checked.stderr


def test_naming_convention_and_default_schema_change_no_name(initialized, engine_url):
    assert_no_drift(initialized, engine_url)


@pytest.mark.parametrize("spec", [CALLER, STANDALONE], ids=["copy", "standalone"])
def test_env_py_follows_the_key_without_a_migration(shop, sqlite_url, spec):
    assert "add `import orders_inbox.models  # noqa: F401`" in shop.new(spec + KEY).output
    for text in (spec + KEY, spec):
        assert "autogenerate drops the inbox" in shop.new(text).output
        assert "S308" in shop.inboxgen("check").output
        shop.new(text, "--configure")
        assert shop.inboxgen("check").code == 0
        assert_no_drift(shop, sqlite_url)

    assert "with_orders_inbox(" in (shop.root / "migrations/env.py").read_text()
    assert shop.new(spec + KEY).code == 0
    assert_no_drift(shop, sqlite_url)
    assert len(list(shop.root.glob("migrations/versions/*.py"))) == 1


@pytest.fixture(scope="module")
def mixed_shop(tmp_path_factory):
    shop = new_shop(tmp_path_factory.mktemp("mixed"), sa.URL.create("sqlite"))
    shop.new(STANDALONE.replace("[sqlite]", SERVERS) + KEY, "--configure")
    assert shop.inboxgen("check").code == 0
    return shop


def test_import_suffices_for_standalone_models_with_mixed_dialects(mixed_shop, engine_url):
    env = mixed_shop.root / "migrations/env.py"
    assert "import orders_inbox.models" in env.read_text()
    assert "with_inbox" not in env.read_text()
    ini = mixed_shop.root / "alembic.ini"
    url = engine_url.render_as_string(hide_password=False).replace("%", "%%")
    ini.write_text(re.sub(r"(?m)^sqlalchemy\.url.*", lambda _: f"sqlalchemy.url = {url}", ini.read_text()))
    assert_no_drift(mixed_shop, engine_url)


def test_renamed_standalone_table_needs_the_wrapper(shop, sqlite_url):
    spec = f"{STANDALONE}table: {{name: seen, was: inbox}}\n{KEY}"
    shop.new(STANDALONE + KEY)
    env = shop.root / "migrations/env.py"
    env.write_text("import orders_inbox.models\n" + env.read_text())
    made = shop.new(spec)
    assert made.code == 0, made.output
    assert "can drop the inbox or some of its columns" in made.output
    checked = shop.inboxgen("check").output
    assert "[S308]: Alembic's target_metadata does not use the inbox's `with_inbox`" in checked
    assert "columns and constraints that its model lacks" in checked
    shop.new(spec, "--configure")
    assert "with_orders_inbox(" in env.read_text()
    assert_no_drift(shop, sqlite_url)


def test_listing_the_metadata_does_not_replace_a_needed_wrapper(tmp_path):
    write(tmp_path, {"migrations/env.py": "from orders_inbox.models import Base\ntarget_metadata = [Base.metadata]\n"})
    assert not missing_metadata(Tree(tmp_path), "migrations", "orders_inbox")
    assert missing_metadata(Tree(tmp_path), "migrations", "orders_inbox", needs_wrapper=True)


def test_import_is_required_without_env_py(tmp_path):
    (tmp_path / "migrations").mkdir()
    missing = missing_metadata(Tree(tmp_path), "migrations", "app.orders_inbox", import_suffices=True)
    assert missing
    write(tmp_path, {"app/models.py": missing.fix.split("`")[1]})
    assert not missing_metadata(Tree(tmp_path), "migrations", "app.orders_inbox", import_suffices=True)
    assert missing_metadata(Tree(tmp_path), "migrations", "app.orders_inbox")


def test_application_is_imported_as_first_party():
    assert "\n\nfrom shop_db import db as _app_db\n\n" in package_sources(STANDALONE + KEY)["models.py"]


def test_key_changes_only_the_models():
    assert dict(package_sources(ALL_TABLES + KEY).items() ^ package_sources(ALL_TABLES).items()).keys() == {"models.py"}


@pytest.mark.parametrize("spec", [CALLER, PLAIN + "runtime: none\n"], ids=["caller", "standalone"])
def test_other_app_keys_are_still_rejected(tmp_path, spec):
    made = Repository(tmp_path).new(spec + "app:\n  metadata: shop:metadata\n  sessions: shop:sessions\n")
    assert made.code != 0
    assert "orders.yaml:8:3" in made.output
    assert "orders.yaml:7:" not in made.output


def test_flask_fixture_creates_and_empties_two_inboxes(load):
    app = Flask(__name__)
    app.config["SQLALCHEMY_DATABASE_URI"] = "sqlite://"
    db = SQLAlchemy(app)
    packages = [load(CALLER, db.metadata), load(STANDALONE + "table: {name: refunds}\n", db.metadata)]

    def claim():
        claimed = [package.claim_credit(db.session, package.MessageKey(message_id="a")) for package in packages]
        db.session.commit()
        return claimed

    with app.app_context():
        db.create_all()
        assert claim() == [True, True]
        assert claim() == [False, False]
        for table in db.metadata.sorted_tables:
            db.session.execute(table.delete())
        assert claim() == [True, True]
        db.engine.dispose()


def test_include_in_create_all_leaves_the_applications_tables_alone(load, connection):
    shared, other = sa.MetaData(), sa.MetaData()
    sa.Table("account", shared, sa.Column("id", sa.Integer))
    models = load(CALLER, shared).models
    models.include_in_create_all(shared)
    models.include_in_create_all(other)

    other.create_all(connection)
    assert sa.inspect(connection).get_table_names() == ["inbox"]
    shared.create_all(connection)
    other.drop_all(connection)
    assert sa.inspect(connection).get_table_names() == ["account"]


def test_startup_check_and_probe_read_only_the_inbox(load, connection, caplog):
    metadata = sa.MetaData()
    package = load(ALL_TABLES, metadata)
    metadata.create_all(connection)
    sa.Table(package.models.DeadLetter.__tablename__, metadata, schema="archive")

    _log_missing_table(package.runtime.INBOX, connection, logging.getLogger(__name__))
    assert not caplog.records
    checks = import_module(f"{package.__name__}.operations.probe").CHECKS
    assert [table.schema for table in checks.other_tables()] == [None, None, None]


def test_adopted_table_keeps_the_names_of_its_other_indexes(connection):
    connection.exec_driver_sql("CREATE TABLE adopted_notes (id INTEGER, a TEXT, CONSTRAINT one_a UNIQUE (a))")
    connection.exec_driver_sql("CREATE INDEX by_a ON adopted_notes (a, id)")
    model = sa.Table("adopted_notes", sa.MetaData(naming_convention=CONVENTION), sa.Column("id", sa.Integer))
    keep_existing_objects(model, id_column="id", loose_columns=())
    assert compare_metadata(MigrationContext.configure(connection), model.metadata) == []


def test_create_all_step_offers_the_key_and_then_asks_for_the_import(shop):
    write(shop.root, {"main.py": "db.metadata.create_all(engine)\n"})
    assert "`app: {metadata: MODULE:NAME}`" in shop.new(STANDALONE).output
    assert "import orders_inbox.models before create_all()" in shop.new(STANDALONE + KEY).output


@pytest.mark.parametrize(
    ("statement", "is_circular"),
    [("from orders_inbox import MessageKey", True), ("import orders_inbox\nfrom orders_inbox import models", False)],
)
def test_new_names_the_import_that_python_finds_circular(tmp_path, statement, is_circular):
    write(tmp_path / "src/shop_db", {"__init__.py": SHOP + "from . import views\n", "views.py": statement})
    made = Repository(tmp_path).new(STANDALONE + KEY + "package: src/orders_inbox\n", "--init-alembic")
    assert made.code == 0, made.output
    assert ("shop_db/views.py:1:1: move this import" in made.output) == is_circular
    assert (run_python(tmp_path, "import orders_inbox").status != 0) == is_circular
