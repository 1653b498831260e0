"""Deliver messages to a generated package with a dead-letter table, as a broker client would."""

import asyncio
from collections.abc import Callable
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
messages: {Credit: {account: text, amount: int}}
consumers:
  credit: {handles: Credit, fingerprint: [account, amount]}
  mail: {handles: Credit, effect: external, lease: 60s}
  search: {handles: Credit, effect: natural}
broker: {kind: none}
retention: 30d
dead_letters: {max_failures: 3}
"""
ASYNC_DRIVERS = {
    "postgresql": "postgresql+asyncpg",
    "sqlite": "sqlite+aiosqlite",
    "mariadb": "mariadb+asyncmy",
    "mysql": "mysql+asyncmy",
}
BODY = b'{"account": "a", "amount": 1}'
HEADERS = {"trace": "t1"}


def fail(session: Session, message: Any) -> None:
    raise LookupError("no such account")


FAIL_LOCATION = f"{__file__}:{fail.__code__.co_firstlineno + 1} in fail"


@dataclass
class Harness:
    """Delivers one message. An async package also needs `async_url`."""

    package: ModuleType
    engine: Engine
    async_url: URL | None = None
    id: str = field(default_factory=lambda: uuid4().hex)
    amount: int = 1
    body: bytes = BODY

    @property
    def key(self) -> Any:
        return self.package.MessageKey(message_id=self.id) if self.id else None

    def call(self, function: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        """Call a sync or async package function that takes a session factory."""
        url = self.async_url
        if url is None:
            return function(sessionmaker(self.engine), *arguments, **options)

        async def wait() -> Any:
            return await function(async_sessions(url), *arguments, **options)

        return asyncio.run(wait())

    def note(self, consumer: str = "credit") -> Any:
        return self.call(self.package.note_delivery, consumer, self.key, self.body, HEADERS)

    def record(self, error: Any, consumer: str = "credit") -> Any:
        return self.call(self.package.record_failure, consumer, self.key, self.body, HEADERS, error)

    def consume(self, consumer: str, handler: Callable[..., Any] | None, noted: Any = None) -> Any:
        """Consume the message with `handler`, or by default apply its effect."""
        self.set_handler(consumer, handler or self.apply)
        message = self.package.Credit(account="a", amount=self.amount)
        consume = getattr(self.package, f"consume_{consumer}")
        return self.call(consume, self.key, message, noted)

    def set_handler(self, consumer: str, handler: Callable[..., Any]) -> None:
        """Replace the consumer's handler."""
        module: Any = import_module(f"{self.package.__name__}.handlers.{consumer}")
        module.handle = self._run_async(handler) if self.async_url else handler

    def apply(self, session: Session, message: Any) -> None:
        """Apply the effect, unless the consumer is external."""
        if isinstance(session, Session):
            session.execute(shop.credit(self.id))

    @staticmethod
    def _run_async(handler: Callable[..., Any]) -> Callable[..., Any]:
        async def handle(first: Any, second: Any) -> Any:
            if hasattr(first, "run_sync"):
                return await first.run_sync(handler, second)
            return handler(first, second)

        return handle

    def deliver(
        self, consumer: str = "credit", handler: Callable[..., Any] | None = None, *, redelivered: bool = False
    ) -> str:
        """Deliver the message as a broker would, and return its outcome or whether it is retried."""
        noted = self.note(consumer) if redelivered else None
        if noted and noted.dead:
            return "dead"
        try:
            return str(self.consume(consumer, handler, noted).outcome.name)
        except Exception as error:
            return "dead" if self.record(error, consumer).dead else "again"

    @property
    def letters(self) -> list[Any]:
        """Return the message's rows in the dead-letter table."""
        letter = self.package.models.DeadLetter
        query = select(letter).order_by(letter.id)
        with Session(self.engine) as session:
            found = session.scalars(
                query.where(letter.message_key.like(f"%{self.id}%") if self.id else letter.body == self.body)
            )
            return list(found)

    @property
    def letter(self) -> tuple[int, str, str] | None:
        """Return the attempts, state and reason of the message's row, if it has one."""
        found = self.letters
        assert len(found) < 2
        return (found[0].attempts, found[0].state, found[0].reason) if found else None

    @property
    def effects(self) -> int:
        """Count the committed effects."""
        return shop.count_credits(self.engine, self.id)
