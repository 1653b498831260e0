"""A producer can pass on the `message_id` header of a message that it received. That id must not become the key."""

import pytest

from tests.brokers.conversions.clients import (
    AioPika,
    Celery,
    Dramatiq,
    Kafka,
    Lambda,
    Nats,
    Pika,
    Redis,
    RedisJson,
    ServiceBus,
    Sqs,
)

FORWARDED = {"message_id": "upstream"}


@pytest.mark.parametrize("client_class", [Kafka, Nats, Redis, RedisJson, ServiceBus, Sqs, Lambda, Celery, Dramatiq])
def test_forwarded_id_does_not_replace_the_message_id(client_class):
    client = client_class()
    assert client.id_of(client.receive("own", FORWARDED)) == "own"


@pytest.mark.parametrize("client_class", [Sqs, Lambda])
def test_forwarded_id_does_not_replace_the_id_that_sqs_gave(client_class):
    assert client_class().receive("own", FORWARDED).envelope.properties["message_id"] == "given-by-sqs"


@pytest.mark.parametrize("client_class", [Pika, AioPika])
def test_two_ids_on_rabbitmq_are_undecodable_unless_they_are_equal(client_class):
    """A client may have invented the property, so neither takes precedence."""
    client = client_class()
    with pytest.raises(client.package.decoding.Undecodable) as raised:
        client.key_of(client.receive("own", FORWARDED))
    assert "`producer: {key: {message_id: property.message_id}}`" in str(raised.value)
    for receive in (client.receive, client.retried):
        assert client.id_of(receive("own", {"message_id": "own"})) == "own"


@pytest.mark.parametrize("client_class", [Pika, AioPika])
def test_forwarded_id_does_not_replace_the_property_that_the_spec_names(client_class):
    client = client_class(producer={"key": {"message_id": "property.message_id"}})
    for receive in (client.receive, client.retried):
        delivery = receive("own", FORWARDED)
        assert (client.id_of(delivery), delivery.headers["message_id"]) == ("own", "own")


def test_binary_key_on_service_bus_is_not_decoded():
    delivery = ServiceBus(key={"event_id": "bytes(4)"}).receive("m", {"event_id": b"beef", "note": b"beef"})
    assert (delivery.headers["event_id"], delivery.headers["note"]) == (b"beef", "beef")
