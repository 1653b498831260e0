"""The first `new` completes a spec that has no `inbox`."""

import errno
import io
import json
import re
import subprocess
import sys
import tokenize
from textwrap import indent

import jsonschema
import pytest
import yaml

from inboxgen.cli.starter.completion import complete_spec, missing_settings
from inboxgen.spec import json_schema, load
from tests.generator.repository.histories import application
from tests.support.alembic_projects import write
from tests.support.pages import read_page, snippets
from tests.support.printed import printed_command, run_command, run_printed
from tests.support.repositories import Repository, count, execute
from tests.support.warm_start import warm

FOUR_SETTINGS = """\
consumers: [billing, shipping]
key_columns: [message_id, consumer]
dialect: sqlserver
uniqueness: alternate-key
"""
SPEC = "dialects: [sqlite]\nconsumers: [billing]\nmigrations: none\n"
NAMED = {"inbox": "orders"}
PROJECT = {"pyproject.toml": '[project]\nname = "shop"\n', "src/shop/__init__.py": ""}
ASYNC_PROJECT = PROJECT | {"src/shop/db.py": "from sqlalchemy.ext.asyncio import AsyncSession\n"}
BOTH_ENGINES = ASYNC_PROJECT["src/shop/db.py"] + "from sqlalchemy import create_engine\nengine = create_engine(URL)\n"
DETECTED = NAMED | {"api": "async", "package": "src/shop/orders_inbox"}


@pytest.fixture
def tree(tmp_path):
    return Repository(tmp_path)


def added_to(written, path):
    """Return the settings that follow the author's own bytes."""
    content = path.read_bytes().decode()
    assert content.startswith(written)
    return yaml.safe_load(content.removeprefix(written))


@pytest.mark.parametrize(
    ("files", "api"),
    [
        ({"src/shop/db.py": BOTH_ENGINES, "src/shop/tasks.py": "from celery import shared_task\n"}, "sync"),
        ({"src/shop/db.py": BOTH_ENGINES, "requirements.txt": "kafka-python\n"}, "sync"),
        ({"src/shop/db.py": BOTH_ENGINES, "requirements.txt": "aio-pika\n"}, "async"),
        ({"requirements.txt": "celery\n", "tests/conftest.py": BOTH_ENGINES}, "async"),
    ],
)
def test_a_project_with_sync_tasks_gets_sync_code(tree, files, api):
    """A sync task that calls an async `consume_*` would drop each message without an error."""
    write(tree.root, ASYNC_PROJECT | files)
    assert tree.new(SPEC).code == 0
    assert added_to(SPEC, tree.root / "orders.yaml")["api"] == api


def test_a_sync_task_of_an_async_application_stores_its_message(tree):
    write(tree.root, ASYNC_PROJECT | {"src/shop/db.py": BOTH_ENGINES, "requirements.txt": "celery\n"})
    assert tree.new(SPEC + "key: {event_id: string(9)}\n").code == 0
    write(
        tree.root, {"src/shop/orders_inbox/handlers/billing.py": "def handle(session, message):\n    print(message)\n"}
    )
    task = """\
from sqlalchemy import create_engine, orm
from shop.orders_inbox import Marker, MessageKey, consume_billing
engine = create_engine("sqlite://")
Marker.metadata.create_all(engine)
for copy in range(2):
    consume_billing(orm.sessionmaker(engine), MessageKey(event_id="a"), "applied")
"""
    done = subprocess.run(
        [sys.executable, "-c", task], cwd=tree.root / "src", env=warm(), capture_output=True, text=True
    )
    assert (done.stdout, done.stderr) == ("applied\n", "")


def code_lines(source):
    """Count the lines with a name or an operator. A limit on all lines would discourage comments."""
    tokens = tokenize.generate_tokens(io.StringIO(source).readline)
    return len({token.start[0] for token in tokens if token.type in (tokenize.NAME, tokenize.OP)})


