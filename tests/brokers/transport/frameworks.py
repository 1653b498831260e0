"""Helpers for the frameworks that own the worker process."""

import json
import os
import time
from abc import ABC, abstractmethod
from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from typing import Any
from uuid import uuid4

from sqlalchemy import Engine, text

from tests.brokers.transport.workers import Worker


def spec(framework: str) -> str:
    """Return a spec with a dead-letter table."""
    return f"""
inbox: orders
dialects: [postgresql, sqlite]
key: {{message_id: string(100)}}
consumers: [credit, email]
broker: {{kind: {framework}, client: {framework}}}
dead_letters: {{max_failures: 5}}
"""


def arguments() -> Namespace:
    """Parse the worker's command line."""
    parser = ArgumentParser()
    parser.add_argument("queue")
    for name in ("package", "url", "broker", "health-file"):
        parser.add_argument(f"--{name}")
    parser.add_argument("--concurrency", type=int, default=1)
    parser.add_argument("--time-limit", type=int)
    parser.add_argument("--settings", type=json.loads, default={})
    return parser.parse_args()


class FrameworkWorker(Worker):
    """A worker of the framework, in a process of its own."""

    def first_arguments(self, place: str) -> list[str]:
        return [place, "--package", self.launcher.package]


def dead_letters(engine: Engine, state: str = "dead") -> list[str]:
    """Return the message ids of the dead-letter rows in this state."""
    query = text("SELECT message_key FROM orders_dead_letters WHERE state = :state")
    with engine.connect() as connection:
        keys = connection.scalars(query, {"state": state})
        return [json.loads(key)["message_id"] if key else "None" for key in keys]


class Messages(ABC):
    """The queued messages of the `credit` consumer, and its dead letters."""

    def __init__(self, url: str, engine: Engine) -> None:
        self.url, self.name = url, f"inboxgen-test-{uuid4().hex[:12]}"
        self._engine, self._quiet = engine, 0.0

    def send(self, content: object, message_id: str | None = "", **options: Any) -> None:
        """Send a message. The id defaults to the one in the content, and None sends an invalid id."""
        args, fields = ([], content) if isinstance(content, dict) else ([str(content)], {})
        self.put(message_id or fields.get("id", 101 * "x"), args, fields, **options)

    @abstractmethod
    def put(self, message_id: str, args: list[str], fields: dict[str, Any], **options: Any) -> None:
        """Send a message as the framework does."""

    @abstractmethod
    def count(self) -> int:
        """Count the waiting messages, which usually excludes those in flight."""

    def is_empty(self) -> bool:
        """Return whether the queue stays empty for long enough that in-flight messages would have returned."""
        if self.count():
            self._quiet = 0
        self._quiet = self._quiet or time.monotonic()
        return time.monotonic() - self._quiet > 2

    def dead(self) -> list[str]:
        """Return the message ids of the dead letters."""
        return dead_letters(self._engine)


def connections(sessions: Any) -> tuple[int, int, int]:
    """Return PostgreSQL's backend id in this process, in a forked child, and in this process again."""
    return _connection(sessions), in_a_child(lambda: _connection(sessions)), _connection(sessions)


def in_a_child(ask: Callable[[], int]) -> int:
    """Call the function in a forked process, and return its result."""
    reading, writing = os.pipe()
    if not (child := os.fork()):
        try:
            os.write(writing, str(ask()).encode())
        finally:
            os._exit(0)
    os.waitpid(child, 0)
    os.close(writing)
    with os.fdopen(reading) as answer:
        return int(answer.read())


def _connection(sessions: Any) -> int:
    with sessions() as session:
        return int(session.scalar(text("SELECT pg_backend_pid()")))
