"""A producer that passes on the headers it received also passes on another inbox's counters. They must not count.

Celery, Dramatiq and webhooks count failures only in the table. The contract's round trip sends them such headers.
"""

import pytest

from tests.brokers.conversions.clients import (
    SOURCE,
    AioPika,
    Kafka,
    Lambda,
    Nats,
    Pika,
    Redis,
    RedisJson,
    ServiceBus,
    Sqs,
)

COUNTERS = ("x-inbox-attempts", "x-inbox-failures", "x-inbox-first-failure")


def counts(client, headers):
    delivery = client.receive("m", headers)
    return [client.package.core("deliveries.counters").read_counter(delivery, name) for name in COUNTERS]


def after_delay_in(queue):
    """Return the header that RabbitMQ adds to a retry."""
    return {"x-death": [{"queue": f"{queue}.wait-1s", "reason": "expired", "count": 1}]}


@pytest.mark.parametrize("client_class", [Pika, AioPika, RedisJson, ServiceBus, Sqs, Lambda])
def test_forwarded_integers_are_not_trusted(client_class):
    assert counts(client_class(), dict.fromkeys(COUNTERS, 99)) == [0, 0, 0]


@pytest.mark.parametrize("client_class", [Kafka, Nats, Pika, AioPika, Redis, ServiceBus, Sqs, Lambda])
def test_text_is_not_a_count(client_class):
    for text in ("99", "invalid"):
        assert counts(client_class(), dict.fromkeys(COUNTERS, text)) == [0, 0, 0]


@pytest.mark.parametrize("client_class", [Pika, AioPika])
def test_rabbitmq_trusts_only_the_counters_of_its_own_retries(client_class):
    client, counters = client_class(), dict.fromkeys(COUNTERS, 99)
    assert counts(client, counters | after_delay_in("upstream")) == [0, 0, 0]
    assert counts(client, counters | after_delay_in(SOURCE)) == [99, 99, 99]
