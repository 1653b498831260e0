"""What the Kafka worker does with the spec's values, without a broker."""

import asyncio
import logging
import threading
from importlib import import_module
from types import SimpleNamespace

import pytest

from inboxgen.runtime.brokers.kafka.flavor_async import ClientCalls
from inboxgen.runtime.deliveries.decisions import Unusable
from tests.support.generated import generated

confluent_kafka = pytest.importorskip("confluent_kafka")
checkpoints = import_module("inboxgen.runtime.brokers.kafka.checkpoints")

SPEC = """
inbox: orders
dialects: [postgresql]
consumers: [credit]
key: {{message_id: string(100), hash: bytes(2)}}
retention: 30d
broker: {{kind: kafka, client: confluent-kafka, {settings}}}
"""
LIMITS = "time_to_live: 7d, segment: 1d, dead_letter_replay: 1d, publisher_retry: 1d"
DAY = 86_400_000


def module(name, settings=LIMITS):
    return import_module(f"{generated(SPEC.format(settings=settings)).__name__}.{name}")


def test_checkpoint_format_is_stable():
    """Workers of other releases read it."""
    text = "inboxgen failures=2 in_flight_end=9 topic_id=abc owner=orders.credit%20v1 epoch=second one"
    checkpoint = checkpoints.Checkpoint(7, 2, 9, "abc", "second one", "orders.credit v1")
    assert checkpoint.metadata("abc", "orders.credit v1", "second one") == text
    assert checkpoints.Checkpoint.parse(confluent_kafka.TopicPartition("payments", 0, 7, text)) == checkpoint


@pytest.mark.parametrize(
    ("settings", "config", "problem"),
    [
        (LIMITS, {"retention.ms": 7 * DAY, "segment.ms": DAY}, None),
        (LIMITS, {"retention.ms": 8 * DAY, "segment.ms": DAY}, "exceeds `broker.time_to_live`"),
        (LIMITS, {"retention.ms": 7 * DAY, "segment.ms": 2 * DAY}, "exceeds `broker.segment`"),
        (LIMITS, {"cleanup.policy": "compact"}, "the spec lacks `broker.compacted`"),
        ("", {"retention.ms": 29 * DAY, "segment.ms": DAY}, None),
        ("", {"retention.ms": 30 * DAY, "segment.ms": DAY}, "exceeds the inbox's retention period"),
        ("compacted: true", {"cleanup.policy": "compact"}, None),
    ],
)
def test_topic_is_compared_with_the_spec(caplog, settings, config, problem):
    topic = SimpleNamespace(name="payments", configuration=lambda: {name: str(config[name]) for name in config})
    module("transport", settings).RETENTION.check(topic, logging.getLogger("orders_inbox"))
    assert [problem in message for message in caplog.messages] == ([True] if problem else [])


def delivery_of(headers=(), milliseconds=0):
    record = SimpleNamespace(
        topic=lambda: "payments",
        partition=lambda: 0,
        offset=lambda: 1,
        timestamp=lambda: (0, milliseconds),
        key=lambda: None,
        value=lambda: b"{}",
        headers=lambda: headers,
    )
    return module("_core.brokers.kafka.records").delivery_of(record, 0, module("transport").SETTINGS)


def test_only_the_header_of_a_binary_key_field_stays_binary():
    delivery = delivery_of([("message_id", b"m"), ("hash", b"\xff\x00")])
    assert (delivery.headers["message_id"], delivery.headers["hash"]) == ("m", b"\xff\x00")


def test_timestamp_in_nanoseconds_is_ignored():
    assert delivery_of(milliseconds=1_700_000_000 * 10**9).envelope.origin.timestamp is None


def test_offset_check_reports_an_invalid_client_setting():
    recreation = import_module("inboxgen.runtime.brokers.kafka.recreation")
    settings = recreation.KafkaSettings(log=logging.getLogger("orders_inbox"), deliveries=None)
    with pytest.raises(Unusable, match=r"cannot read topic payments: .*misspelled"):
        recreation.end_offsets("kafka://?misspelled=1", "payments", "orders-credit", settings)


def test_canceled_client_call_does_not_run_later():
    calls = []
    has_started = threading.Event()
    may_return = threading.Event()

    def block():
        has_started.set()
        may_return.wait()

    async def cancel_waiting_call():
        client = ClientCalls()
        running = asyncio.create_task(client.call(block))
        await asyncio.to_thread(has_started.wait)
        earlier_threads = set(threading.enumerate())
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(client.call(calls.append, "commit"), 0.01)
        new_threads = set(threading.enumerate()) - earlier_threads
        may_return.set()
        await running
        for thread in new_threads:
            thread.join(60)

    asyncio.run(cancel_waiting_call())
    assert calls == []
