"""Builds a message as each client library returns it, and converts it with a generated package.

Each `receive` takes the message's own id, which goes where the transport reads it, and the sender's other headers.
Webhooks are not here, because their headers depend on the HTTP server: see `tests/runtime/webhooks/` and the contract.
"""

import asyncio
import json
from abc import ABC, abstractmethod

import pytest

from tests.brokers.transport.nats import header_block
from tests.runtime.decoding.support import Package
from tests.support.stand_ins.aws_lambda import event_of

SOURCE = "payments"


class Client(ABC):
    """A client of a broker, in a package whose spec has these other top-level keys. None removes a key."""

    kind: str
    name: str
    library: str
    api = "sync"
    id_column = "message_id"
    needs_table = False

    def __init__(self, *, changes=(), **spec):
        pytest.importorskip(self.library)
        default = {
            "inbox": "orders",
            "dialects": ["sqlite"],
            "api": self.api,
            "key": {self.id_column: "string(100)"},
            "consumers": ["credit"],
            "broker": {"kind": self.kind, "client": self.name},
            "dead_letters": {"max_failures": 3} if self.needs_table else None,
        }
        spec = {name: value for name, value in (default | spec).items() if value is not None}
        self.package = Package(json.dumps(spec), changes=changes)

    @abstractmethod
    def receive(self, message_id, headers, body=b"{}"):
        """Return the delivery of a new message."""

    @property
    def settings(self):
        return self.package.transport.SETTINGS

    def module(self, name):
        return self.package.core(f"brokers.{name}")

    def key_of(self, delivery):
        return self.package.decoding.key_of(delivery)

    def id_of(self, delivery):
        return getattr(self.key_of(delivery), self.id_column)


class Kafka(Client):
    kind, name, library = "kafka", "confluent-kafka", "confluent_kafka"

    def receive(self, message_id, headers, body=b"{}", key=None, offset=7):
        from confluent_kafka import Message

        pairs = [
            (name, _bytes(value)) for name, value in (*headers.items(), ("message_id", message_id)) if value is not None
        ]
        record = Message(topic=SOURCE, partition=0, offset=offset, key=key, value=body, headers=pairs)
        return self.module("kafka.records").delivery_of(record, 0, self.settings)


class Nats(Client):
    kind, name, library, api = "nats", "nats-py", "nats", "async"

    def receive(self, message_id, headers, body=b"{}"):
        return self.read(self.stored(7, {"Nats-Msg-Id": message_id, **headers}, body))

    def stored(self, position, headers, body=b"{}"):
        """Return the message at a position of the stream."""
        from nats.aio.msg import Msg

        parsed = self.module("nats.headers").RawHeaders.parse(header_block(headers.items()))
        reply = f"$JS.ACK.{SOURCE}.orders-credit.1.{position}.1.{1_700_000_000 + position}000000000.0"
        return Msg(None, SOURCE, reply, body, parsed)

    def read(self, message):
        return self.module("nats.messages").read_message(message, self.settings)

    def dead_letter_headers(self, message):
        return self.module("nats.messages").copy_headers(message, {"x-inbox-reason": "failed"}, self.settings)


class Redis(Client):
    """The id is a field of the entry, and the headers are in a FastStream producer's envelope."""

    kind, name, library, api = "redis", "faststream", "faststream.redis", "async"

    def receive(self, message_id, headers, body=b"{}"):
        return self.read(self.stored(7, {"message_id": message_id}, self.envelope(headers, body)))

    def envelope(self, headers, body):
        from faststream.redis import BinaryMessageFormatV1

        return asyncio.run(BinaryMessageFormatV1.encode(message=body, reply_to="", headers=headers, correlation_id="c"))

    def stored(self, position, fields, body=b"{}"):
        """Return the entry at a position of the stream."""
        items = [_bytes(item) for field in {"__data__": body, **fields}.items() for item in field]
        return self.module("redis.entries").Entry(b"%d-0" % position, items)

    def read(self, entry):
        return self._converter().read(entry, 0, 1)

    def dead_letter_headers(self, entry):
        items = self._converter().dead_letter_fields(entry, "failed")
        return {name.decode(): value for name, value in zip(items[::2], items[1::2], strict=True)}

    def _converter(self):
        return self.module("redis.entries").Converter(SOURCE, "orders-credit", self.settings)


class RedisJson(Redis):
    """The envelope of FastStream before 0.6, whose headers can be integers."""

    def envelope(self, headers, body):
        return json.dumps({"data": body.decode(), "headers": headers})


