"""A claim is completed only if the work ran, and completion outlasts a short outage."""

import asyncio
import socket

import pytest
from sqlalchemy import event
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker
from sqlalchemy.pool import NullPool

from tests.runtime.external_effects.harness import ASYNC_SPEC
from tests.runtime.guards.raw_driver import ROLLBACKS
from tests.support import shop
from tests.support.features import claim_and_work
from tests.support.generated import generated


async def coroutine(message, claim):
    pass


def generator(message, claim):
    yield


async def async_generator(message, claim):
    yield


@pytest.mark.parametrize("handler", [coroutine, generator, async_generator])
def test_a_handler_whose_body_did_not_run_is_not_done(inbox_on, handler):
    inbox = inbox_on()
    assert inbox.outcome_of("park", "m", handler) == "TypeError"
    assert inbox.state("m") == "parked"


def test_a_plain_return_value_is_ignored(inbox_on):
    assert inbox_on().outcome_of("park", "m", lambda message, claim: 202) == "PROCESSED"


@pytest.mark.parametrize("on", ["sqlite", "postgresql"])
def test_a_completion_that_a_listener_rolls_back_is_not_processed(inbox_on, on):
    inbox = inbox_on(on)
    sessions = sessionmaker(inbox.engine)

    def roll_back_and_write(session):
        if inbox.ledger.keys("m") and not session.in_nested_transaction():
            ROLLBACKS["method, select"](session)
            with session.begin_nested():
                session.execute(shop.credit("after the completion"))

    event.listen(sessions, "before_commit", roll_back_and_write)
    with pytest.raises(inbox.package.AtomicityError):
        claim_and_work(inbox.package, sessions, "slow", inbox.key("m"), "m", inbox.work)
    assert inbox.state("m") == "in progress"
    assert shop.count_credits(inbox.engine, "after the completion") == 0


@pytest.fixture
def async_inbox(inbox_on):
    pytest.importorskip("asyncpg")
    return inbox_on("postgresql", generated(ASYNC_SPEC))


def deliver_before_outage(inbox, work):
    """Deliver a message with asyncpg; the two connection attempts after the handler are refused."""
    engine = create_async_engine(inbox.engine.url.set(drivername="postgresql+asyncpg"), poolclass=NullPool)
    closed_ports = []

    @event.listens_for(engine.sync_engine, "do_connect")
    def connect(dialect, record, arguments, options):
        if closed_ports:
            return dialect.connect(**{**options, "host": "127.0.0.1", "port": closed_ports.pop()})
        return None

    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))

        async def handle(message, claim):
            closed_ports.extend([unused.getsockname()[1]] * 2)
            return work(message, claim)

        sessions = async_sessionmaker(engine)
        return asyncio.run(claim_and_work(inbox.package, sessions, "slow", inbox.key("m"), "m", handle))


def test_completion_is_retried_after_a_refused_connection(async_inbox, caplog):
    assert deliver_before_outage(async_inbox, async_inbox.work).outcome.name == "PROCESSED"
    assert async_inbox.state("m") == "done"
    assert len(async_inbox.ledger.keys("m")) == 1
    assert caplog.text.count("ConnectionRefusedError") == 1


def test_a_failed_release_is_logged_and_keeps_the_handlers_error(async_inbox, caplog):
    def fail(message, claim):
        raise LookupError

    with pytest.raises(LookupError):
        deliver_before_outage(async_inbox, fail)
    assert "ConnectionRefusedError" in caplog.text


def test_an_async_handler_that_forgets_to_await_is_not_done(async_inbox):
    with pytest.raises(TypeError, match="returned coroutine"):
        deliver_before_outage(async_inbox, coroutine)
    assert async_inbox.state("m") == "in progress"
