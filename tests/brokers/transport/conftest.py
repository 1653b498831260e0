"""Fixtures that provide a RabbitMQ queue, a database, and a worker thread."""

import importlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Event, Thread
from types import ModuleType
from typing import TYPE_CHECKING, Any

import pytest
from sqlalchemy import Engine, create_engine

from tests.brokers.transport import work
from tests.brokers.transport.blocking import handle_of, serve_of
from tests.conftest import missing
from tests.support import shop
from tests.support.databases import database

if TYPE_CHECKING:
    from tests.brokers.transport.rabbitmq import Queue


@pytest.fixture
def target() -> Iterator[Queue]:
    """Provide a temporary quorum queue."""
    pika = pytest.importorskip("pika")
    from tests.brokers.transport.rabbitmq import URL, queue  # which imports pika

    try:
        pika.Connection(pika.URLParameters(URL)).close()
    except Exception as error:
        missing(f"no RabbitMQ at {URL}: {error!r}; INBOXGEN_TEST_RABBITMQ_URL may name another")
    with queue() as target:
        yield target


@pytest.fixture
def engine(tmp_path: Path) -> Iterator[Engine]:
    """Provide a SQLite file with the inbox and the shop's tables."""
    with database("sqlite", work.package(), tmp_path, "wal") as engine:
        yield engine


class Service:
    """A worker for the consumer credit."""

    def __init__(self, engine: Engine, target: Any, package: Callable[..., ModuleType] = work.package) -> None:
        self.target, self.package = target, package
        self.engine = create_engine(engine.url, connect_args={"timeout": 0.2})
        work.failed.clear()  # left by another test

    @contextmanager
    def __call__(
        self,
        package: ModuleType,
        url: str = "",
        around: Callable[[Callable[..., Any]], Callable[..., Any]] = lambda handle: handle,
        grace: float = 5,
    ) -> Iterator[None]:
        """Serve in a thread, reconnecting after connection loss. `around` can wrap the handling of a message."""
        serve, stop = serve_of(package), Event()
        decisions = importlib.import_module(f"{package.__name__}._core.deliveries.decisions")
        handle = around(handle_of(package, self.engine))

        def run() -> None:
            while not stop.is_set():
                try:
                    for _ in serve(url or self.target.url, [("credit", self.target.name)], handle, stop, grace):
                        pass
                except decisions.Unusable:
                    stop.wait(0.1)

        thread = Thread(target=run)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    def effects(self, message: str = "m") -> int:
        """Count the message's effects."""
        return shop.count_credits(self.engine, message)


@pytest.fixture
def service(engine: Engine, target: Queue) -> Service:
    return Service(engine, target)
