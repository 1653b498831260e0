"""Run moto's SQS server in a subprocess, and create temporary queues on it."""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any
from unittest.mock import patch
from uuid import uuid4

import boto3
from botocore.config import Config

from tests.brokers.transport.workers import wait_until
from tests.support.generated import Change
from tests.support.stand_ins.sqs import ENVIRONMENT

QUICK = (Change("_core/brokers/sqs/client", "LONG_POLL_SECONDS = 5", "LONG_POLL_SECONDS = 1"),)
SPEC = """
inbox: orders
dialects: [postgresql, sqlite]
key: {event_id: string(100)}
names: {event_id: message_id}
consumers: [credit, email]
broker: {kind: sqs, client: boto3}
"""


@contextmanager
def server() -> Iterator[str]:
    """Start an empty SQS server for this process and its children, and yield its URL."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    code = f"import logging, moto.server; logging.disable(); moto.server.main(['-p{port}'])"
    process = subprocess.Popen([sys.executable, "-c", code], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    with patch.dict(os.environ, ENVIRONMENT):
        try:
            wait_until(lambda: _answers(port), "moto's server")
            yield f"http://127.0.0.1:{port}"
        finally:
            process.kill()
            process.wait()


@contextmanager
def place() -> Iterator[Queue]:
    """Create a queue on a private server."""
    with server() as url:
        yield Queue(url)


def _answers(port: int) -> bool:
    with suppress(OSError), socket.create_connection(("127.0.0.1", port), 1):
        return True
    return False


class Queue:
    """A temporary queue with a dead-letter queue."""

    def __init__(self, url: str, end: str = "", deliveries: int = 100) -> None:
        self.url, self.name = url, f"test-{uuid4().hex[:12]}{end}"
        self.sqs: Any = boto3.client("sqs", endpoint_url=url, config=Config(retries={"total_max_attempts": 1}))
        kind = {"FifoQueue": "true"} if end else {}
        self._dead = self._make(f"dead-{self.name}", kind)
        arn = self.sqs.get_queue_attributes(QueueUrl=self._dead, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
        policy = json.dumps({"deadLetterTargetArn": arn, "maxReceiveCount": deliveries})
        self._url = self._make(self.name, kind | {"RedrivePolicy": policy})

    def _make(self, name: str, attributes: dict[str, str]) -> str:
        return str(self.sqs.create_queue(QueueName=name, Attributes=attributes)["QueueUrl"])

    def send(self, content: object, message_id: str | None = "", **attributes: str) -> None:
        """Send a message. The id defaults to the one in the content, and None omits it."""
        if message_id == "":
            assert isinstance(content, dict)
            message_id = content["id"]
        body = content.decode() if isinstance(content, bytes) else json.dumps(content)
        if message_id:
            attributes["event_id"] = message_id
        metadata = {name: {"DataType": "String", "StringValue": value} for name, value in attributes.items()}
        order = {"MessageGroupId": "all", "MessageDeduplicationId": uuid4().hex} if self.name.endswith(".fifo") else {}
        self.sqs.send_message(QueueUrl=self._url, MessageBody=body, MessageAttributes=metadata, **order)

    def count(self, *states: str, dead: bool = False) -> int:
        """Count the messages, by default excluding those that are in flight or delayed."""
        names = [f"ApproximateNumberOfMessages{state}" for state in states or ("",)]
        metadata = self.sqs.get_queue_attributes(QueueUrl=self._dead if dead else self._url, AttributeNames=names)
        return sum(map(int, metadata["Attributes"].values()))

    def is_empty(self) -> bool:
        """Return whether no message is waiting for delivery or retry."""
        # moto briefly counts a returning message in neither state, so check twice.
        return not any(self.count("", "NotVisible", "Delayed") for _ in range(2))

    def take(self) -> list[Any]:
        """Drain the dead-letter queue."""
        taken: list[Any] = []
        every = {"MaxNumberOfMessages": 10, "MessageAttributeNames": ["All"], "MessageSystemAttributeNames": ["All"]}
        while found := self.sqs.receive_message(QueueUrl=self._dead, **every).get("Messages"):
            for message in found:
                self.sqs.delete_message(QueueUrl=self._dead, ReceiptHandle=message["ReceiptHandle"])
            taken += found
        return taken

    def dead(self) -> list[str]:
        """Drain the dead letters, and return their message ids."""
        metadata = [message.get("MessageAttributes", {}) for message in self.take()]
        return [attributes.get("event_id", {}).get("StringValue", "None") for attributes in metadata]
