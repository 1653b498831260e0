"""Deliver messages to a generated package with fingerprints and stored results."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from importlib import import_module
from types import ModuleType
from typing import Any
from uuid import uuid4

from sqlalchemy import URL, Engine
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.async_sessions import async_sessions
from tests.support import shop

TYPES = ["uuid", "string", "text", "int", "bigint", "decimal", "bool", "date", "datetime", "bytes", "json"]
SPEC = f"""
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {{message_id: string(100)}}
messages:
  Credit: {{account: text, amount: decimal, trace: text}}
  Receipt: {{{", ".join(f"a_{kind}: {kind}, perhaps_{kind}: {kind}?" for kind in TYPES)}}}
  Note: {{text: text}}
consumers:
  credit: {{handles: Credit, fingerprint: [account, amount], result: Note}}
  cached: {{handles: Credit, fingerprint: [account, amount], result: Note, fast_path: true}}
  receipts: {{handles: Credit, result: Receipt}}
  plain: {{handles: Credit, fast_path: true}}
"""
ASYNC_DRIVERS = {
    "postgresql": "postgresql+asyncpg",
    "sqlite": "sqlite+aiosqlite",
    "mariadb": "mariadb+asyncmy",
    "mysql": "mysql+asyncmy",
}
Handler = Callable[[Session, Any], Any]


@dataclass
class Shop:
    """Delivers one message. An async package also needs `async_url`."""

    package: ModuleType
    engine: Engine
    async_url: URL | None = None
    id: str = field(default_factory=lambda: uuid4().hex)

    def message(self, **fields: Any) -> Any:
        return self.package.Credit(**{"account": "a", "amount": 1, "trace": "", **fields})

    def note(self, text: str) -> Handler:
        """Build a handler that returns a note."""
        return lambda session, message: self.package.Note(text=text)

    def deliver(self, consumer: str, message: Any, handler: Handler) -> Any:
        """Deliver a message to a consumer that applies the effect and then calls `handler`."""
        key = self.package.MessageKey(message_id=self.id)
        consume = getattr(self.package, f"consume_{consumer}")
        module: Any = import_module(f"{self.package.__name__}.handlers.{consumer}")

        def handle(session: Session, message: Any) -> Any:
            session.execute(shop.credit(self.id))
            return handler(session, message)

        url = self.async_url
        if url is None:
            module.handle = handle
            return consume(sessionmaker(self.engine), key, message)

        async def handle_async(session: Any, message: Any) -> Any:
            return await session.run_sync(handle, message)

        module.handle = handle_async
        return asyncio.run(consume(async_sessions(url), key, message))

    @property
    def committed_counts(self) -> tuple[int, int]:
        """Count the committed effects and markers."""
        return shop.count_credits(self.engine, self.id), shop.count_markers(self.engine, self.package, self.id)
