"""Options of the spec reach the brokers' conversions and checks. No server is involved."""

import json
import logging
from datetime import UTC, datetime
from importlib import import_module
from types import SimpleNamespace

import pytest

from inboxgen.runtime.brokers.queue_limits import Limits, check_limits
from inboxgen.runtime.brokers.sqs.settings import SqsSettings
from inboxgen.runtime.deliveries.settings import DeliverySettings
from tests.support.generated import generated

STRUCTURED = "application/cloudevents+json"
EVENT = json.dumps({"specversion": "1.0", "source": "/shop", "id": "7", "type": "paid", "data": {}}).encode()


class Wired:
    """A generated package, with the settings that its transport.py builds."""

    def __init__(self, kind, client, key="string(50)"):
        spec = {
            "inbox": "orders",
            "dialects": ["sqlite"],
            "api": "async",
            **({"producer": key} if key == "cloudevents" else {"key": {"event_id": key}}),
            "consumers": ["credit"],
            "broker": {"kind": kind, "client": client},
        }
        self._name = generated(json.dumps(spec)).__name__
        self.settings = self.module("transport").SETTINGS
        self.key_of = self.module("decoding").key_of

    def module(self, path):
        return import_module(f"{self._name}.{path}")


def rabbitmq_delivery(package):
    amqp = package.module("_core.brokers.rabbitmq.amqp")
    converter = package.module("_core.brokers.rabbitmq.flavor_async").Converter("credit", package.settings)
    incoming = amqp.Incoming(amqp.Content(EVENT, {}, {"content_type": STRUCTURED}), 1, "", "credit", False)
    return converter.read(incoming, is_counted=True).delivery


def nats_delivery(package):
    sequence = SimpleNamespace(stream=1)
    metadata = SimpleNamespace(stream="orders", sequence=sequence, timestamp=datetime.now(UTC), num_delivered=1)
    message = SimpleNamespace(data=EVENT, subject="orders", headers={"Content-Type": STRUCTURED}, metadata=metadata)
    return package.module("_core.brokers.nats.messages").read_message(message, package.settings)


def redis_delivery(package):
    entries = package.module("_core.brokers.redis.entries")
    data = json.dumps({"data": EVENT.decode(), "headers": {"content-type": STRUCTURED}}).encode()
    converter = entries.Converter("orders", "credit", package.settings)
    return converter.read(entries.Entry(b"1-0", [b"__data__", data]), 0, 1)


def service_bus_delivery(package, properties=None):
    unset = ("message_id", "correlation_id", "subject", "session_id", "reply_to", "enqueued_time_utc", "body_type")
    message = SimpleNamespace(
        **dict.fromkeys(unset),
        body=EVENT,
        content_type=STRUCTURED,
        application_properties=properties,
        sequence_number=1,
        delivery_count=0,
    )
    return package.module("_core.brokers.service_bus.messages").read_delivery(message, "orders", 0, package.settings)


@pytest.mark.parametrize(
    ("kind", "client", "library", "delivery_of"),
    [
        ("rabbitmq", "faststream", "aio_pika", rabbitmq_delivery),
        ("nats", "nats-py", "nats", nats_delivery),
        ("redis", "faststream", "faststream.redis", redis_delivery),
        ("azure-service-bus", "azure-servicebus", "azure.servicebus", service_bus_delivery),
    ],
)
def test_content_type_is_passed_on_for_cloudevents(kind, client, library, delivery_of):
    pytest.importorskip(library)
    package = Wired(kind, client, "cloudevents")
    delivery = delivery_of(package)
    assert delivery.headers["content_type"] == STRUCTURED
    key = package.key_of(delivery)
    assert (key.source, key.event_id) == ("/shop", "7")
    assert "content_type" not in delivery_of(Wired(kind, client)).headers


def test_binary_key_on_service_bus_is_not_decoded():
    pytest.importorskip("azure.servicebus")
    package = Wired("azure-service-bus", "azure-servicebus", "bytes(4)")
    delivery = service_bus_delivery(package, {b"event_id": b"beef", b"note": b"beef"})
    assert (delivery.headers["event_id"], delivery.headers["note"]) == (b"beef", "beef")


def test_each_inbox_warns_once_of_a_low_delivery_limit(caplog):
    for has_table in (False, True):
        deliveries = DeliverySettings(consumers=("credit",), max_failures=5, has_table=has_table)
        settings = SqsSettings(log=logging.getLogger("orders_inbox"), deliveries=deliveries, visibility_seconds=30)
        for _ in range(2):
            check_limits("credit", Limits(max_deliveries=5, time_to_live_seconds=60), settings)
    assert [text.partition("dead-letter queue")[2] for text in caplog.messages] == [
        " early, and without the reason. Raise it to 9.",
        ", where `dead-letters` does not see it. Raise it to 9.",
    ]
