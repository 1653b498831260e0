"""Create and inspect temporary RabbitMQ queues."""

import json
import os
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from typing import Any
from uuid import uuid4

import pika
from pika.exceptions import ChannelClosedByBroker

URL = os.environ.get("INBOXGEN_TEST_RABBITMQ_URL", "amqp://guest:guest@127.0.0.1:5672/%2F")
WAITS = (1, 5, 30, 300)


class Queue:
    """A temporary queue, with its retry and dead-letter queues."""

    url = URL

    def __init__(self, connection: Any, name: str) -> None:
        self.name, self.connection = name, connection
        self._channel = connection.channel()

    def send(self, content: object, message_id: str | None = "", **properties: Any) -> None:
        """Send a message. The id defaults to the one in the content, and None omits it."""
        if message_id == "":
            assert isinstance(content, dict)
            message_id = content["id"]
        body = content if isinstance(content, bytes) else json.dumps(content).encode()
        metadata = pika.BasicProperties(message_id=message_id, delivery_mode=2, **properties)
        self._channel.basic_publish("", self.name, body, metadata)

    def count(self, end: str = "") -> int:
        """Count the ready messages, if the queue exists."""
        with suppress(ChannelClosedByBroker), closing(self.connection.channel()) as channel:
            return int(channel.queue_declare(f"{self.name}{end}", passive=True).method.message_count)
        return 0

    def take(self, end: str = ".dead") -> list[tuple[Any, bytes]]:
        """Drain the queue, and return each message's properties and body."""
        taken = []
        while (found := self._channel.basic_get(f"{self.name}{end}", auto_ack=True))[0]:
            taken.append((found[1], found[2]))
        return taken

    def dead(self) -> list[str]:
        """Drain the dead letters, and return their message ids."""
        return [str(properties.message_id) for properties, _ in self.take()]

    def is_empty(self) -> bool:
        """Return whether no message is waiting for delivery or retry."""
        return not any(map(self.count, ("", *(f".wait-{seconds}s" for seconds in WAITS))))

    def delete(self) -> None:
        for end in ("", ".dead", *(f".wait-{seconds}s" for seconds in WAITS)):
            with closing(self.connection.channel()) as channel:
                channel.queue_delete(f"{self.name}{end}")


@contextmanager
def queue(url: str = URL, **arguments: object) -> Iterator[Queue]:
    """Create a queue, by default a quorum queue. Raise AMQPError if RabbitMQ is unavailable."""
    with closing(pika.Connection(pika.URLParameters(url))) as connection:
        made = Queue(connection, f"inboxgen-test-{uuid4().hex[:12]}")
        made.url = url
        with closing(connection.channel()) as channel:
            channel.queue_declare(made.name, durable=True, arguments={"x-queue-type": "quorum"} | arguments)
        try:
            yield made
        finally:
            made.delete()
