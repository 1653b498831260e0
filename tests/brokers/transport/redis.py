"""Create and inspect temporary Redis streams."""

import json
import os
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any
from uuid import uuid4

import redis

from tests.conftest import missing
from tests.support.generated import Change

URL = os.environ.get("INBOXGEN_TEST_REDIS_URL", "redis://127.0.0.1:6379")
SPEC = """
inbox: orders
dialects: [postgresql, sqlite]
api: async
key: {message_id: string(100)}
consumers: [credit, email]
broker: {kind: redis, client: faststream}
"""
# Shorten the waits for messages and for shutdown.
QUICK = (
    Change("_core/worker/loop_async", "POLL_SECONDS = 1.0", "POLL_SECONDS = 0.1"),
    Change("_core/brokers/redis/receiver", "IDLE = 60_000", "IDLE = 500"),
)
Letter = tuple[dict[str, str], bytes]


class Stream:
    """A temporary stream for the `credit` consumer, with its dead letters."""

    url = URL

    def __init__(self, client: Any) -> None:
        self.name, self.client = f"inboxgen-test-{uuid4().hex[:12]}", client
        self._dead = f"{self.name}:orders-credit:dead"
        client.xgroup_create(self.name, "orders-credit", id="0", mkstream=True)

    def send(self, content: object, message_id: str | None = "", **headers: str) -> None:
        """Send a message. The id defaults to the one in the content, and None omits it."""
        if message_id == "":
            assert isinstance(content, dict)
            message_id = content["id"]
        body = content if isinstance(content, bytes) else json.dumps(content)
        known = {"message_id": message_id} if message_id else {}
        self.client.xadd(self.name, {"__data__": body, **known, **headers})

    def count(self) -> int:
        """Count the messages that have not been delivered yet."""
        return int(self._group()["lag"])

    def is_empty(self) -> bool:
        """Return whether every message is acknowledged."""
        group = self._group()
        return not (group["lag"] or group["pending"])

    def fetch(self, timeout: float) -> None:
        """Receive a message as another worker would, or raise TimeoutError."""
        time.sleep(timeout)
        if not self.client.xautoclaim(self.name, "orders-credit", "other", 500)[1]:
            raise TimeoutError

    def take(self) -> list[Letter]:
        """Drain the dead letters, and return their headers and bodies."""
        letters = self.client.xrange(self._dead)
        self.client.delete(self._dead)
        bodies = [fields.pop(b"__data__", b"") for _, fields in letters]
        headers = [
            {name.decode(errors="replace"): value.decode(errors="replace") for name, value in fields.items()}
            for _, fields in letters
        ]
        return list(zip(headers, bodies, strict=True))

    def dead(self) -> list[str]:
        """Drain the dead letters, and return their message ids."""
        return [str(headers.get("message_id")) for headers, _ in self.take()]

    def _group(self) -> dict[str, Any]:
        (group,) = self.client.xinfo_groups(self.name)
        return dict(group)


@contextmanager
def place(timeout: float = 0) -> Iterator[Stream]:
    """Create a temporary stream. The redelivery timeout is a setting of the worker."""
    with closing(redis.Redis.from_url(URL)) as client:
        try:
            made = Stream(client)
        except redis.ConnectionError as error:
            missing(f"no Redis at {URL}: {error!r}; INBOXGEN_TEST_REDIS_URL may name another")
        try:
            yield made
        finally:
            client.delete(made.name, f"{made.name}:orders-credit:dead")
