"""Amazon SQS on a stand-in: a standard queue with boto3, and a FIFO queue, given by its URL, with aioboto3."""

from base64 import b64encode
from contextlib import contextmanager
from typing import ClassVar
from unittest.mock import patch
from uuid import uuid4

import pytest

from tests.brokers.contract.adapter import Adapter, DeadLetter, Feature, Message, Source
from tests.support.generated import Change
from tests.support.stand_ins import sqs
from tests.support.stand_ins.server import serving


def _attributes(message):
    attributes = {}
    for name, value in [*message.headers, ("event_id", message.id)]:
        if isinstance(value, bytes):
            attributes[name] = {"DataType": "Binary", "BinaryValue": b64encode(value).decode()}
        elif value is not None:
            attributes[name] = {"DataType": "String", "StringValue": value}
    return attributes


class Queue(Source):
    def __init__(self, server, suffix):
        name = uuid4().hex + suffix
        self.dead = sqs.Queue(server, f"dead-{name}")
        self.queue = sqs.Queue(server, name, self.dead)
        self.name = self.queue.url if suffix else name
        self.url = f"http://{server.address}"
        self._server = server

    def publish(self, message, **overrides):
        request = {"MessageBody": message.body.decode(), "MessageAttributes": _attributes(message)}
        if self.queue.is_fifo:
            request.update(MessageGroupId=str(message.group), MessageDeduplicationId=uuid4().hex)
        self.queue.send(request | overrides)

    def publish_for_last_delivery(self, messages, earlier):
        """Publish messages at once, as if they had been received before. One more release dead-letters them."""
        self.queue.max_receives = earlier + 1
        self.queue.lock_factor = 100  # a late renewal must not cause a delivery
        with self._server.changed:
            for message in messages:
                self.publish(message)
                self.queue.messages[-1].receives = earlier

    def lock_expiries(self):
        return [stored.visible_at for stored in self.queue.messages]

    def is_settled(self):
        return not self.queue.messages

    def dead_letters(self):
        letters = []
        for stored in list(self.dead.messages):
            headers = {name: sqs.value_of(attribute) for name, attribute in stored.attributes.items()}
            message_id = headers.pop("event_id", None)
            reason = headers.get("x-inbox-reason", "")
            letters.append(DeadLetter(message_id, stored.body.encode(), list(headers.items()), reason))
        return letters

    def publish_largest(self, message_id, prefix):
        body = prefix.ljust(sqs.MAX_SIZE - sqs.size_of("", _attributes(Message(message_id, prefix))))
        self.publish(Message(message_id, body))
        return body

    def publish_as_other_client(self, message):
        """Use all ten attributes, with a custom type, and a group as for a fair queue."""
        numbers = {f"n{index}": {"DataType": "Number.java.lang.Long", "StringValue": "1"} for index in range(9)}
        self.publish(message, MessageGroupId="tenant", MessageAttributes=_attributes(message) | numbers)

    def limit_in_flight(self):
        self.queue.others_in_flight = sqs.QUOTA - 3
        return 3, "only from the first 120000 messages" if self.queue.is_fifo else "quota of messages in flight"

    def rejecting_settlement(self):
        return patch.object(self.queue, "denied", {"DeleteMessage"})

    def rejecting_renewals(self):
        return patch.object(self.queue, "denied", {"ChangeMessageVisibility"})

    def rejecting_dead_letters(self):
        return patch.object(self.dead, "denied", {"SendMessage"})

    def least_privilege_url(self):
        self.queue.allowed = {"GetQueueAttributes", "ReceiveMessage", "DeleteMessage", "ChangeMessageVisibility"}
        if self.name != self.queue.url:
            self.queue.allowed.add("GetQueueUrl")
        self.dead.allowed = {"GetQueueUrl", "SendMessage"}
        return self.url

    def connection_settings(self):
        return self.url.replace("http:", "https:"), {"endpoint_url": self.url}

    @contextmanager
    def proxied(self):
        with super().proxied() as (url, proxy):
            yield f"{url}/", proxy  # the slash selects the short timeout in `changes`


_UNSUPPORTED = {
    Feature.EMPTY_BODY: "a body has at least one character",
    Feature.NULL_BODY: "a body has at least one character",
    Feature.BINARY_BODY: "a body is Unicode text",
    Feature.INTEGER_HEADERS: "a number is sent and received as text",
    Feature.REPEATED_HEADERS: "attribute names are unique",
    Feature.SHARED_STREAM: "a queue delivers each message to one service",
}


class Standard(Adapter):
    name = "sqs"
    suffix = ""
    broker: ClassVar = {"kind": "sqs", "client": "boto3"}
    spec: ClassVar = {"key": {"event_id": "string(128)"}, "names": {"event_id": "message_id"}}
    unsupported: ClassVar = {**_UNSUPPORTED, Feature.ORDERING: "a standard queue has no order"}
    lock_seconds = 2
    constants: ClassVar = {"transport.VISIBILITY_SECONDS": lock_seconds}
    changes = (Change("_core/brokers/sqs/client", "read_timeout=", 'read_timeout=2 if url.endswith("/") else '),)
    environment = sqs.ENVIRONMENT
    preload = ("tests.support.stand_ins.boto3_warm",)

    def server(self):
        pytest.importorskip(self.broker["client"])
        return serving(sqs.Handler, sqs.Sqs())

    @contextmanager
    def source(self, server):
        yield Queue(server, self.suffix)
        server.queues.clear()


class Fifo(Standard):
    name = "sqs-fifo-async"
    suffix = ".fifo"
    api = "async"
    broker: ClassVar = {"kind": "sqs", "client": "aioboto3"}
    unsupported = _UNSUPPORTED


ADAPTERS = [Standard(), Fifo()]
