"""Database round trips per message for each driver, counted by a TCP proxy.

Run: python -m tests.benchmarks.round_trips
"""

import asyncio
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event, Thread
from typing import NamedTuple
from uuid import uuid4

from sqlalchemy import URL, create_engine
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.claim_counts import DRIVERS
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import ASYNC, SYNC, consume, generated
from tests.support.sequences import cache_sequences
from tests.support.servers import NoServer

# SQLite is embedded, so it has no round trips.
COUNTED = [name for name, (on, *_) in DRIVERS.items() if on != "sqlite" and name != "pymysql-as-mysql"]
# Drivers initialize a new connection, and some prepare a statement after executing it a few times.
WARM_UP = 12
Ways = tuple[Callable[[], None], Callable[[], None], Callable[[], None]]


class Trips(NamedTuple):
    """The round trips for one message on a warm connection."""

    without: int
    new: int
    duplicate: int


class Proxy:
    """Forwards traffic, and counts a round trip whenever the driver sends after the server has replied."""

    def __init__(self, url: URL) -> None:
        self._server = url.host, url.port
        self._socket = socket.create_server(("127.0.0.1", 0))
        self.url = url.set(host="127.0.0.1", port=self._socket.getsockname()[1])
        self.trips = 0

    def close(self) -> None:
        """Stop accepting connections."""
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        self._socket.close()

    def serve(self) -> None:
        """Accept connections until the proxy is closed."""
        with suppress(OSError):
            while True:
                driver = self._socket.accept()[0]
                server = socket.create_connection(self._server)
                awaits_reply = Event()  # one for each connection, because a client can use several at once
                for ways in ((driver, server, False), (server, driver, True)):
                    for end in ways[:2]:
                        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    Thread(target=self._pass, args=(*ways, awaits_reply), daemon=True).start()

    def _pass(self, source: socket.socket, target: socket.socket, answers: bool, awaits_reply: Event) -> None:
        with suppress(OSError):
            while data := source.recv(1 << 16):
                if answers:
                    awaits_reply.clear()
                elif not awaits_reply.is_set():
                    awaits_reply.set()
                    self.trips += 1
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


@contextmanager
def counting(url: URL) -> Iterator[Proxy]:
    """Run a proxy in front of the server at `url`."""
    proxy = Proxy(url)
    Thread(target=proxy.serve, daemon=True).start()
    try:
        yield proxy
    finally:
        proxy.close()


def measured(driver: str, url: URL, settings: str = "") -> Trips:
    """Count the round trips of each path on `driver`. `settings` are added to the spec. The tables must exist."""
    _, drivername, is_async = DRIVERS[driver]
    with (
        counting(url.set(drivername=drivername)) as proxy,
        (_async_variants if is_async else _sync_variants)(proxy.url, settings) as ways,
    ):
        found = []
        for way in ways:
            counts = []
            for _ in range(WARM_UP):
                before = proxy.trips
                way()
                counts.append(proxy.trips - before)
            found.append(counts[-1])
        return Trips(*found)


@contextmanager
def _sync_variants(url: URL, settings: str) -> Iterator[Ways]:
    package = generated(SYNC + settings)
    engine = create_engine(url)
    sessions = sessionmaker(engine)
    taken = uuid4().hex

    def effect(session: Session, message: str) -> None:
        session.execute(shop.credit(message))

    def without() -> None:
        with sessions() as session:
            effect(session, "")
            session.commit()

    def deliver(message: str) -> None:
        consume(package, sessions, "credit", package.MessageKey(message_id=message), message, effect)

    deliver(taken)
    yield without, lambda: deliver(uuid4().hex), lambda: deliver(taken)
    engine.dispose()


@contextmanager
def _async_variants(url: URL, settings: str) -> Iterator[Ways]:
    package = generated(ASYNC + settings)
    engine = create_async_engine(url)
    sessions = async_sessionmaker(engine)
    taken = uuid4().hex

    async def effect(session: AsyncSession, message: str) -> None:
        await session.execute(shop.credit(message))

    async def without() -> None:
        async with sessions() as session:
            await effect(session, "")
            await session.commit()

    async def deliver(message: str) -> None:
        await consume(package, sessions, "credit", package.MessageKey(message_id=message), message, effect)

    with asyncio.Runner() as runner:
        runner.run(deliver(taken))
        yield (
            lambda: runner.run(without()),
            lambda: runner.run(deliver(uuid4().hex)),
            lambda: runner.run(deliver(taken)),
        )
        runner.run(engine.dispose())


def main() -> None:
    """Print each driver's round trips without an inbox, for a new message and for a duplicate."""
    print(f"{'round trips per message':<26}{'without':>9}{'new':>5}{'duplicate':>11}")
    for driver in COUNTED:
        try:
            with TemporaryDirectory() as folder, database(DRIVERS[driver][0], generated(), Path(folder)) as engine:
                cache_sequences(engine)
                without, new, duplicate = measured(driver, engine.url)
                print(f"{driver:<26}{without:>9}{new:>5}{duplicate:>11}")
        except (NoServer, ImportError) as missing:
            print(f"skipped: {missing}")


if __name__ == "__main__":
    main()