def test_four_settings_give_a_small_package_in_the_application(tmp_path, sqlite_url):
    tree = application(tmp_path / "shop", sqlite_url)
    write(tree.root, ASYNC_PROJECT)
    answer = tree.new(FOUR_SETTINGS, "--configure")

    assert answer.code == 0, answer.output
    assert added_to(FOUR_SETTINGS, tree.root / "orders.yaml") == DETECTED | {"migrations": {"alembic": "migrations"}}
    files = tree.files()
    assert indent(files["orders.yaml"].partition("these settings.\n")[2], "  ") in answer.output
    assert "async def handle" in files["src/shop/orders_inbox/handlers/shipping.py"]
    lines = {path: text.count("\n") for path, text in files.items() if "/orders_inbox/" in path}
    assert sum(count for path, count in lines.items() if "/_core/" not in path) < 350
    assert sum(code_lines(files[path]) for path in lines if path.endswith(".py")) < 3000
    assert "UNIQUE NONCLUSTERED ([message_id], [consumer])" in files["golden/orders/mssql/schema.sql"]

    # Later runs detect nothing.
    sync_sessions = {"src/shop/db.py": "from sqlalchemy.orm import scoped_session, sessionmaker\n"}
    write(tree.root, sync_sessions)
    assert tree.inboxgen("check").code == 0
    assert tree.inboxgen("new", "orders.yaml", "--settled").code == 0
    assert tree.files() == files | sync_sessions


@pytest.mark.parametrize(
    ("setting", "left_out"),
    [
        ("retention: 30d", []),
        ("api: sync", ["api"]),
        ("async: false", ["api"]),
        ("drivers: [sqlite3]", ["api"]),
        ("package: inboxes/orders", ["package"]),
        ("import_name: orders_inbox", ["package"]),
        ("transaction: caller", []),
        ("runtime: none", []),
        ("runtime: library", ["extras"]),
        ("extras: [service_session]", ["extras"]),
        ("dead_letters: {max_failures: 5}", ["extras"]),
        ("broker: {kind: rabbitmq, client: pika}", ["extras", "api"]),
    ],
)
def test_the_authors_setting_wins(tmp_path, setting, left_out):
    path, written = tmp_path / "orders.yaml", f"{SPEC}{setting}\n"
    write(tmp_path, PROJECT | {"src/shop/db.py": ASYNC_SCOPED})
    path.write_bytes(written.encode())
    complete_spec(path, missing_settings(path), dry_run=False)
    detected = DETECTED | {"extras": ["scoped_session"]}
    assert added_to(written, path) == {key: value for key, value in detected.items() if key not in left_out}


@pytest.mark.parametrize("name", ["inbox: orders\n", "Inbox: orders\n"])
def test_a_spec_with_a_name_is_not_completed(tree, name):
    write(tree.root, ASYNC_PROJECT)
    assert tree.new(name + SPEC).code == 0
    files = tree.files()
    assert files["orders.yaml"] == name + SPEC
    assert "\ndef handle(" in files["orders_inbox/handlers/billing.py"]


@pytest.mark.parametrize(
    "written",
    [SPEC.replace("\n", "\r\n"), "\ufeff" + SPEC, SPEC.rstrip(), "---\n" + SPEC, SPEC + "table: |-\n  inbox"],
    ids=["CRLF", "byte order mark", "no final newline", "document start", "block scalar"],
)
def test_the_files_form_is_kept(tmp_path, written):
    path = tmp_path / "Order-Events.yml"
    path.write_bytes(written.encode())
    path.chmod(0o640)
    mode = path.stat().st_mode
    complete_spec(path, missing_settings(path), dry_run=False)
    assert added_to(written, path) == NAMED | {"inbox": "order_events"}
    assert load(path).table.name == "inbox"
    assert path.read_bytes().count(b"\r") in (0, path.read_bytes().count(b"\n"))
    assert path.stat().st_mode == mode


@pytest.mark.parametrize("command", ["diff", "check", "lint"])
def test_a_command_that_only_reads_points_to_new(tree, command):
    (tree.root / "orders.yaml").write_bytes(SPEC.encode())
    answer = tree.inboxgen(*command.split(), "orders.yaml")
    assert (answer.code, tree.files()) == (2, {"orders.yaml": SPEC})
    run_printed(answer.output, "inboxgen new", cwd=tree.root)
    assert added_to(SPEC, tree.root / "orders.yaml") == NAMED


