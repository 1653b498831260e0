"""The command `run` in a process of its own."""

import sys
from collections import Counter
from importlib import import_module

import pytest
from sqlalchemy import text
from sqlalchemy.orm import sessionmaker

from tests.runtime.webhooks.queue.processes import WAIT_SECONDS, running_worker
from tests.runtime.webhooks.queue.queued import GITHUB
from tests.support import shop
from tests.support.generated import Change, generated, package_sources

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="sends signals")

CREDIT = """
from sqlalchemy import text

INSERT = text("INSERT INTO credits (message) VALUES (:id)")
"""
WAITING_HANDLER = f"""
import pathlib
import time
{CREDIT}

def handle(session, message):
    session.execute(INSERT, message)
    pathlib.Path(f"{{message['id']}}.began").touch()
    while not pathlib.Path("go").exists():
        time.sleep(0.02)
"""
SLOW_OR_FAILING_HANDLER = f"""
import time
{CREDIT}

def handle(session, message):
    if message["id"] == "failing":
        raise LookupError
    time.sleep(0.6 if message["id"] == "slow" else 0)
    session.execute(INSERT, message)
"""
FLASK_APPLICATION = """
from flask import Flask
from flask_sqlalchemy import SQLAlchemy

app = Flask("queued_shop")
app.config["SQLALCHEMY_DATABASE_URI"] = {url!r}
db = SQLAlchemy(app)
"""
FLASK_HANDLER = f"""
from flask import current_app

from queued_shop import db
{CREDIT}

def handle(session, message):
    db.session.execute(INSERT, {{"id": f"{{current_app.name}}/{{message['id']}}"}})
"""
ASYNC_APPLICATION = """
from asyncio import current_task
from contextlib import asynccontextmanager
from contextvars import ContextVar

from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine

db = async_scoped_session(async_sessionmaker(create_async_engine({url!r})), current_task)
user = ContextVar("user")


@asynccontextmanager
async def as_robot():
    token = user.set("robot")
    try:
        yield
    finally:
        user.reset(token)
"""
ASYNC_HANDLER = f"""
from async_shop import db, user
{CREDIT}

async def handle(session, message):
    await db.execute(INSERT, {{"id": f"{{user.get()}}/{{message['id']}}"}})
"""


def with_handler(spec, source):
    """Return the name of a package that has the same tables as the spec's."""
    change = Change("handlers/credit", package_sources(spec)["handlers/credit.py"], source)
    return generated(spec, changes=(change,)).__name__


@pytest.mark.parametrize("on", ["postgresql"])
def test_events_of_a_killed_worker_are_applied_once_by_the_next(queued, tmp_path):
    server, package = queued(GITHUB), with_handler(GITHUB, WAITING_HANDLER)
    health = tmp_path / "health"
    options = ("--concurrency", "3", "--health-file", str(health))
    for id in "abc":
        server.push(id)
    with running_worker(package, tmp_path, *options, url=server.engine.url) as worker:
        worker.wait_until(lambda: len(list(tmp_path.glob("*.began"))) == 3 and health.exists())
    assert (server.effects, len(server.requests)) == (Counter(), 3)

    (tmp_path / "go").touch()
    server.pass_time(seconds=11)
    with running_worker(package, tmp_path, *options, url=server.engine.url) as worker:
        worker.wait_until(lambda: not server.requests)
        worker.stop()
    assert (server.effects, server.rows) == (Counter("abc"), [])


@pytest.mark.parametrize(("on", "api"), [("postgresql", "sync"), ("sqlite", "async")])
def test_until_empty_applies_what_is_due_and_exits(queued, tmp_path, api):
    spec = GITHUB.replace("max_failures: 3", "max_failures: 30") + f"api: {api}\n"
    server = queued(spec)
    source = SLOW_OR_FAILING_HANDLER
    if api == "async":
        source = source.replace("def ", "async def ").replace("session.", "await session.")
    server.push("another worker's")
    server.take()
    server.pass_time(hours=-1)
    ids = [f"event {number}" for number in range(30)] + ["slow"]
    for id in ["failing", *ids]:
        server.push(id)
    options = ("--until-empty", "--concurrency", "2", "--grace", "0")
    url = server._url or server.engine.url
    with running_worker(with_handler(spec, source), tmp_path, *options, url=url) as worker:
        assert worker.wait(WAIT_SECONDS) == 0
    assert server.effects == Counter(ids)
    assert sorted(row.reason for row in server.requests) == ["at work", "retrying"]


@pytest.mark.parametrize("on", ["postgresql"])
def test_a_tenants_worker_applies_only_its_requests(queued, tmp_path):
    spec = GITHUB.replace("sqlite, ", "") + "table: {schema: per-tenant}\n"
    server, package = queued(spec), with_handler(spec, WAITING_HANDLER)
    (tmp_path / "go").touch()
    for tenant in ("north", "south"):
        engine = server.engine.execution_options(schema_translate_map={None: tenant})
        with engine.begin() as connection:
            connection.execute(text(f"CREATE SCHEMA {tenant}"))
            shop.create_tables(connection, generated(spec))
        sessions = sessionmaker(engine, info={"tenant": tenant})
        server._harness.call = lambda function, sessions=sessions: function(sessions)
        assert server.push(tenant) == 204

    def read(query):
        with server.engine.connect() as connection:
            return connection.scalars(text(query)).all()

    with running_worker(package, tmp_path, "--schema", "north", url=server.engine.url) as worker:
        worker.wait_until(lambda: not read("SELECT id FROM north.orders_dead_letters"))
    applied = [read(f"SELECT message FROM {schema}.credits") for schema in ("north", "south", "public")]
    assert (applied, read("SELECT reason FROM south.orders_dead_letters")) == ([["north"], [], []], ["waiting"])


def test_flask_sqlalchemy_has_its_context_in_the_worker(queued, tmp_path, monkeypatch):
    pytest.importorskip("flask_sqlalchemy")
    server = queued(GITHUB)
    spec = GITHUB.replace("fastapi", "flask") + "app: {sessions: 'queued_shop:db.session', flask: 'queued_shop:app'}\n"
    package = with_handler(spec, FLASK_HANDLER)
    (tmp_path / "queued_shop.py").write_text(FLASK_APPLICATION.format(url=str(server.engine.url)))
    monkeypatch.syspath_prepend(tmp_path)
    app = import_module("queued_shop").app
    app.register_blueprint(import_module(f"{package}.transport").webhooks(verify=lambda request: True))
    for id in "aba":
        headers = {"x-github-delivery": id, "x-github-event": "push"}
        assert app.test_client().post("/credit", json={"id": id}, headers=headers).status_code == 204
    with app.app_context():
        sys.modules.pop("queued_shop").db.engine.dispose()

    with running_worker(package, tmp_path) as worker:
        worker.wait_until(lambda: not server.requests)
    assert (server.effects, server.rows) == (Counter(["queued_shop/a", "queued_shop/b"]), [])


def test_an_async_handler_has_its_scoped_session_and_context(queued, tmp_path):
    server = queued(GITHUB)
    spec = GITHUB + "api: async\napp: {sessions: 'async_shop:db', context: 'async_shop:as_robot'}\n"
    url = server.engine.url.set(drivername="sqlite+aiosqlite")
    (tmp_path / "async_shop.py").write_text(ASYNC_APPLICATION.format(url=str(url)))
    for id in "aba":
        server.push(id)
    with running_worker(with_handler(spec, ASYNC_HANDLER), tmp_path) as worker:
        worker.wait_until(lambda: not server.requests)
    assert (server.effects, server.rows) == (Counter(["robot/a", "robot/b"]), [])
