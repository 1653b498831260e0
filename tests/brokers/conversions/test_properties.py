"""What a broker keeps beside the headers reaches the key and the decoder."""

import json

import pytest

from tests.brokers.conversions.clients import SOURCE, AioPika, Kafka, Nats, Pika, Redis, RedisJson, ServiceBus

STRUCTURED = "application/cloudevents+json"
EVENT = json.dumps({"specversion": "1.0", "source": "/shop", "id": "7", "type": "paid", "data": {}}).encode()


@pytest.mark.parametrize(("client_class", "path"), [(Kafka, "property.topic"), (Redis, "property.stream")])
def test_key_can_include_the_topic_or_stream(client_class, path):
    client = client_class(
        key={"origin": "string(100)", "message_id": "string(100)"},
        producer={"key": {"origin": path, "message_id": "header.message_id"}},
    )
    key = client.key_of(client.receive("m", {}))
    assert (key.origin, key.message_id) == (SOURCE, "m")


@pytest.mark.parametrize(
    ("client_class", "headers", "properties"),
    [
        pytest.param(AioPika, {}, {"content_type": STRUCTURED}, id="AioPika"),
        pytest.param(Nats, {"Content-Type": STRUCTURED}, {}, id="Nats"),
        pytest.param(RedisJson, {"content-type": STRUCTURED}, {}, id="RedisJson"),
        pytest.param(ServiceBus, {}, {"content_type": STRUCTURED}, id="ServiceBus"),
    ],
)
def test_content_type_is_passed_on_for_cloudevents(client_class, headers, properties):
    client = client_class(key=None, producer="cloudevents")
    delivery = client.receive("m", headers, EVENT, **properties)
    assert delivery.headers["content_type"] == STRUCTURED
    key = client.key_of(delivery)
    assert (key.source, key.event_id) == ("/shop", "7")
    assert "content_type" not in client_class().receive("m", headers, EVENT, **properties).headers


def test_decoder_can_distinguish_tombstones():
    client = Kafka()
    deliveries = [client.receive("empty", {}, b"", key=b"a"), client.receive("null", {}, None)]
    seen = [(body, headers["x-inbox-record-key"], headers["x-inbox-tombstone"]) for body, headers, _ in deliveries]
    assert seen == [(b"", "a", False), (b"", None, True)]


@pytest.mark.parametrize("client_class", [Pika, AioPika])
def test_copy_of_an_expiring_message_does_not_expire(client_class):
    """RabbitMQ would delete a dead letter with this property, and end a retry's delay early."""
    client = client_class()
    content = client.content(b"{}", message_id="m", expiration="600000")
    assert content.properties["expiration"] == "600000"
    assert "expiration" not in client.copy_of(content).properties