class RabbitMQ(Client):
    kind = "rabbitmq"

    def receive(self, message_id, headers, body=b"{}", **properties):
        return self.read(self.content(body, headers=headers, message_id=message_id, **properties))

    @abstractmethod
    def content(self, body, **properties):
        """Encode and decode a message's properties with the client library."""

    def read(self, content):
        incoming = self.module("rabbitmq.amqp").Incoming(content, 1, "", SOURCE, False)
        return self._converter().read(incoming, is_counted=True).delivery

    def retried(self, message_id, headers):
        """Return the delivery of the copy that the worker publishes for a retry."""
        copy = self.copy_of(self.content(b"{}", headers=headers, message_id=message_id))
        return self.read(self.content(copy.body, headers=copy.headers, **copy.properties))

    def copy_of(self, content):
        """Return what the worker publishes for a retry or a dead letter."""
        return self._converter().copy_of(content, {"x-inbox-reason": "failed"})

    def _converter(self):
        return self.module(f"rabbitmq.flavor_{self.api}").Converter(SOURCE, self.settings)


class Pika(RabbitMQ):
    name = library = "pika"

    def content(self, body, **properties):
        from pika import BasicProperties

        received = BasicProperties()
        received.decode(b"".join(BasicProperties(**properties).encode()))
        return self.module("rabbitmq.pika_client")._content(received, body)


class AioPika(RabbitMQ):
    name, library, api = "faststream", "aio_pika", "async"

    def content(self, body, **properties):
        from pamqp.commands import Basic
        from pamqp.header import ContentHeader

        received = ContentHeader()
        received.unmarshal(ContentHeader(0, len(body), Basic.Properties(**properties)).marshal())
        return self.module("rabbitmq.pamqp_internals").content_of(body, received.properties)


class ServiceBus(Client):
    kind, name, library = "azure-service-bus", "azure-servicebus", "azure.servicebus"

    def receive(self, message_id, headers, body=b"{}", **properties):
        from azure.servicebus import ServiceBusReceivedMessage
        from azure.servicebus._pyamqp import message as amqp
        from azure.servicebus._pyamqp._decode import decode_payload
        from azure.servicebus._pyamqp._encode import encode_payload

        properties = amqp.Properties(message_id=message_id, **properties)
        sent = amqp.Message(properties=properties, application_properties=headers, data=[body])
        decoded = decode_payload(memoryview(bytes(encode_payload(bytearray(), sent))))
        message = ServiceBusReceivedMessage(decoded, receiver=None)
        return self.module("service_bus.messages").read_delivery(message, SOURCE, 0, self.settings)


class Sqs(Client):
    """boto3 and aioboto3 return the same dictionaries."""

    kind, name, library = "sqs", "boto3", "boto3"
    id_column = "event_id"

    def receive(self, message_id, headers, body=b"{}"):
        attributes = {name: _attribute(value) for name, value in {self.id_column: message_id, **headers}.items()}
        return self.read(
            {
                "MessageId": "given-by-sqs",
                "ReceiptHandle": "receipt",
                "Body": body.decode(),
                "Attributes": {"ApproximateReceiveCount": "1", "SentTimestamp": "1700000000000"},
                "MessageAttributes": attributes,
            }
        )

    def read(self, fields):
        return self.module("sqs.deliveries").read_delivery(fields, SOURCE)


class Lambda(Sqs):
    name = "lambda"
    needs_table = True

    def read(self, fields):
        (delivery,) = self.module("aws_lambda.events").read_event(event_of([fields], SOURCE))
        return delivery


class Celery(Client):
    kind = name = library = "celery"
    needs_table = True

    def receive(self, message_id, headers, body=b"{}"):
        from celery.app.task import Context

        request = Context(id=message_id, headers=headers, delivery_info={"routing_key": SOURCE})
        return self.module("celery.tasks").read_request(request, json.loads(body))


class Dramatiq(Client):
    kind = name = library = "dramatiq"
    needs_table = True

    def receive(self, message_id, headers, body=b"{}"):
        from dramatiq import Message

        message = Message.decode(Message(SOURCE, "orders.credit", (), json.loads(body), headers, message_id).encode())
        return self.module("dramatiq.messages").read_message(message, message.kwargs, False)


def _bytes(value):
    return value if isinstance(value, bytes) else str(value).encode()


def _attribute(value):
    return {"DataType": "Number" if isinstance(value, int) else "String", "StringValue": str(value)}
