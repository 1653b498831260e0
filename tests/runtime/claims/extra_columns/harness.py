"""Deliver keys with extra values through each entry point, with the same code for sync and async packages."""

import asyncio
from contextlib import contextmanager
from importlib import import_module
from uuid import uuid4

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker
from sqlalchemy.util import await_only, greenlet_spawn

from tests.support.generated import SYNC, generated

SPEC = (
    SYNC.replace("consumers: [credit, email]\n", "")
    + "extra_columns: {event_type: string(12), class: string(5)}\nnames: {class: Source Class}\n"
)
EVERY_CONSUMER = """\
messages: {Order: {number: int}}
consumers:
  credit: {}
  batch: {handles: Order, batch: each, fingerprint: all}
  mail: {effect: external, lease: 1m}
broker: {kind: rabbitmq, lock_duration: 30m}
retention: 30d
telemetry: true
"""
_CALLER = "consumers: [credit]\ntransaction: caller\n"
# The rest of the spec for each way to deliver a message.
WAYS = {
    "consume": EVERY_CONSUMER,
    "batch": EVERY_CONSUMER,
    "external": EVERY_CONSUMER,
    "claim": _CALLER,
    "block": _CALLER,
    "library": EVERY_CONSUMER + "runtime: library\n",
    "standalone consume": "consumers: [credit]\nruntime: none\n",
    "standalone claim": _CALLER + "runtime: none\n",
}


class Deliverer:
    """A package and a database. `deliver` returns whether each message was new."""

    def __init__(self, observer, way, drivername=None, is_async=False, spec=SPEC):
        self.observer = observer
        self.package = generated(spec + WAYS[way] + "api: async\n" * is_async)
        self._url = observer.url.set(drivername=drivername) if drivername else observer.url
        self._is_async = is_async
        self._deliver = getattr(self, "_" + way.replace("library", "consume").removeprefix("standalone "))

    def key(self, event_type, message_id=None, **others):
        return self.package.MessageKey(message_id=message_id or uuid4().hex, event_type=event_type, **others)

    def deliver(self, *keys):
        def run():
            with self._sessions() as sessions:
                return self._deliver(sessions, keys)

        return asyncio.run(greenlet_spawn(run)) if self._is_async else run()

    def stored(self, *keys, field="event_type"):
        marker = self.package.Marker
        with self.observer.connect() as connection:
            query = sa.select(getattr(marker, field))
            return [connection.scalars(query.where(marker.message_id == key.message_id)).one() for key in keys]

    def handle_with(self, consumer, handler):
        async def handle_async(*arguments):
            return handler(*arguments)

        module = import_module(f"{self.package.__name__}.handlers.{consumer}")
        module.handle = handle_async if self._is_async else handler

    @contextmanager
    def _sessions(self):
        engine = (create_async_engine if self._is_async else sa.create_engine)(self._url)
        try:
            yield (async_sessionmaker if self._is_async else sessionmaker)(engine)
        finally:
            self._result(engine.dispose())

    def _result(self, value):
        return await_only(value) if self._is_async else value

    def _consume(self, sessions, keys, consumer="credit"):
        self.handle_with(consumer, lambda *_: None)
        consume = getattr(self.package, f"consume_{consumer}")
        return [_is_new(self._result(consume(sessions, key, {}))) for key in keys]

    def _external(self, sessions, keys):
        return self._consume(sessions, keys, "mail")

    def _batch(self, sessions, keys):
        self.handle_with("batch", lambda *_: None)
        deliveries = [(key, self.package.Order(number=1)) for key in keys]
        return list(map(_is_new, self._result(self.package.consume_batch_batch(sessions, deliveries))))

    def _claim(self, sessions, keys):
        return [self._commit(sessions(), self.package.claim_credit, key) for key in keys]

    def _block(self, sessions, keys):
        def enter(session, key):
            with self.package.deduplicate_credit(session, key) as is_new:
                return is_new

        async def enter_async(session, key):
            async with self.package.deduplicate_credit(session, key) as is_new:
                return is_new

        return [self._commit(sessions(), enter_async if self._is_async else enter, key) for key in keys]

    def _commit(self, session, claim, key):
        try:
            is_new = self._result(claim(session, key))
            self._result(session.commit())
        finally:
            self._result(session.close())
        return is_new


def _is_new(handled):
    if hasattr(handled, "error"):
        raise handled.error
    return {"PROCESSED": True, "DUPLICATE": False}[handled.outcome.name]
