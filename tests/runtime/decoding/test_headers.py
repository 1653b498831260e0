"""A `header.` path reads what the producer sent, whatever the transport adds to a delivery's headers."""

from datetime import UTC, datetime
from importlib import import_module
from types import SimpleNamespace
from uuid import UUID

import pytest

from tests.runtime.decoding.support import Package

SPEC = """
inbox: orders
dialects: [sqlite]
key: {event_id: string(50)}
consumers: [credit]
"""
ID = UUID("3f2b8c1e-5d4a-4b6f-9e7d-0a1b2c3d4e5f")


def rabbitmq_converter(package, io):
    """Return the package's AMQP types, and the converter that its receiver uses."""
    flavor = import_module(f"{package.name}._core.brokers.rabbitmq.flavor_{io}")
    settings = import_module(f"{package.name}.transport").SETTINGS
    return import_module(f"{package.name}._core.brokers.rabbitmq.amqp"), flavor.Converter("credit", settings)


def test_property_does_not_stand_in_for_the_header_of_the_same_name():
    package = Package(SPEC + "broker: {kind: rabbitmq, client: pika}\nproducer: {key: {event_id: header.message_id}}")
    amqp, converter = rabbitmq_converter(package, "sync")

    def key_of(headers):
        content = amqp.Content(b"{}", headers, {"message_id": "chosen by the client"})
        message = converter.read(amqp.Incoming(content, 1, "", "credit", False), is_counted=True)
        return package.decoding.key_of(message.delivery)

    assert key_of({"message_id": "order-1"}).event_id == "order-1"
    with pytest.raises(package.decoding.Undecodable, match=r"header\.message_id is missing"):
        key_of({})


def rabbitmq_key(kind, in_property, in_header):
    """Return the default key of a message that has the property `message_id` and that header."""
    key = f"key: {{message_id: {kind}}}"
    package = Package(SPEC.replace("key: {event_id: string(50)}", key) + "broker: {kind: rabbitmq, client: pika}")
    amqp, converter = rabbitmq_converter(package, "sync")
    content = amqp.Content(b"{}", {"message_id": in_header}, {"message_id": in_property} if in_property else {})
    message = converter.read(amqp.Incoming(content, 1, "", "credit", False), is_counted=True)
    try:
        return package.decoding.key_of(message.delivery).message_id
    except package.decoding.Undecodable as error:
        return str(error)


@pytest.mark.parametrize(
    ("kind", "in_property", "in_header", "expected"),
    [
        ("uuid", ID.hex, str(ID).upper(), ID),
        ("uuid", str(ID), ID.hex.encode(), ID),
        ("uuid", str(ID), None, ID),
        ("uuid", str(ID), "", ID),
        ("uuid", None, str(ID), ID),
        ("uuid", "x-inbox-copy-1", str(ID), ID),  # the placeholder in an async worker's copy
        ("bigint", "7", 7, 7),
        ("string(50)", "7", 7, "7"),
    ],
)
def test_rabbitmq_property_and_header_can_give_one_key(kind, in_property, in_header, expected):
    assert rabbitmq_key(kind, in_property, in_header) == expected


@pytest.mark.parametrize(
    ("kind", "in_property", "in_header"),
    [
        ("uuid", ID.hex, str(UUID(int=1))),
        ("uuid", ID.hex, "order-1"),
        ("bigint", ID.hex, 7),
        ("bigint", "7", 0),
        ("string(50)", ID.hex, str(ID)),
    ],
)
def test_rabbitmq_message_with_two_keys_is_undecodable(kind, in_property, in_header):
    error = rabbitmq_key(kind, in_property, in_header)
    assert str(error).startswith("the property message_id and the header message_id differ")


@pytest.mark.tier("slow")
def test_rabbitmq_dead_letter_without_an_id_gets_none_when_it_is_sent_back():
    pytest.importorskip("aio_pika")
    broker = "api: async\nbroker: {kind: rabbitmq, client: faststream}\n"
    package = Package(SPEC + broker + "producer: {key: {event_id: property.message_id}}")
    amqp, converter = rabbitmq_converter(package, "async")

    def key_of_copy(properties):
        copy = converter.copy_of(amqp.Content(b"{}", {}, properties), {"x-inbox-reason": "Undecodable"})
        message = converter.read(amqp.Incoming(copy, 1, "", "credit", False), is_counted=True)
        return package.decoding.key_of(message.delivery)

    assert key_of_copy({"message_id": "order-1"}).event_id == "order-1"
    with pytest.raises(package.decoding.Undecodable, match=r"property\.message_id is missing"):
        key_of_copy({})


@pytest.mark.tier("slow")
def test_nats_dead_letter_that_is_sent_back_keeps_its_key():
    pytest.importorskip("nats")
    broker = "api: async\nbroker: {kind: nats, client: nats-py}\n"
    package = Package(SPEC + broker + "producer: {key: {event_id: header.Nats-Msg-Id}}")
    messages = import_module(f"{package.name}._core.brokers.nats.messages")
    settings = import_module(f"{package.name}.transport").SETTINGS
    sequence = SimpleNamespace(stream=1)
    metadata = SimpleNamespace(stream="orders", sequence=sequence, timestamp=datetime.now(UTC), num_delivered=1)

    def received(headers):
        return SimpleNamespace(data=b"{}", subject="orders", headers=headers, metadata=metadata)

    def key_of(headers):
        return package.decoding.key_of(messages.read_message(received(headers), settings)).event_id

    original = {"Nats-Msg-Id": "order-1"}
    dead_letter = messages.copy_headers(received(original), {}, settings)
    assert [key_of(original), key_of(dead_letter)] == ["order-1", "order-1"]
    assert key_of({**dead_letter, "Nats-Msg-Id": "order-2"}) == "order-2"
