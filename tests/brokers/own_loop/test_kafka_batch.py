"""The batch loop of `examples/own_loop`, on a real topic with three partitions."""

import runpy
import sys
from collections import Counter
from contextlib import closing
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from tests.brokers.own_loop.harness import (
    AFTER_THE_FAILURE,
    EXAMPLE,
    FAILS_ONCE,
    KILLED_AFTER_COMMIT,
    KILLED_BEFORE_COMMIT,
    WAIT_SECONDS,
    edited,
    event,
)
from tests.brokers.own_loop.kafka import Topic, client

LOOP = "on_confluent_kafka_batch"
PARTITIONS = range(3)
# The amounts of one batch, by partition. It has copies within a partition, and across partitions.
BATCH = [[1, 2, 1], [3, FAILS_ONCE, 4], [5, 2, 6]]
LATER = [AFTER_THE_FAILURE + partition for partition in PARTITIONS]
# Every amount that `send_a_failing_batch` publishes.
SENT = {KILLED_BEFORE_COMMIT, *BATCH[0], *BATCH[1], *BATCH[2], *LATER}


@pytest.fixture
def topic():
    with closing(Topic(partitions=len(PARTITIONS))) as topic:
        yield topic


def send_a_failing_batch(service, topic):
    """Have one batch fail once, and then send a record whose commit would acknowledge each partition's share."""
    service.start()
    # While the loop is paused, the records gather for its next batch.
    with service.holding(KILLED_BEFORE_COMMIT):
        for partition, amounts in enumerate(BATCH):
            topic.publish_to(partition, *map(event, amounts))
    service.wait(lambda: "injected failure" in service.log(), "the failure")
    for partition, amount in enumerate(LATER):
        topic.publish_to(partition, event(amount))
    service.drain()


def test_every_message_takes_effect_once(topic, own_loop):
    service = own_loop(LOOP, topic)
    send_a_failing_batch(service, topic)
    assert service.payments() == Counter(SENT)

    # A tombstone is acknowledged too, and so are copies from an earlier batch.
    topic.publish_to(0, None)
    topic.publish_to(2, event(1), event(FAILS_ONCE))
    service.expect_once(SENT)
    assert service.log().count("The batch failed") == 1


def test_a_malformed_record_blocks_only_the_rest_of_its_partition(topic, own_loop):
    service = own_loop(LOOP, topic)
    topic.publish_to(0, event(1), b"{", event(2))
    topic.publish_to(1, event(3), event(4))
    topic.publish_to(2, event(5))
    service.start()
    failure = f"Offset 1 of {(topic.settings['SOURCE'], 0)} failed"
    service.wait(lambda: service.log().count(failure) > 1, "the record's second attempt")

    topic.publish_to(2, event(6))
    service.wait(lambda: topic.committed_offsets() == [1, 2, 2], "the other records' offsets")
    assert service.payments() == Counter([1, 3, 4, 5, 6])


@pytest.mark.parametrize("amount", [KILLED_BEFORE_COMMIT, KILLED_AFTER_COMMIT])
def test_a_killed_instances_batch_takes_effect_once(topic, own_loop, amount):
    service = own_loop(LOOP, topic)
    # `holding` takes this lock too, but only after the loop has started on the backlog.
    service.database.execute("SELECT pg_advisory_lock(%s)", [amount])
    for partition in PARTITIONS:
        topic.publish_to(partition, event(amount), event(partition))
    service.start()
    with service.holding(amount) as instance:
        service.kill(instance)
    service.database.execute("SELECT pg_advisory_unlock(%s)", [amount])
    assert topic.committed_offsets() == [0, 0, 0]

    service.start()
    service.expect_once([amount, *PARTITIONS])


def test_seeking_only_to_the_failed_record_loses_the_rest_of_its_batch(topic, own_loop):
    failed_record = f"[record for record in records if record.value() == {event(FAILS_ONCE)!r}]"
    script = edited(f"{LOOP}.py", "return process_each(records)", f"return [], {failed_record}")
    service = own_loop(LOOP, topic, files={f"{LOOP}.py": script})

    send_a_failing_batch(service, topic)

    assert SENT - set(service.payments()) == {1, 2, 3, 5, 6}


@pytest.fixture
def loop(monkeypatch):
    """Provide the loop's functions, without its settings and business code."""
    for name in ("settings", "payments_batch"):
        monkeypatch.setitem(sys.modules, name, Mock())
    return SimpleNamespace(**runpy.run_path(str(EXAMPLE / f"{LOOP}.py")))


def test_a_partition_that_was_taken_away_does_not_keep_the_others_from_seeking(topic, loop):
    name = topic.settings["SOURCE"]
    settings = {"bootstrap.servers": topic.settings["BROKER_URL"], "group.id": name, "enable.auto.commit": False}
    for partition in PARTITIONS:
        topic.publish_to(partition, event(partition))
    with closing(client.Consumer(settings)) as consumer:
        consumer.incremental_assign([client.TopicPartition(name, partition, 0) for partition in PARTITIONS])
        records = consumer.consume(3, WAIT_SECONDS)
        consumer.incremental_unassign([client.TopicPartition(name, 0)])

        loop.seek_back(consumer, records)

        assert {record.value() for record in consumer.consume(2, WAIT_SECONDS)} == {event(1), event(2)}


def test_an_error_among_the_records_is_left_out_and_a_fatal_one_ends_the_loop(loop):
    def delivery(error):
        return SimpleNamespace(error=lambda: error)

    def read(*deliveries):
        return loop.read_batch(SimpleNamespace(consume=lambda *_, **__: deliveries))

    first, last = delivery(None), delivery(None)
    assert read(first, delivery(client.KafkaError(client.KafkaError._MAX_POLL_EXCEEDED)), last) == [first, last]
    with pytest.raises(SystemExit):
        read(first, delivery(client.KafkaError(client.KafkaError._FATAL, fatal=True)), last)
