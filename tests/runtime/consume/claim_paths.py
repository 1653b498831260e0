"""Races on each of the ways in which a claim reaches PostgreSQL.

The consumer processes of the other races are sync, and take only the default path.
"""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from importlib import import_module
from threading import Event
from uuid import uuid4

import pytest
from sqlalchemy import NullPool, create_engine, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.databases.topology.waiting import TIMEOUT, wait_until
from tests.runtime.batches.shop import SPEC, apply
from tests.support import shop
from tests.support.generated import generated

BLOCKED = text("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'")


@dataclass(frozen=True)
class ClaimPath:
    driver: str
    variant: str = ""  # "unpipelined", "cursorless" or "batch"

    def __str__(self):
        return f"{self.driver}-{self.variant or 'single'}"

    @property
    def is_async(self):
        return self.driver != "psycopg"


PATHS = [
    *(
        ClaimPath(driver, variant)
        for driver in ("psycopg", "psycopg_async")
        for variant in ("", "unpipelined", "cursorless", "batch")
    ),
    ClaimPath("asyncpg"),
    ClaimPath("asyncpg", "batch"),
]


class Rivals:
    """Delivers on one path to `url`, with these engine options. `observer` is a direct connection's engine."""

    def __init__(self, path, monkeypatch, observer, url=None, spec=SPEC, **options):
        driver = pytest.importorskip(path.driver.removesuffix("_async"))
        if path.variant == "unpipelined":
            monkeypatch.setattr(driver.Pipeline, "is_supported", lambda: False)
        elif path.variant == "cursorless":
            spec += "hold_cursor: false\n"
        self.path = path
        self.package = generated(f"{spec}api: async\n" if path.is_async else spec)
        self.observer = observer
        self.url = (url or observer.url).set(drivername=f"postgresql+{path.driver}")
        self.options = options | {"poolclass": NullPool}
        handlers = import_module(f"{self.package.__name__}.handlers.credit")
        monkeypatch.setattr(handlers, "handle", self._adapted(apply))

    def assert_applied_once(self, first_commits):
        """Block a second delivery on the claim of the first, and then let the first commit or roll back."""
        message = uuid4().hex
        is_holding, may_end = Event(), Event()

        def hold(session, message):
            apply(session, message)
            is_holding.set()
            assert may_end.wait(TIMEOUT)
            if not first_commits:
                raise LookupError

        with ThreadPoolExecutor(2) as pool:
            try:
                first = pool.submit(self._deliver, message, hold)
                wait_until(lambda: is_holding.wait(0.05) or first.done())
                if self.path.variant == "batch":
                    second = pool.submit(self._deliver_in_batch, message)
                else:
                    second = pool.submit(self._deliver, message, apply)
                wait_until(lambda: second.done() or self._count_blocked())
                assert not second.done(), second.result()
            finally:
                may_end.set()
        if first_commits:
            assert (first.result(), second.result()) == ("PROCESSED", "DUPLICATE")
        else:
            assert (type(first.exception()), second.result()) == (LookupError, "PROCESSED")
        self._assert_stored_once(message)

    def _deliver(self, message, handler):
        key = self.package.MessageKey(message_id=message)
        return self._call(self.package.runtime.consume, "credit", key, message, self._adapted(handler)).outcome.name

    def _deliver_in_batch(self, message):
        other = f"0 {message}"  # its marker is written before the claim has to wait
        deliveries = [(self.package.MessageKey(message_id=name), name) for name in (other, message)]
        uncontested, contested = self._call(self.package.consume_credit_batch, deliveries)
        assert uncontested.outcome.name == "PROCESSED"
        self._assert_stored_once(other)
        return contested.outcome.name

    def _call(self, consume, *arguments):
        engine = (create_async_engine if self.path.is_async else create_engine)(self.url, **self.options)
        if self.path.is_async:
            return asyncio.run(consume(async_sessionmaker(engine), *arguments))
        return consume(sessionmaker(engine), *arguments)

    def _adapted(self, handler):
        async def handle(session, message):
            await session.run_sync(handler, message)

        return handle if self.path.is_async else handler

    def _count_blocked(self):
        with self.observer.connect() as connection:
            return connection.scalar(BLOCKED)

    def _assert_stored_once(self, message):
        assert shop.count_credits(self.observer, message) == 1
        assert shop.count_markers(self.observer, self.package, message) == 1
