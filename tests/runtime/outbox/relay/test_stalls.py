"""A `send` that outlasts a claim or the stall timeout."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Event, get_ident
from time import sleep

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine

from tests.runtime.outbox.relay.conftest import on
from tests.runtime.outbox.relay.table import PAST, TIMEOUT, Broker, Table, module, wait_until

ONE_CONNECTION = {"pool_size": 1, "max_overflow": 0}


class SlowRelay:
    """A relay whose `send` hangs on "b1" until `resume` is set."""

    def __init__(self, table, driver=None, is_blocking=True):
        self.example, self.io = ("outbox_async", "async") if driver else ("outbox", "sync")
        self.outbox = module("outbox", self.example).OUTBOX
        self.table = Table(table.engine)
        self.table.table = self.outbox.table
        self.outbox.table.create(table.engine, checkfirst=True)
        self.table.execute(self.outbox.table.delete())
        self.table.outbox = self.outbox
        self.table.add("a1", "b1", "c1", "b2")
        if driver:
            url = table.engine.url.set(drivername=f"{table.engine.name}+{driver}")
            self.engine = create_async_engine(url, poolclass=sa.AsyncAdaptedQueuePool, **ONE_CONNECTION)
        else:
            self.engine = sa.create_engine(table.engine.url, **ONE_CONNECTION)
        self.is_blocking = is_blocking
        self.resume = Event()
        self.calls = []
        self.threads = set()
        self.health = module("_core.worker.health", self.example).Health("relay", 600, self.outbox.inbox.log)
        self.publisher = module(f"_core.outbox.own_{self.io}", self.example).FunctionPublisher(self.send)

    def send(self, message):
        self.threads.add(get_ident())
        self.calls.append(message.fields()["name"])
        if self.calls[-1] != "b1":
            return None
        return self.resume.wait() if self.is_blocking else asyncio.to_thread(self.resume.wait)

    @contextmanager
    def hanging(self):
        """Enter once "a1" is recorded. Then let `send` return, and wait for an empty outbox."""
        stop = asyncio.Event() if self.io == "async" else Event()
        relays = module(f"_core.outbox.relay_{self.io}", self.example)
        relay = relays.Relay(self.outbox, self.publisher, stop=stop, claim_seconds=600)
        relay._watchdog._renewer._interval_seconds = 0.1  # A short claim would expire on a slow machine.

        async def run_async():
            await relay.run(self.engine, self.health)
            await self.engine.dispose()

        def run():
            self.threads.add(get_ident())
            if self.io == "async":
                asyncio.run(run_async())
            else:
                relay.run(self.engine, self.health)
                self.engine.dispose()

        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(run)
            try:
                wait_until(lambda: "b1" in self.calls and "a1" not in self.table.waiting())
                yield
                self.health.stall_seconds = 600
                self.resume.set()
                wait_until(lambda: not self.table.waiting())
            finally:
                self.resume.set()
                stop.set()
            running.result(TIMEOUT)
        assert len(self.threads) == 1

    def wait_for_renewal(self):
        claimed_until = self.table.rows()[0].claimed_until
        wait_until(lambda: self.table.rows()[0].claimed_until > claimed_until)


@pytest.mark.parametrize(
    ("table", "driver", "is_blocking"),
    [
        ("sqlite", None, True),
        ("postgresql", None, True),
        ("mysql", None, True),
        ("sqlite", "aiosqlite", True),
        ("postgresql", "asyncpg", True),
        ("postgresql", "psycopg", False),
    ],
    indirect=["table"],
)
def test_a_hanging_send_is_renewed_then_postponed_and_can_still_succeed(table, driver, is_blocking, caplog):
    relay = SlowRelay(table, driver, is_blocking)
    table = relay.table
    with relay.hanging():
        relay.wait_for_renewal()
        assert not table.drain(Broker()).received

        relay.health.stall_seconds = 0.01
        other = Broker()
        wait_until(lambda: table.drain(other).received)
        assert other.received == ["c1"]
        stuck, held = table.rows()
        assert (stuck.attempts, held.attempts) == (1, None)
        assert stuck.error == "stuck: send did not return within --stall-timeout (0.01 s)"
        assert f"cannot send {stuck.id} to credits: stuck" in caplog.text
        assert not relay.health.is_alive
    assert relay.calls == ["a1", "b1", "b2"]


@on("postgresql")
def test_two_relays_and_a_send_that_outlasts_a_claim(table):
    broker = Broker(before=lambda _: sleep(5))
    table.add("a1")
    with table.running(broker, claim_seconds=4), table.running(broker, claim_seconds=4):
        wait_until(lambda: not table.waiting())
    assert broker.received == ["a1"]


@on("sqlite")
def test_a_blocked_publisher_is_alive_but_not_ready(table):
    relay = SlowRelay(table)
    with relay.hanging():
        relay.health.record_poll()
        relay.publisher.blocked = "low on memory"
        wait_until(lambda: not relay.health.check())
        relay.health.stall_seconds = 0.3
        for _ in range(5):
            relay.wait_for_renewal()
        wait_until(lambda: relay.health.is_alive)
        assert not any(stored.failed for stored in table.rows())
        relay.health.stall_seconds = 600
        relay.publisher.blocked = None
        wait_until(relay.health.check)
    assert relay.calls == ["a1", "b1", "c1", "b2"]


@on("postgresql")
def test_a_database_error_during_a_renewal_repeats_nothing(table, caplog):
    relay = SlowRelay(table)
    name = table.table.name
    with relay.hanging():
        table.execute(sa.text(f"ALTER TABLE {name} RENAME TO away"))
        try:
            wait_until(lambda: "outage of claim renewals began" in caplog.text)
        finally:
            table.execute(sa.text(f"ALTER TABLE away RENAME TO {name}"))
        relay.wait_for_renewal()
    assert relay.calls == ["a1", "b1", "c1", "b2"]


@on("postgresql")
def test_a_renewal_whose_answer_is_lost_repeats_nothing(table):
    relay = SlowRelay(table)
    errors = []

    @sa.event.listens_for(relay.engine, "after_cursor_execute", named=True)
    def lose_answer(statement, **_):
        if errors and statement.startswith("UPDATE"):
            raise errors.pop()

    with relay.hanging():
        errors.append(ConnectionError())
        wait_until(lambda: table.rows()[0].failed)
        table.execute(table.table.update().values(claimed_until=PAST))
        assert table.drain(Broker()).received == ["c1"]
    assert relay.calls == ["a1", "b1", "b2"]


@on("sqlite")
def test_a_brokers_whole_wave_is_postponed_if_it_hangs(table):
    resume = Event()
    broker = Broker(before=lambda _: resume.wait(TIMEOUT))
    table.add("a1", "b1")
    with table.running(broker, claim_seconds=600) as health:
        try:
            wait_until(lambda: table.rows()[0].claimed_until)
            health.stall_seconds = 0.01
            wait_until(lambda: table.rows()[0].failed)
            assert [bool(stored.failed) for stored in table.rows()] == [True, True]
        finally:
            resume.set()


@on("sqlite")
def test_only_the_hanging_message_of_a_serial_publisher_is_postponed(table, tune):
    tune(_TURN_SECONDS=600)
    is_hanging, resume = Event(), Event()

    def hang_on_b1(names):
        if "b1" in names:
            is_hanging.set()
            resume.wait(TIMEOUT)

    broker = Broker(before=hang_on_b1)
    broker.is_serial = True
    table.add("a1", "b1", "c1")
    with table.running(broker, claim_seconds=600) as health:
        try:
            assert is_hanging.wait(TIMEOUT)
            assert broker.waves == [["a1"]]
            health.stall_seconds = 0.01
            wait_until(lambda: table.rows()[0].failed)
            assert table.waiting() == ["b1", "c1"]
            assert not table.rows()[1].failed
        finally:
            resume.set()


def test_outage_keeps_the_earlier_results_of_a_serial_publisher(table, tune):
    tune(_TURN_SECONDS=600)

    def disconnect_at_b1(names):
        if "b1" in names:
            raise ConnectionError

    broker = Broker(before=disconnect_at_b1)
    broker.is_serial = True
    table.add("a1", "b1", "c1")
    table.drain(broker)
    assert broker.received == ["a1"]
    assert table.waiting() == ["b1", "c1"]


def test_only_the_hanging_celery_task_is_postponed(table):
    app = pytest.importorskip("celery").Celery(broker="memory://", set_as_current=False)
    from inboxgen.runtime.brokers.celery.relay.publisher import CeleryPublisher

    is_hanging, resume = Event(), Event()

    def route(task_name, args, kwargs, options, task=None):
        if kwargs["name"] == "b1":
            is_hanging.set()
            resume.wait(TIMEOUT)
        return {"queue": "celery"}

    app.conf.task_routes = [route]
    table.add("a1", "b1", "c1")
    with table.running(CeleryPublisher(None, app), claim_seconds=600) as health:
        try:
            assert is_hanging.wait(TIMEOUT)
            health.stall_seconds = 0.01
            wait_until(lambda: table.rows()[0].failed)
            assert table.waiting() == ["b1", "c1"]
            assert not table.rows()[1].failed
        finally:
            resume.set()
