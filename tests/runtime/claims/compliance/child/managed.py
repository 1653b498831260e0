"""Deliver one message to a managed package before the suite starts, so that its process-wide listeners are active."""

from importlib import import_module

from sqlalchemy import testing
from sqlalchemy.ext.asyncio import AsyncEngine, async_sessionmaker
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.testing.asyncio import _run_coroutine_function as run_in_loop

from tests.support.generated import consume


def pytest_addoption(parser):
    parser.addoption("--managed-package", help="a generated package with `transaction: managed`")


def pytest_collection_finish(session):
    package = import_module(session.config.option.managed_package)
    key = package.MessageKey(message_id="managed")
    if testing.db.dialect.is_async:
        sessions = async_sessionmaker(AsyncEngine(testing.db))
        handled = run_in_loop(consume, package, sessions, "credit", key, {}, lambda db, _: db.flush())
    else:
        handled = consume(package, sessionmaker(testing.db), "credit", key, {}, lambda db, _: db.flush())
    assert handled.outcome is package.Outcome.PROCESSED
    assert Session().dispatch.before_attach, "the package does not listen on other sessions"
