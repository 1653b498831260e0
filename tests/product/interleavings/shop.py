"""A generated package with every kind of managed consumer, and the invariants of a finished schedule."""

from collections import Counter
from functools import partial
from importlib import import_module

from sqlalchemy.ext.asyncio import async_sessionmaker

from inboxgen.runtime.support.queries import ago
from tests.product.interleavings.broker import Broker, Message
from tests.product.interleavings.explorer.access import PRIVATE, Access, Mode
from tests.product.interleavings.tables import EFFECTS, empty_tables
from tests.support.generated import generated

SPEC = """
inbox: shop
dialects: [postgresql, mysql, sqlite]
broker: {kind: rabbitmq, client: pika, lock_duration: 30m}
dead_letters: {max_failures: 3}
key: {message_id: string(40)}
retention: 7d
messages:
  Paid: {payment: string, account: string, cents: int}
consumers:
  credit: {handles: Paid}
  ledger: {handles: Paid, fingerprint: [cents], batch: each}
  balance: {handles: Paid, ignore_older: {entity: account, version: cents, carries: state}}
  card: {handles: Paid, effect: external, lease: 10m, on_unknown: retry, idempotency_window: 24h}
  mail: {handles: Paid, effect: external, lease: 10m, on_unknown: park}
"""
ASYNC_SPEC = SPEC.replace("kind: rabbitmq, client: pika", "kind: rabbitmq, client: faststream") + "api: async\n"
TRANSACTIONAL = ("credit", "ledger", "balance")
EXTERNAL = ("card", "mail")
PROVIDER_CALL = frozenset({Access(Mode.PUBLISH, "provider")})


class Shop(Broker):
    """The state of one schedule. Creating it empties the tables."""

    def __init__(self, database):
        super().__init__(database)
        self.package = generated(SPEC)
        self.tables = self.package.models.Base.metadata.tables
        self.calls = []  # each external effect, with its idempotency key
        self.successes = set()  # the consumer, message id and attempt of each external handler that returned
        empty_tables(database, self.package)
        for consumer in (*TRANSACTIONAL, *EXTERNAL):
            handler = self._call_provider if consumer in EXTERNAL else self._write_effect
            self.module(f"handlers.{consumer}").handle = partial(handler, consumer)

    def module(self, name):
        return import_module(f"{self.package.__name__}.{name}")

    def expire_leases(self, engine):
        inbox = self.tables["inbox"]
        expire = inbox.update().where(inbox.c.leased_until.is_not(None)).values(leased_until=ago(engine.name, 1))
        with engine.begin() as connection:
            connection.execute(expire)

    def check(self):
        """Redeliver, and assert the invariants."""
        self.redeliver()
        effects = [Message(*row[1:]) for row in self.read(EFFECTS)]
        self._check_nothing_is_applied_twice(effects)
        self._check_nothing_acknowledged_is_lost(effects)
        marked = {(row.consumer, row.message_id) for row in self.read(self.tables["inbox"]) if row.state == "done"}
        unmarked = [effect for effect in effects if effect[:2] not in marked]
        assert not unmarked, f"applied without a marker: {unmarked}"
        versions = [effect.cents for effect in effects if effect.consumer == "balance"]
        assert versions == sorted(set(versions)), f"applied an outdated message: {versions}"

    def check_fencing(self):
        """Also assert that each external marker was completed by its own attempt. No operator may have done so."""
        self.check()
        for row in self.read(self.tables["inbox"]):
            attempt = (row.consumer, row.message_id, row.attempt)
            assert row.state != "done" or attempt in self.successes, f"completed by another attempt: {attempt}"

    def _redeliver_once(self):
        if any(copy.message.consumer in EXTERNAL for copy in self.unacknowledged):
            self.expire_leases(self.engine)
        super()._redeliver_once()

    def _check_nothing_is_applied_twice(self, effects):
        # The card provider recognizes a repeated idempotency key. The mail provider has no such keys.
        charges = [message for message, _ in {call for call in self.calls if call[0].consumer == "card"}]
        mails = [message for message, _ in self.calls if message.consumer == "mail"]
        counts = Counter(message[:2] for message in (*effects, *charges, *mails))
        assert set(counts.values()) <= {1}, f"applied twice: {counts}"

    def _check_nothing_acknowledged_is_lost(self, effects):
        applied = {*effects, *(message for message, _ in self.calls)}
        stored = {(row.consumer, row.body) for row in self.read(self.tables["shop_dead_letters"])}
        newest = max((effect.cents for effect in effects if effect.consumer == "balance"), default=0)
        for message in self.acknowledged:
            is_outdated = message.consumer == "balance" and message.cents <= newest
            is_kept = message in applied or (message.consumer, message.body) in stored
            assert is_kept or is_outdated, f"acknowledged, but neither applied nor stored: {message}"

    def _call_provider(self, consumer, paid, claim):
        self._pause("call the provider", PROVIDER_CALL)
        self.calls.append((Message(consumer, paid.payment, paid.cents), claim.idempotency_key))
        self._pause("return from the provider", PRIVATE)
        self._raise_if_asked()
        self.successes.add((consumer, paid.payment, claim.attempt))

    def _pause(self, label, footprint):
        if actor := getattr(self.current, "actor", None):
            actor.pause(label, footprint)


class AsyncShop(Shop):
    """Its actors deliver to the transactional consumers of an async package. Redeliveries use the sync one."""

    def __init__(self, database):
        super().__init__(database)
        self._seats = {seat.engine: seat for seat in database.seats}
        self._async_package = generated(ASYNC_SPEC)
        for consumer in TRANSACTIONAL:
            self._async_module(f"handlers.{consumer}").handle = partial(self._write_effect_async, consumer)

    def _decide(self, engine, copies):
        seat = self._seats.get(engine)
        if seat is None:
            yield from super()._decide(engine, copies)
            return
        deliveries = [copy.to_delivery(self._async_module("decoding")) for copy in copies]
        sessions = async_sessionmaker(seat.async_engine)
        decisions = self._async_module("deliveries").handle_all(sessions, copies[0].message.consumer, deliveries)
        while decision := seat.loop.run_until_complete(anext(decisions, None)):
            yield decision

    def _async_module(self, name):
        return import_module(f"{self._async_package.__name__}.{name}")

    async def _write_effect_async(self, consumer, session, paid):
        await session.run_sync(partial(self._write_effect, consumer), paid)
