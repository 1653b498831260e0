"""The inbox's revisions run in each Alembic setup, or stop before any DDL with the cause and a fix that works."""

import re

import pytest

from tests.generator.repository.applications import MULTIDB_ENV, MULTIDB_MAKO
from tests.generator.repository.life import INI, Application, live, tables, url_text
from tests.generator.repository.runners import FlaskAlembic, FlaskMigrate, ScriptRunner, SharedConnection
from tests.support.alembic_projects import write
from tests.support.servers import MYSQL_DRIVER, POSTGRESQL_DRIVER, mysql_database, postgresql_database

pytestmark = pytest.mark.tier("slow")

ENV = """import os

import sqlalchemy as sa
from alembic import context

target_metadata = sa.MetaData()
url = context.config.get_main_option("sqlalchemy.url") or os.environ["DATABASE_URL"]


def migrate(**options):
    context.configure(target_metadata=target_metadata, **options)
    with context.begin_transaction():
        context.run_migrations()


if context.is_offline_mode():
    migrate(url=url, literal_binds=True)
else:
    with sa.create_engine(url).connect() as connection:
        migrate(connection=connection)
"""
FILES = {"alembic.ini": INI, "db/env.py": ENV}
ONLINE = "        migrate(connection=connection)\n"
LOGGING = "[loggers]\nkeys = root\n[handlers]\nkeys =\n[formatters]\nkeys =\n[logger_root]\nhandlers =\n"
CALLER = """import os
from argparse import Namespace

import sqlalchemy as sa
from alembic import command
from alembic.config import Config


def run(name, targets, overrides):
    config = Config("alembic.ini", cmd_opts=Namespace(x=overrides))
    with sa.create_engine(os.environ["DATABASE_URL"]).begin() as connection:
        config.attributes["connection"] = connection
        getattr(command, name)(config, *targets)
"""
FLASK = """import os
from flask import Flask
from flask_sqlalchemy import SQLAlchemy

app = Flask(__name__)
app.config["SQLALCHEMY_DATABASE_URI"] = os.environ["DATABASE_URL"]
app.config["SQLALCHEMY_BINDS"] = {binds}
db = SQLAlchemy(app)
"""
MIGRATE = "from flask_migrate import Migrate\nMigrate(app, db)\n"
SERVERS = {"postgresql": (postgresql_database, POSTGRESQL_DRIVER), "mysql": (mysql_database, MYSQL_DRIVER)}


@pytest.fixture
def url(request):
    """A PostgreSQL database, unless the test names another server."""
    server = getattr(request, "param", "postgresql")
    return request.getfixturevalue(f"{server}_url").set(drivername=SERVERS[server][1])


@pytest.fixture
def other_url(url):
    """A second database on the same server."""
    with SERVERS[url.get_backend_name()][0]() as other:
        yield other.set(drivername=url.drivername)


on_both_servers = pytest.mark.parametrize("url", SERVERS, indirect=True)


def ini_url(url):
    return f"sqlalchemy.url = {url_text(url).replace('%', '%%')}\n"


def before_migrating(*lines):
    """Return the edit of env.py that runs `lines` on the connection first."""
    return ONLINE, "".join(f"        {line}\n" for line in lines) + ONLINE


@on_both_servers
def test_environment_has_begun_the_transaction(tmp_path, url):
    application = Application.of(tmp_path, {**FILES, "db/env.py": ENV.replace(".connect()", ".begin()")}, url)

    def fix_when_stopped(stage):
        if stage == "add" and url.get_backend_name() == "postgresql":
            error = application.refuse("upgrade head")
            assert "has begun the transaction" in error
            assert "connect without begin()" in error
            application.edit("db/env.py", (".begin()", ".connect()"))

    live(application, fix_when_stopped)


def test_environment_commits_by_itself(tmp_path, url):
    application = Application.of(tmp_path, FILES, url)
    edits = ("with context.begin_transaction():", "if True:"), (ONLINE, f"{ONLINE}        connection.commit()\n")
    application.edit("db/env.py", *edits)

    def fix_when_stopped(stage):
        if stage == "add":
            assert "inside `with context.begin_transaction():`" in application.refuse("upgrade head")
            application.edit("db/env.py", ("if True:", "with context.begin_transaction():"))

    live(application, fix_when_stopped)


def test_caller_has_begun_the_transaction(tmp_path, url):
    shared = ENV[: ENV.index("if context.is_offline")] + 'migrate(connection=context.config.attributes["connection"])\n'
    application = SharedConnection.of(tmp_path, {**FILES, "db/env.py": shared, "migrate.py": CALLER}, url)

    def fix_when_stopped(stage):
        if stage == "add":
            assert "has begun the transaction" in application.refuse("upgrade head")
            application.edit("migrate.py", (".begin()", ".connect()"))

    live(application, fix_when_stopped)


