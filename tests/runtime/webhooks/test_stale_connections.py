"""A request restarts its first transaction after a disconnect, unless a handler or a commit has begun."""

import asyncio
import json
from contextlib import ExitStack, closing
from functools import cache
from uuid import uuid4

import pytest
from sqlalchemy import create_engine, event
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import greenlet_spawn

from tests.brokers.transport.fault_proxy import FaultProxy
from tests.runtime.dead_letters.harness import Harness
from tests.runtime.decoding.support import Package
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import generated

PLAIN = """
inbox: orders
dialects: [postgresql, mysql, mariadb]
broker: {kind: webhook, client: fastapi}
key: {message_id: string(100)}
producer: {each: body, key: {message_id: body.id}}
consumers: {credit: {}, mail: {effect: external, lease: 60s}}
"""
# By what the first transaction does.
SPECS = {
    "claim": PLAIN,
    "store": PLAIN + "dead_letters: true\n",
    "lookup": PLAIN.replace("credit: {}", "credit: {fast_path: true}"),
}
SYNC_DRIVERS = ("postgresql+psycopg", "postgresql+psycopg2", "mysql+pymysql")
ASYNC_DRIVERS = ("postgresql+asyncpg", "postgresql+psycopg_async", "mariadb+asyncmy")
POOL_SIZE = 3
with_and_without_table = pytest.mark.parametrize("first", ["claim", "store"])


class Application:
    """An endpoint whose pool is full of connections through a proxy."""

    def __init__(self, stack, direct, driver, spec, options):
        self.proxy = stack.enter_context(closing(FaultProxy(direct.url.host, direct.url.port or 5432)))
        self.calls = 0
        self.in_handler = lambda: None
        self.session_class = type("OwnSession", (Session,), {})
        self._direct = direct
        self._ids = []
        self._run = stack.enter_context(asyncio.Runner()).run
        self._is_async = driver in ASYNC_DRIVERS
        url = direct.url.set(drivername=driver, host="127.0.0.1", port=self.proxy.port)
        if self._is_async:
            spec += "api: async\n"
            engine = create_async_engine(url, execution_options=options)
            sessions = async_sessionmaker(engine, sync_session_class=self.session_class)
            self.engine = engine.sync_engine
        else:
            self.engine = create_engine(url, execution_options=options)
            sessions = sessionmaker(self.engine, class_=self.session_class)
        stack.callback(lambda: self._run(greenlet_spawn(self.engine.dispose)))
        harness = Harness(generated(spec), direct, url if self._is_async else None)
        harness.set_handler("credit", self._credit)
        harness.set_handler("mail", self._mail)
        self._package = Package(spec)
        self._endpoint = self._package.transport._new_endpoint(sessions)
        self._run(greenlet_spawn(self._fill_pool))

    def post(self, consumer="credit", items=1):
        """Send new events, and return the status."""
        self._ids = [uuid4().hex for _ in range(items)]
        body = json.dumps([{"id": id} for id in self._ids]).encode()
        reply = self._endpoint.receive(self._package.core("webhooks.requests").Request.of(consumer, "POST", [], body))
        return (self._run(reply) if self._is_async else reply).status

    def effects(self):
        return [shop.count_credits(self._direct, id) for id in self._ids]

    def _fill_pool(self):
        for connection in [self.engine.connect() for _ in range(POOL_SIZE)]:
            connection.close()

    def _credit(self, session, message):
        self.calls += 1
        self.in_handler()
        session.execute(shop.credit(message["id"]))

    def _mail(self, message, claim):
        self.calls += 1


@pytest.fixture(scope="module")
def engine_on():
    with ExitStack() as stack:
        yield cache(lambda server: stack.enter_context(database(server, generated(SPECS["store"]), None)))


@pytest.fixture
def start(engine_on):
    with ExitStack() as stack:

        def start(first, driver="postgresql+psycopg", **options):
            return Application(stack, engine_on(driver.partition("+")[0]), driver, SPECS[first], options)

        yield start


@with_and_without_table
@pytest.mark.parametrize("driver", SYNC_DRIVERS + ASYNC_DRIVERS)
@pytest.mark.combine("first", "driver")
def test_events_are_applied_although_the_whole_pool_is_stale(start, first, driver):
    for items in (1, 2):
        app = start(first, driver)
        app.proxy.cut()
        assert (app.post(items=items), app.effects()) == (204, [1] * items)
        assert app.calls == items


def test_disconnect_while_the_engine_sets_its_isolation_level(start):
    app = start("claim", "mysql+pymysql", isolation_level="READ COMMITTED")
    app.proxy.cut()
    assert (app.post(), app.effects()) == (204, [1])


def test_external_effect_happens_once(start):
    app = start("claim")
    app.proxy.cut()
    assert (app.post("mail"), app.calls) == (204, 1)


@pytest.mark.parametrize("first", SPECS)
def test_restart_runs_the_hooks_in_a_new_session(start, first):
    app = start(first)
    begun = []

    @event.listens_for(app.session_class, "after_begin")
    def set_tenant(session, _transaction, connection):
        begun.append(session)
        connection.exec_driver_sql("SET LOCAL app.tenant = 'a'")

    app.proxy.cut()
    assert (app.post(), app.effects()) == (204, [1])
    assert len(set(begun)) == len(begun) == (2 if first == "claim" else 3)


@with_and_without_table
def test_second_disconnect_is_an_outage(start, first):
    app = start(first)
    cuts = [app.proxy.cut] * 2
    event.listen(app.session_class, "after_begin", lambda *_: cuts and cuts.pop()())
    assert (app.post(), app.calls, cuts) == (503, 0, [])


@with_and_without_table
def test_handler_is_not_run_again(start, first):
    app = start(first)
    app.in_handler = app.proxy.cut
    assert (app.post(), app.calls, app.effects()) == (503, 1, [0])


@with_and_without_table
def test_commit_is_not_repeated(start, first):
    app = start(first)
    event.listen(app.engine, "commit", lambda _: app.proxy.cut(), once=True)
    assert (app.post(), app.effects()) == (503, [0])