@pytest.mark.parametrize("setting", ["", "dead_letters: {max_failures: 5}\n"], ids=["standalone", "runtime"])
@pytest.mark.parametrize("option", ["--configure", "--init-alembic"])
def test_a_dry_run_shows_the_settings_and_files_of_the_real_run(tmp_path, sqlite_url, option, setting):
    tree = application(tmp_path / "shop", sqlite_url) if option == "--configure" else Repository(tmp_path / "shop")
    write(tree.root, ASYNC_PROJECT | {"orders.yaml": FOUR_SETTINGS + setting})
    before = tree.files()
    command = printed_command(tree.inboxgen("diff", "orders.yaml").output, "inboxgen new", "--dry-run")

    preview = run_command(f"{command} {option}", cwd=tree.root)

    assert tree.files() == before
    real = tree.inboxgen("new", "orders.yaml", option).output
    assert "  api: async" in preview
    assert preview.replace("would add", "added") == real.partition("Next:")[0]


def test_a_usage_error_writes_nothing(tree):
    assert (tree.new(SPEC, "--amend", "--squashed").code, tree.files()) == (2, {"orders.yaml": SPEC})


@pytest.mark.parametrize(
    ("written", "fix"),
    [
        (SPEC + "name: orders\n", "remove this line"),
        (SPEC + "inbx: orders\n", "remove this line"),
        (SPEC + "inbox:\n", "remove this line"),
        ("inbox:\n" + indent(SPEC, "  "), "unindent"),
        ("orders:\n" + indent(SPEC, "  "), "unindent"),
        (SPEC + "colour: red\n", "the common keys are dialects,"),
        ("", "add `dialects` and `consumers`"),
        ("- dialects: [sqlite]\n", "use `key: value` lines"),
        (SPEC + "key: [event_id]\n", "COLUMN: TYPE"),
        (SPEC + "key_columns: [tenant, message_id, consumer]\n", "COLUMN: TYPE"),
        (SPEC + "key: [message_id]\nproducer: sns\nbroker: {kind: sqs, client: boto3}\n", "COLUMN: TYPE"),
    ],
)
def test_an_invalid_spec_is_unchanged_and_is_not_asked_for_a_name(tree, written, fix):
    answer = tree.new(written)
    assert (answer.code, tree.files()) == (2, {"orders.yaml": written})
    assert fix in answer.output
    assert not any(demand in answer.output for demand in ("E202", "INBOX_NAME", "inbox: orders", "runtime: none"))


def assert_asks_for_the_name(tree, reason, name="orders.yaml"):
    before = tree.files()
    answer = tree.inboxgen("new", name)
    assert (answer.code, tree.files()) == (2, before)
    assert f"fix: write `inbox: INBOX_NAME`; `new` cannot add it, because {reason}" in answer.output


@pytest.mark.parametrize("start", ["", "---\n# Copied from --help\n"])
def test_an_indented_spec_is_completed(tree, start):
    assert tree.new(start + indent(SPEC, "    ")).code == 0
    assert yaml.safe_load(tree.files()["orders.yaml"])["inbox"] == "orders"


@pytest.mark.parametrize("written", [json.dumps(yaml.safe_load(SPEC)), SPEC + "...\n", SPEC + "table: >\n  inbox"])
def test_a_document_that_cannot_be_continued(tree, written):
    write(tree.root, {"orders.yaml": written})
    assert_asks_for_the_name(tree, "another line would be invalid")


@pytest.mark.parametrize("name", ["true.yaml", "2027.yaml"])
def test_a_file_name_that_gives_no_inbox_name(tree, name):
    write(tree.root, {name: SPEC})
    assert_asks_for_the_name(tree, "the file's name", name)


def test_a_read_only_file(tree):
    write(tree.root, {"orders.yaml": SPEC})
    (tree.root / "orders.yaml").chmod(0o444)
    assert_asks_for_the_name(tree, "the file is read-only")


