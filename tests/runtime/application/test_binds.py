"""A factory with `binds` needs an entry for `Marker`, and gets an error with the fix without one."""

import asyncio
import re

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.application import flask_shop
from tests.runtime.application.binds import FIX
from tests.runtime.application.conftest import module
from tests.runtime.application.specs import CELERY_SPEC
from tests.runtime.caller.application import SPEC as CALLER
from tests.runtime.caller.application import Base, Entry
from tests.runtime.operations.conftest import caller
from tests.support.generated import ASYNC, generated
from tests.support.pages import snippets


@pytest.fixture
def engine(tmp_path):
    return sa.create_engine(f"sqlite:///{tmp_path}/shop.db", poolclass=sa.NullPool)


@pytest.fixture
def unbound(engine):
    return sessionmaker(binds={Base: engine})


@pytest.fixture
def package(monkeypatch):
    package = generated(flask_shop.SPEC)
    monkeypatch.setattr(flask_shop, "app", flask_shop.create_app("sqlite://"))
    monkeypatch.setattr(module(package, "handlers.publish"), "handle", add_entry)
    return package


def add_entry(session, message):
    session.add(Entry(message=message, name="effect"))


def test_the_guides_factory_reaches_all_of_the_inboxs_tables(package, engine, monkeypatch, capsys):
    (source,) = (code for code in snippets("transactions.md", "python") if "binds=" in code)
    names = {"sessionmaker": sessionmaker, "Base": Base, "engine": engine}
    names |= {"AuditBase": flask_shop.Post, "audit_engine": sa.create_engine("sqlite://")}
    exec(source.replace("orders_inbox", package.__name__), names)
    for metadata in (Base.metadata, package.Marker.metadata):
        metadata.create_all(engine)
    sessions = names["SessionLocal"]
    module(package, "wiring").check_wiring(sessions, ["publish"])
    key = package.MessageKey(message_id="a")
    assert [package.consume_publish(sessions, key, "a").outcome.name for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
    monkeypatch.setattr(package, "sessions", sessions, raising=False)
    result = caller(monkeypatch, capsys)(
        package, None, "dead-letters", "list", "--sessions", f"{package.__name__}:sessions"
    )
    assert result.code == 0, result.err


@pytest.mark.parametrize("command", [["run", "publish"], ["stats"]], ids=["worker", "command"])
def test_the_command_line_names_the_fix(package, unbound, monkeypatch, capsys, command):
    monkeypatch.setattr(package, "sessions", unbound, raising=False)
    result = caller(monkeypatch, capsys)(package, None, *command, "--sessions", f"{package.__name__}:sessions")
    assert result.code == 2
    assert re.search(FIX, result.err)


def test_the_startup_check_a_delivery_and_a_test_session_name_the_fix(package, unbound):
    key = package.MessageKey(message_id="a")
    for use in (
        lambda: module(package, "wiring").check_wiring(unbound),
        lambda: package.consume_publish(unbound, key, "a"),
        lambda: module(package, "testing").sessions_in(unbound()),
    ):
        with pytest.raises(package.AtomicityError, match=FIX) as raised:
            use()
        assert raised.value.misconfigured


def test_an_async_delivery_names_the_fix():
    pytest.importorskip("aiosqlite")
    package = generated(ASYNC)
    sessions = async_sessionmaker(binds={Base: create_async_engine("sqlite+aiosqlite://")})
    with pytest.raises(package.AtomicityError, match=FIX):
        asyncio.run(package.consume_credit(sessions, package.MessageKey(message_id="a"), None))


def test_a_block_names_the_fix(unbound):
    package = generated(CALLER)
    block = package.deduplicate_credit(unbound(), package.MessageKey(message_id="a"))
    with pytest.raises(package.AtomicityError, match=FIX), block:
        pass


def test_celery_stops_for_binds_but_not_for_a_factory_that_is_configured_later(unbound):
    celery = pytest.importorskip("celery")
    transport = module(generated(CELERY_SPEC), "transport")
    app, later_app = (celery.Celery(broker="memory://", set_as_current=False) for _ in range(2))
    later = sessionmaker()
    transport.add_tasks(app, unbound)
    transport.add_tasks(later_app, later)
    try:
        with pytest.raises(SystemExit, match=FIX):
            app.WorkController(pool="threads")
        assert "tasks.credit" in later_app.WorkController(pool="threads").app.tasks
    finally:
        for sessions in (unbound, later):  # the fork hooks of add_tasks outlive the test
            sessions.configure(bind=sa.create_engine("sqlite://"))


def test_the_test_sessions_of_another_inbox_are_explained(package, engine):
    with Session(engine) as session:
        sessions = module(generated(), "testing").sessions_in(session)
        with pytest.raises(package.AtomicityError, match=r"this inbox's own `testing\.sessions_in`"):
            package.consume_publish(sessions, package.MessageKey(message_id="a"), "a")
