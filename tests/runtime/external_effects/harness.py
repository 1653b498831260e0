"""Deliver messages to external consumers, and record their calls in a ledger."""

import sqlite3
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType
from typing import Any

from sqlalchemy import Engine, delete, select, text, update
from sqlalchemy.orm import sessionmaker

from tests.support.features import claim_and_work

# One consumer for each way to handle an unknown result.
SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers:
  credit: {}
  retry: {effect: external, lease: 1s, on_unknown: retry}
  park: {effect: external, lease: 1s}
  fail: {effect: external, lease: 1s, on_unknown: fail}
  slow: {effect: external, lease: 60s, on_unknown: retry, idempotency_window: 24h}
broker: {kind: none}
retention: 30d
"""
# SQL Server has a separate spec, so that other tests do not pay for generating its code.
SPECS = {"mssql": SPEC.replace("mariadb]", "mariadb, mssql]")}
ASYNC_SPEC = SPEC + "api: async\n"


class Ledger:
    """The calls that the external service received, in a file that survives worker crashes."""

    def __init__(self, path: Path | str) -> None:
        self.path = path
        with sqlite3.connect(path, timeout=60) as connection:
            connection.execute("CREATE TABLE IF NOT EXISTS calls (message TEXT, key TEXT)")

    def call(self, message: str, key: str) -> None:
        with sqlite3.connect(self.path, timeout=60) as connection:
            connection.execute("INSERT INTO calls VALUES (?, ?)", (message, key))

    def keys(self, message: str) -> list[str]:
        """Return the idempotency key of each call."""
        with sqlite3.connect(self.path, timeout=60) as connection:
            return [key for (key,) in connection.execute("SELECT key FROM calls WHERE message = ?", (message,))]


@dataclass(frozen=True)
class ExternalInbox:
    """An inbox on one database, and the ledger of its external calls."""

    package: ModuleType
    engine: Engine
    ledger: Ledger

    def key(self, message: str) -> Any:
        return self.package.MessageKey(message_id=message)

    def work(self, message: str, claim: Any) -> None:
        """Handle a message by making the external call."""
        self.ledger.call(message, claim.idempotency_key)

    def deliver(self, consumer: str, message: str, handler: Callable[[str, Any], None] | None = None) -> Any:
        """Deliver the message, and return the result."""
        sessions = sessionmaker(self.engine)
        return claim_and_work(self.package, sessions, consumer, self.key(message), message, handler or self.work)

    def outcome_of(self, consumer: str, message: str, handler: Callable[[str, Any], None] | None = None) -> str:
        """Deliver the message, and return the name of the outcome or exception."""
        try:
            return str(self.deliver(consumer, message, handler).outcome.name)
        except BaseException as error:
            return type(error).__name__

    def sweep(self, **options: int) -> tuple[int, int, int]:
        """Sweep, and return the numbers of parked, failed and abandoned messages."""
        swept = self.package.sweep(sessionmaker(self.engine), **options)
        return swept.parked, swept.failed, swept.abandoned

    def state(self, message: str) -> str:
        """Return the state of the message's marker."""
        marker = self.package.Marker
        with self.engine.connect() as connection:
            return str(connection.scalar(select(marker.state).where(marker.message_id == message)))

    def age(self, message: str, **columns: str) -> None:
        """Move the marker's timestamps into the past, by default only `leased_until`."""
        marker = self.package.Marker
        moments = {
            name: text(f"'{moment}'") for name, moment in (columns or {"leased_until": "2020-01-01 00:00:00"}).items()
        }
        with self.engine.begin() as connection:
            connection.execute(update(marker).where(marker.message_id == message).values(moments))

    def forget(self) -> None:
        """Delete all markers."""
        with self.engine.begin() as connection:
            connection.execute(delete(self.package.Marker))