@pytest.mark.skipif(sys.platform == "win32", reason="symbolic links need a privilege")
def test_a_symbolic_link(tree):
    write(tree.root, {"shared.yaml": SPEC})
    (tree.root / "orders.yaml").symlink_to("shared.yaml")
    assert_asks_for_the_name(tree, "the file is a symbolic link")


def test_a_failed_write(tree, monkeypatch):
    def fail(descriptor):
        raise OSError(errno.ENOSPC, "No space left on device")

    write(tree.root, {"orders.yaml": SPEC})
    monkeypatch.setattr("os.fsync", fail)
    assert_asks_for_the_name(tree, "the write failed: No space left on device")


def test_a_spec_with_a_lock_file(tree):
    assert tree.new(SPEC).code == 0
    write(tree.root, {"orders.yaml": SPEC})
    assert_asks_for_the_name(tree, "this spec already has a lock file")
    assert "write `inbox: orders`" in tree.new("name: orders\n" + SPEC).output


def test_the_readme_and_the_help_show_a_spec_that_the_schema_accepts(tree):
    shown = yaml.safe_load(snippets("../README.md", "yaml")[0])
    assert list(shown) == ["dialects", "key", "uniqueness", "consumers", "messages"]
    jsonschema.validate(shown, json_schema())
    in_help = tree.inboxgen("--help").output.partition("orders.yaml:\n")[2].partition("\n\n")[0]
    assert yaml.safe_load(in_help) == shown


@pytest.mark.parametrize("page", ["../README.md", "quickstart.md", "handlers.md", "existing-code.md"])
def test_each_starting_guide_begins_with_a_spec_that_new_completes(page):
    assert "inbox" not in yaml.safe_load(snippets(page, "yaml")[0])
    # Together, the two options can create a repository's second Alembic environment.
    assert not re.search("inboxgen init|--init-alembic --configure|--configure --init-alembic", read_page(page))


FLASK = """\
import os
from flask import Flask
from flask_sqlalchemy import SQLAlchemy

app = Flask("shop")
app.config["SQLALCHEMY_DATABASE_URI"] = os.environ["DATABASE_URL"]
app.app_context().push()
sessions = SQLAlchemy(app).session

def run(result):
    return result
"""
ASYNC_SCOPED = """\
import os
from asyncio import current_task, run
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine

engine = create_async_engine(os.environ["ASYNC_URL"], poolclass=NullPool)
sessions = async_scoped_session(async_sessionmaker(engine), current_task)
"""
HANDLER = """\
from sqlalchemy import text
from shop.db import sessions

async def handle(session, message):
    await sessions.execute(text("INSERT INTO payment VALUES (1)"))
"""
DELIVER = """\
from uuid import UUID
from shop.db import run, sessions
from shop.orders_inbox import MessageKey, consume_billing

for _ in range(2):
    print(run(consume_billing(sessions, MessageKey(message_id=UUID(int=1)), {})).outcome.name)
"""


@pytest.mark.parametrize(
    ("sessions", "handler"),
    [(FLASK, HANDLER.replace("async ", "").replace("await ", "")), (ASYNC_SCOPED, HANDLER)],
    ids=["Flask-SQLAlchemy", "async_scoped_session"],
)
def test_the_package_accepts_the_applications_scoped_session(tree, sqlite_url, sessions, handler):
    write(tree.root, PROJECT | {"src/shop/db.py": sessions})
    answer = tree.new(FOUR_SETTINGS.replace("sqlserver", "sqlite"), "--init-alembic")
    variables = {"DATABASE_URL": str(sqlite_url), "ASYNC_URL": str(sqlite_url.set(drivername="sqlite+aiosqlite"))}
    run_printed(answer.output, "alembic upgrade", cwd=tree.root, env=variables)
    execute(sqlite_url, "CREATE TABLE payment (amount INTEGER)")
    write(tree.root, {"src/shop/orders_inbox/handlers/billing.py": handler, "src/deliver.py": DELIVER})

    assert run_command("python src/deliver.py", cwd=tree.root, env=variables).split() == ["PROCESSED", "DUPLICATE"]
    assert count(sqlite_url, "payment") == 1
