"""The warning about a handler that commits writes in another session."""

from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine, async_session, async_sessionmaker
from sqlalchemy.orm import sessionmaker
from sqlalchemy.util import await_only, greenlet_spawn

from tests.runtime.caller.application import Application, Entry, Rejected
from tests.runtime.caller.conftest import on
from tests.support.generated import SYNC

pytestmark = on("postgresql")

BATCH = SYNC.replace("[credit, email]", "{credit: {batch: each}, email: {effect: natural}}")


class Inbox(Application):
    """A package with managed transactions, which has not warned yet."""

    def __init__(self, app, monkeypatch, spec=SYNC):
        super().__init__(app.observer, app.url.drivername, app.is_async, spec)
        self.monkeypatch = monkeypatch
        if "runtime: none" not in spec:
            monkeypatch.setattr(self.package.runtime.INBOX, "warned_consumers", set())

    def consume(self, handler, consumer="credit", *, batch=False):
        async def handle_async(session, _message):
            await session.run_sync(handler)

        module = import_module(f"{self.package.__name__}.handlers.{consumer}")
        self.monkeypatch.setattr(module, "handle", handle_async if self.is_async else lambda own, _: handler(own))
        items = [(self.package.MessageKey(message_id=self.message + suffix), None) for suffix in ("", "2")]
        with self.session() as session:
            sessions = async_sessionmaker(AsyncEngine(session.bind)) if self.is_async else sessionmaker(session.bind)
            if batch:
                result = self.package.consume_credit_batch(sessions, items)
            else:
                result = getattr(self.package, f"consume_{consumer}")(sessions, *items[0])
            if self.is_async:
                await_only(result)

    def commit_elsewhere(self, _session=None, **options):
        with self.session(**options) as other:
            self.add(other, f"write {len(self.committed())}")
            other.commit()

    def write_with_callback(self, session):
        self.insert(session, "effect")
        callback = (lambda: greenlet_spawn(self.commit_elsewhere)) if self.is_async else self.commit_elsewhere
        self.package.after_commit(async_session(session) or session, callback)


def warned(caplog):
    return [text.partition(":")[0] for text in caplog.messages if "committed writes in another session" in text]


@pytest.mark.parametrize("isolation_level", ["READ COMMITTED", "AUTOCOMMIT"])
def test_each_consumer_warns_once_even_if_its_handler_fails(app, monkeypatch, caplog, isolation_level):
    inbox = Inbox(app, monkeypatch)

    def handler(_session):
        inbox.commit_elsewhere(isolation_level=isolation_level)
        raise Rejected

    for consumer in ("credit", "credit", "email"):
        with pytest.raises(Rejected):
            inbox.consume(handler, consumer)
    assert warned(caplog) == ["credit", "email"]
    assert inbox.committed() == {"write 0", "write 1", "write 2"}


def test_a_batch_warns_but_a_natural_effect_does_not(app, monkeypatch, caplog):
    inbox = Inbox(app, monkeypatch, BATCH)
    inbox.consume(inbox.commit_elsewhere, "email")
    inbox.consume(inbox.commit_elsewhere, batch=True)
    assert warned(caplog) == ["credit"]
    assert inbox.committed() == {"credit", "write 0", "write 1", "write 2"}


def test_reads_rollbacks_services_and_callbacks_do_not_warn(app, monkeypatch, caplog):
    inbox = Inbox(app, monkeypatch)

    def handler(session):
        with inbox.session() as other:
            inbox.insert(other, "undone")
            other.rollback()
            other.execute(sa.select(Entry).limit(1))
            other.commit()
        outer = async_session(session) or session
        with inbox.entered(inbox.package.service_session(outer, type(outer))) as provided:
            service = provided.sync_session if inbox.is_async else provided
            inbox.add(service, "service")
            service.commit()
        inbox.write_with_callback(session)

    inbox.consume(handler)
    assert inbox.committed() == {"credit", "effect", "service", "write 3"}
    assert warned(caplog) == []


@pytest.mark.parametrize("spec", [SYNC, BATCH], ids=["same runtime", "another runtime"])
def test_a_nested_delivery_and_its_callback_do_not_warn(app, monkeypatch, caplog, spec):
    inner = Inbox(app, monkeypatch, spec)
    Inbox(app, monkeypatch).consume(lambda _: inner.consume(inner.write_with_callback), "email")
    assert inner.committed() == {"credit", "effect", "write 2"}
    assert warned(caplog) == []


def test_a_nested_block_and_a_standalone_delivery_do_not_warn(app, monkeypatch, caplog):
    standalone = Inbox(app, monkeypatch, SYNC + "runtime: none\n")

    def handler(_session):
        standalone.consume(lambda own: standalone.insert(own, "effect"))
        with app.session() as other, other.begin():
            app.deliver(other)

    Inbox(app, monkeypatch).consume(handler)
    assert app.committed() == standalone.committed() == {"credit", "effect"}
    assert warned(caplog) == []