def own_transactions(application, path):
    """Let Alembic begin and commit each database's transaction in a multidb env.py."""
    file = application.tree.root / path
    text = re.sub(r"(?m)^ +if USE_TWOPHASE:\n.*begin_twophase\(\)\n +else:\n.*conn\.begin\(\)\n", "", file.read_text())
    text = re.sub(r"(?m)^ +for rec in engines.values\(\):\n.*\.(commit|rollback)\(\)\n", "", text)
    run = "context.run_migrations(engine_name=name)"
    file.write_text(
        text.replace(f"\n            {run}", f"\n            with context.begin_transaction():\n                {run}")
    )


@on_both_servers
def test_multidb_template(tmp_path, url, other_url):
    ini = f"{INI}databases = accounts, billing\n[accounts]\n{ini_url(other_url)}[billing]\n{ini_url(url)}{LOGGING}"
    metadata = 'import sqlalchemy as sa\ntarget_metadata = {"accounts": sa.MetaData(), "billing": sa.MetaData()}'
    script = MULTIDB_ENV.replace("target_metadata = {}", metadata)
    files = {"alembic.ini": ini, "db/env.py": script, "db/script.py.mako": MULTIDB_MAKO}
    application = Application.of(tmp_path, files, url, settings="migrations: {database: billing}\n")

    def fix_when_stopped(stage):
        assert tables(other_url) <= {"alembic_version"}
        if stage == "add" and url.get_backend_name() == "postgresql":
            assert "has begun the transaction" in application.refuse("upgrade head")
            own_transactions(application, "db/env.py")
        if stage == "contract":
            application.succeed("upgrade head --sql")
            assert "CREATE TABLE" in (tmp_path / "billing.sql").read_text().partition("Running upgrade")[2]
            assert "CREATE TABLE" not in (tmp_path / "accounts.sql").read_text().partition("Running upgrade")[2]

    live(application, fix_when_stopped)


def test_flask_migrate_with_several_databases(tmp_path, url, other_url):
    module = FLASK.format(binds='{"audit": os.environ["OTHER_URL"]}') + MIGRATE
    variables = {"OTHER_URL": url_text(other_url)}
    settings = "migrations: {database: ''}\n"
    application = FlaskMigrate.of(tmp_path, {"app.py": module}, url, settings=settings, variables=variables)
    application.succeed("init --multidb")

    def fix_when_stopped(stage):
        assert tables(other_url) <= {"alembic_version"}
        if stage == "add":
            assert "has begun the transaction" in application.refuse("upgrade head")
            own_transactions(application, "migrations/env.py")

    live(application, fix_when_stopped)


def test_several_ini_sections(tmp_path, url, other_url):
    sections = {"accounts": other_url, "billing": url}
    ini = INI.replace("[alembic]", "[DEFAULT]")
    ini += "".join(f"[{name}]\nversion_locations = db/{name}\n{ini_url(target)}" for name, target in sections.items())
    files = {**FILES, "alembic.ini": ini} | {f"db/{name}/first.py": own_revision(name, None) for name in sections}
    application = Application.of(
        tmp_path, files, url, settings="migrations: {section: billing}\n", options="-n billing"
    )
    accounts = Application(application.tree, other_url, options="-n accounts")

    def check_other_history(stage):
        accounts.succeed("upgrade head")
        accounts.succeed("check")
        assert tables(other_url) == {"alembic_version"}

    live(application, check_other_history)


@on_both_servers
@pytest.mark.parametrize("table", ["", "table: {schema: per-tenant}\n"], ids=["default", "per-tenant"])
def test_schema_translate_map(tmp_path, url, other_url, table):
    is_postgresql = url.get_backend_name() == "postgresql"
    tenant = "north" if is_postgresql else other_url.database
    application = Application.of(tmp_path, FILES, url, settings=table, schema=tenant)
    if is_postgresql:
        application.sql("CREATE SCHEMA north")
    application.edit(
        "db/env.py", before_migrating(f"connection.execution_options(schema_translate_map={{None: '{tenant}'}})")
    )

    def fix_when_stopped(stage):
        if stage == "create":
            error = application.refuse("upgrade head")
            statement = f"SET search_path TO {tenant}" if is_postgresql else f"USE {tenant}"
            assert "schema_translate_map" in error
            assert statement in error
            default = f"connection.dialect.default_schema_name = '{tenant}'"
            application.edit(
                "db/env.py",
                before_migrating(f"connection.exec_driver_sql('{statement}')", "connection.commit()", default),
            )
        assert "inbox" not in tables(url)

    live(application, fix_when_stopped)


