"""Deliver batches to a generated package, and inspect the committed effects and markers."""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from importlib import import_module
from types import ModuleType
from typing import Any
from uuid import uuid4

from sqlalchemy import URL, Engine, select
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.async_sessions import async_sessions
from tests.support import shop

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers: {credit: {batch: each}, report: {batch: whole}}
"""
Handler = Callable[[Session, Any], Any]


def apply(session: Session, message: str) -> None:
    """Apply the effect of one message."""
    session.execute(shop.credit(message))


def apply_unless_poison(session: Session, message: str) -> None:
    """Apply the effect, and then raise if the message is a poison message."""
    apply(session, message)
    if message.endswith("poison"):
        raise LookupError(message)


def apply_batch(handler: Handler) -> Handler:
    """Return a batch handler that calls `handler` for each message."""

    def handle_batch(session: Session, messages: Sequence[str]) -> None:
        for message in messages:
            handler(session, message)

    return handle_batch


def key_of(message: str) -> dict[str, str]:
    """Return the key of a message, whose text is also its id."""
    return {"message_id": message}


@dataclass
class Shop:
    """Delivers batches to one database. An async package also needs `async_url`."""

    package: ModuleType
    engine: Engine
    async_url: URL | None = None
    batch: str = field(default_factory=lambda: uuid4().hex[:12])

    def messages(self, count: int) -> list[str]:
        """Return new messages that are not sorted by key."""
        return [f"{self.batch} {uuid4().hex[:8]} {number}" for number in range(count)]

    def deliver(
        self,
        messages: Iterable[Any],
        handler: Handler = apply,
        *,
        consumer: str = "credit",
        sessions: sessionmaker[Session] | None = None,
    ) -> list[str]:
        """Deliver a batch, and return each message's outcome, or its error and verdict."""
        results = self.results(messages, handler, consumer, sessions)
        return [
            (
                f"{type(end.error).__name__} {end.verdict.name}"
                if isinstance(end, self.package.Failed)
                else end.outcome.name
            )
            for end in results
        ]

    def results(
        self,
        messages: Iterable[Any],
        handler: Handler,
        consumer: str = "credit",
        sessions: sessionmaker[Session] | None = None,
        key: Callable[[Any], dict[str, str]] = key_of,
    ) -> Any:
        """Return the raw results of the batch function."""
        deliveries = [(self.package.MessageKey(**key(message)), message) for message in messages]
        consume = getattr(self.package, f"consume_{consumer}_batch")
        module: Any = import_module(f"{self.package.__name__}.handlers.{consumer}")
        name = "handle_batch" if hasattr(module, "handle_batch") else "handle"
        url = self.async_url
        if url is None:
            setattr(module, name, handler)
            return consume(sessions or sessionmaker(self.engine), deliveries)

        async def handle_async(session: Any, message: Any) -> Any:
            return await session.run_sync(handler, message)

        setattr(module, name, handle_async)
        return asyncio.run(consume(async_sessions(url), deliveries))

    @property
    def credits(self) -> Counter[str]:
        """Count the committed effects per message."""
        query = select(shop.credits.c.message).where(shop.credits.c.message.startswith(self.batch))
        with self.engine.connect() as connection:
            return Counter(connection.scalars(query))

    @property
    def markers(self) -> Counter[str]:
        """Count the markers per message."""
        marked = self.package.Marker.message_id
        with self.engine.connect() as connection:
            return Counter(connection.scalars(select(marked).where(marked.startswith(self.batch))))

    def processed_exactly(self, messages: Iterable[str]) -> bool:
        """Return whether these messages, and no others, have exactly one effect and one marker."""
        return self.credits == self.markers == Counter(messages)
