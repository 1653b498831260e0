"""The settings under `app`, a handler or a session factory name the wrong kind of object."""

import asyncio
import socket
import sys
from contextlib import contextmanager
from types import SimpleNamespace

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session

from tests.runtime.application.conftest import module
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql, sqlite]
api: async
key: {message_id: string(100)}
app: {context: 'wired_shop:context', session_class: 'wired_shop:session_class'}
consumers: {credit: {batch: each}}
"""


@contextmanager
def no_context():
    yield


async def handle(session, message):
    pass


@pytest.fixture
def app(monkeypatch):
    """Provide the module that the spec names, and forget what the package has imported from an earlier one."""
    app = SimpleNamespace(context=no_context, session_class=AsyncSession)
    monkeypatch.setitem(sys.modules, "wired_shop", app)
    inbox = generated(SPEC).runtime.INBOX
    inbox.session_class.cache_clear()
    for cached in ("_function", "_parameters"):
        vars(inbox.context._function).pop(cached, None)
    return app


@pytest.fixture
def package(app, monkeypatch):
    package = generated(SPEC)
    monkeypatch.setattr(module(package, "handlers.credit"), "handle", handle)
    return package


@pytest.fixture
def sessions(package, tmp_path):
    pytest.importorskip("aiosqlite")
    package.Marker.metadata.create_all(sa.create_engine(f"sqlite:///{tmp_path}/inbox.db", poolclass=sa.NullPool))
    return async_sessionmaker(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/inbox.db", poolclass=sa.NullPool))


def check_wiring(package, sessions):
    asyncio.run(module(package, "wiring").check_wiring(sessions))


def undecorated():
    yield


@pytest.mark.parametrize(
    ("name", "value", "text"),
    [
        ("context", "text", "must be a function that returns a context manager, got str"),
        ("context", undecorated, "got generator. Decorate a generator with @asynccontextmanager"),
        ("context", lambda message: no_context(), "the messages in a batch of credit share one context"),
        ("session_class", Session, "is not a subclass of AsyncSession"),
        ("session_class", async_sessionmaker(), "is not a subclass of AsyncSession"),
    ],
    ids=["no function", "generator", "per message", "sync class", "no class"],
)
def test_a_wrong_setting_is_found_at_the_start(app, package, sessions, name, value, text):
    setattr(app, name, value)
    with pytest.raises(package.AtomicityError, match=text) as raised:
        check_wiring(package, sessions)
    assert raised.value.misconfigured


def test_a_handler_that_is_not_a_function_is_found_at_the_start(package, sessions):
    module(package, "handlers.credit").handle = None
    with pytest.raises(package.AtomicityError, match="handle is not a function"):
        check_wiring(package, sessions)


def test_an_outage_is_not_a_wiring_mistake(package):
    pytest.importorskip("asyncpg")
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        engine = create_async_engine(f"postgresql+asyncpg://nobody@127.0.0.1:{unused.getsockname()[1]}/none")
        with pytest.raises((ConnectionRefusedError, sa.exc.DBAPIError)):
            check_wiring(package, async_sessionmaker(engine))


def test_a_synchronous_context_encloses_an_async_delivery(app, package, sessions):
    events = []

    @contextmanager
    def context(consumer):
        events.append(f"enter {consumer}")
        yield
        events.append("exit")

    async def record(session, message):
        events.append(message)

    app.context = context
    module(package, "handlers.credit").handle = record
    asyncio.run(package.consume_credit(sessions, package.MessageKey(message_id="a"), "handle"))
    assert events == ["enter credit", "handle", "exit"]


def test_an_engine_is_not_a_session_factory(package, sessions):
    with pytest.raises(TypeError, match=r"`api: async` needs an async_sessionmaker, got .*AsyncEngine"):
        asyncio.run(package.consume_credit(sessions.kw["bind"], package.MessageKey(message_id="a"), None))