def test_schema_translate_map_replaces_a_named_schema(tmp_path, url):
    application = Application.of(tmp_path, FILES, url, settings="table: {schema: tenant}\n", schema="tenant")
    application.sql("CREATE SCHEMA tenant; CREATE SCHEMA north")
    application.edit(
        "db/env.py", before_migrating("connection.execution_options(schema_translate_map={'tenant': 'north'})")
    )
    application.generate("{message_id: uuid}")
    assert "schema: per-tenant" in application.refuse("upgrade head")
    assert not tables(url, "north")

    application.settings = "table: {schema: per-tenant}\n"
    application.generate("{message_id: uuid}", "--amend")
    application.edit(
        "db/env.py", before_migrating("connection.exec_driver_sql('SET search_path TO north')", "connection.commit()")
    )
    application.succeed("upgrade head")
    assert "inbox" in tables(url, "north") - tables(url, "tenant") - tables(url)


@pytest.mark.parametrize("database", [None, "billing"])
def test_flask_alembic(tmp_path, url, other_url, database):
    if database:
        own = 'db.metadatas["billing"]'
        metadatas = f'{{"default": db.metadata, "billing": {own}}}'
        variables = {"DATABASE_URL": url_text(other_url), "OTHER_URL": url_text(url)}
        module = FLASK.format(binds='{"billing": os.environ["OTHER_URL"]}')
    else:
        own = metadatas = "db.metadata"
        variables = {}
        module = FLASK.format(binds="{}")
    module += f"from flask_alembic import Alembic\nalembic = Alembic(app, metadatas={metadatas})\n"
    settings = f"migrations: {{database: {database}}}\n" if database else ""
    application = FlaskAlembic.of(tmp_path, {"app.py": module}, url, settings=settings, variables=variables)
    application.succeed("check")  # The extension creates its directory.

    def add_metadata(stage):
        if stage == "create":
            assert "[S308]" in application.tree.inboxgen("check").output
            statement = "from orders_inbox.models import with_inbox as with_orders_inbox\n"
            application.edit("app.py", ("import os\n", f"import os\n{statement}"), (own, f"with_orders_inbox({own})"))
        assert tables(other_url) <= {"alembic_version"}

    live(application, add_metadata)


def own_revision(name, parent, statement="SELECT 1"):
    steps = "".join(f"def {direction}():\n    op.execute({statement!r})\n" for direction in ("upgrade", "downgrade"))
    return f"from alembic import op\nrevision = {name!r}\ndown_revision = {parent!r}\n{steps}"


@pytest.mark.parametrize("kind", [Application, ScriptRunner], ids=["online", "sql"])
@pytest.mark.parametrize(
    ("url", "setting", "reading", "expected"),
    [
        ("postgresql", "SET lock_timeout = '30s'", "current_setting('lock_timeout')", "30s"),
        (
            "mysql",
            "SET SESSION lock_wait_timeout = 30, sql_mode = 'NO_ENGINE_SUBSTITUTION'",
            "CONCAT(@@lock_wait_timeout, ' ', @@sql_mode)",
            "30 NO_ENGINE_SUBSTITUTION",
        ),
    ],
    indirect=["url"],
    ids=["postgresql", "mysql"],
)
def test_later_revisions_see_the_applications_settings(tmp_path, kind, url, setting, reading, expected):
    record = f"INSERT INTO seen SELECT {reading}"
    application = kind.of(tmp_path, {**FILES, "db/versions/first.py": own_revision("first", None, record)}, url)
    application.sql("CREATE TABLE seen (value VARCHAR(200))")
    run = "        context.run_migrations()\n"
    seen = 'sa.Table("seen", target_metadata, sa.Column("value", sa.String(200)))\n'
    application.edit("db/env.py", (run, f"        context.execute({setting!r})\n{run}"), ("url = ", f"{seen}url = "))

    def add_own_revision(stage):
        write(tmp_path, {f"db/versions/{stage}.py": own_revision(f"after_{stage}", application.tree.lock.head, record)})

    live(application, add_own_revision)
    # Each of the application's five revisions ran in both directions.
    assert application.sql("SELECT value FROM seen") == [expected] * 10


def test_file_template(tmp_path, url):
    ini = f"{INI}file_template = %%(year)d-%%(slug)s\n"
    application = Application.of(tmp_path, {**FILES, "alembic.ini": ini}, url)

    def rename(stage):
        (generated,) = tmp_path.glob("db/versions/*_orders_*.py")
        generated.rename(generated.with_name(f"2026-{stage}.py"))

    live(application, rename)
