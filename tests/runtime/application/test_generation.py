"""The `app` key in the spec, the lock file and the generated test."""

import subprocess
import sys

import pytest

from inboxgen.cli import run
from inboxgen.spec import from_normal_form, load, normal_form
from tests.runtime.application import flask_shop
from tests.runtime.application.conftest import on_postgresql
from tests.support.generated import SYNC, environment
from tests.support.warm_start import warm

HANDLER = """
from tests.runtime.application.flask_shop import Post, db

def handle(session, message):
    db.session.add(Post(**message))
"""
CONFTEST = """
import pytest
from tests.runtime.application import flask_shop

flask_shop.app = flask_shop.create_app("sqlite://")

@pytest.fixture
def publish_message(sessions):
    with sessions.begin():
        flask_shop.db.session.add(flask_shop.Post(title="fixture"))
    return {"title": "generated"}
"""
BINDS = """
from sqlalchemy import create_engine, orm

flask_shop.db.session = orm.scoped_session(orm.sessionmaker(binds={flask_shop.Post: create_engine("sqlite://")}))
"""


def new(folder, spec):
    (folder / "spec.yaml").write_text(spec)
    return run(["new", str(folder / "spec.yaml")])


def run_generated_test(shop, tmp_path, selection, conftest=CONFTEST):
    assert new(tmp_path, flask_shop.SPEC) == 0
    (tmp_path / "flask_shop_inbox/handlers/publish.py").write_text(HANDLER)
    (tmp_path / "conftest.py").write_text(conftest)
    variables = warm(environment()) | {
        "FLASK_SHOP_INBOX_TEST_URL": shop.engine.url.render_as_string(hide_password=False),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    command = [sys.executable, "-m", "pytest", "-k", selection]
    return subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False)


@on_postgresql
def test_the_generated_test_finds_binds_that_omit_the_inbox(shop, tmp_path):
    result = run_generated_test(shop, tmp_path, "applies and publish", CONFTEST + BINDS)
    assert result.returncode == 1, result.stdout
    assert "AtomicityError: the session's `binds` have no engine" in result.stdout


@on_postgresql
def test_the_generated_test_points_db_session_at_the_test_database(shop, tmp_path):
    result = run_generated_test(shop, tmp_path, "not email and not second_process")
    assert result.returncode == 0, result.stdout
    assert shop.committed() == (["fixture", "generated"], 0)


@pytest.mark.parametrize(
    ("app", "expected"),
    [
        ("{sessions: shop.db}", "write MODULE:NAME"),
        ("{context: 'shop.class:x'}", "Python keyword"),
        ("{session_class: 'shop:db.Session'}", "not a top-level class"),
        ("{}\ntransaction: caller", "cannot be combined"),
    ],
)
def test_invalid_settings_are_reported(tmp_path, capsys, app, expected):
    result = new(tmp_path, f"{SYNC}app: {app}\n")
    assert result == 2
    assert expected in "".join(capsys.readouterr())


@pytest.mark.parametrize("app", ["{}", "{sessions: 'shop:db.session'}"])
def test_the_lock_file_keeps_the_settings(tmp_path, app):
    (tmp_path / "spec.yaml").write_text(f"{SYNC}app: {app}\n")
    inbox = load(tmp_path / "spec.yaml")
    assert inbox.app
    assert from_normal_form(normal_form(inbox)).app == inbox.app


def test_the_next_steps_omit_the_sessions_argument(tmp_path, capsys):
    settings = "app: {sessions: 'shop:engine'}\nbroker: {kind: webhook, client: fastapi}\nmigrations: none\n"
    assert new(tmp_path, SYNC + settings) == 0
    assert "webhooks(verify=verify)" in capsys.readouterr().err


def test_mypy_finds_no_unreachable_code_with_any_session_factory(tmp_path):
    pytest.importorskip("mypy")
    spec = (
        "inbox: orders\nruntime: copy\ndialects: [postgresql]\nconsumers: [credit]\n"
        "api: async\napp: {}\nmigrations: none\n"
    )
    assert new(tmp_path, spec) == 0
    command = [sys.executable, "-m", "mypy", "--strict", "--warn-unreachable", "orders_inbox"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout
