"""The records of a recreated Kafka topic are neither skipped nor mistaken for duplicates."""

import json
import re
import time
from importlib import import_module

import pytest
from sqlalchemy.orm import sessionmaker

from tests.brokers.contract.adapter import Message
from tests.brokers.contract.kafka_offsets import an_hour_ago, next_epoch, reset_as_advised
from tests.brokers.contract.service import message
from tests.brokers.transport.servers import server_url

pytestmark = pytest.mark.adapters("kafka")
KEYS = {"key": {"key": "kafka"}, "fallback": {"key": {"message_id": "string(300)"}, "fallback": "kafka"}}


@pytest.fixture(params=KEYS)
def keyed_service(request, deploy):
    return deploy(overrides=json.dumps(KEYS[request.param]))


def without_id(name, headers=()):
    return message(name, headers=headers)._replace(id=None)


def consume_and_stop(service, names):
    service.publish(*map(without_id, names))
    worker = service.start()
    service.assert_outcome(names)
    worker.stop()


def test_recreated_topic_is_rejected_at_startup(keyed_service, source):
    service = keyed_service
    consume_and_stop(service, ["old"] * 11)
    source.recreate()
    service.wait_until(lambda: source.committed()[0].offset < 0, "Kafka to delete the offsets")
    for expected in ("is 10, but a marker has offset 10", "has no offset"):
        for _ in range(10):
            source.publish(without_id("new"), timestamp=an_hour_ago())
        worker = service.start()
        assert worker.wait() == 3
        assert expected in worker.log()
        assert "Change `epoch`" in worker.log()
    service.start(variant=next_epoch(service))
    service.assert_outcome(["old"] * 11 + ["new"] * 20)

    outdated = service.start()
    assert outdated.wait() == 3
    assert "has moved on to epoch '2'" in outdated.log()


def test_check_offsets_detects_a_recreated_topic_without_a_worker(keyed_service, source):
    offsets = import_module(f"{keyed_service.package}.operations.offsets")
    arguments = (sessionmaker(keyed_service.engine), server_url("kafka"), [source.name])
    consume_and_stop(keyed_service, ["old"] * 2)
    offsets.check_offsets(*arguments)
    source.recreate()
    keyed_service.publish(without_id("new"))
    with pytest.raises(offsets.Unusable, match="is 1, but a marker has offset 1"):
        offsets.check_offsets(*arguments)


@pytest.mark.adapters("kafka*")
def test_running_worker_takes_no_record_of_a_recreated_topic(deploy, source):
    service = deploy(overrides=json.dumps(KEYS["key"]))
    service.publish(without_id("old"), message("in-flight", "block"))
    worker = service.start()
    service.wait_for_call("in-flight")
    source.recreate()
    service.publish(*[without_id("new")] * 5)
    service.controls.release("in-flight")
    service.wait_until(lambda: "Change `epoch`" in worker.log(), "the error")
    service.wait_until_unhealthy(worker)
    assert service.effects() == ["old", "in-flight"]
    service.start(variant=next_epoch(service))
    service.assert_outcome(["old", "in-flight"] + ["new"] * 5)


def test_running_worker_reads_a_recreated_topic_if_records_have_ids(service, source):
    service.publish(message("old"), message("in-flight", "block"))
    service.start()
    service.wait_for_call("in-flight")
    source.recreate()
    service.publish(*map(message, "abcde"))
    service.controls.release("in-flight")
    service.assert_outcome(["old", "in-flight", *"abcde"])


def test_the_printed_reset_skips_the_processed_records(deploy, source):
    service = deploy(overrides=json.dumps(KEYS["key"]))
    consume_and_stop(service, ["first", "second"])
    service.wait_until(lambda: source.is_balanced(0), "an empty group")
    source.commit(0)
    service.publish(without_id("third"))
    rejected = service.start()
    assert rejected.wait() == 3
    reset_as_advised(source, rejected.log(), "--to-offset")
    service.start()
    service.assert_outcome(["first", "second", "third"])


@pytest.mark.parametrize(("key", "uses_flag"), [("key", True), ("fallback", False)])
def test_rereading_needs_a_confirmation_for_this_topic(deploy, source, key, uses_flag):
    service = deploy(overrides=json.dumps(KEYS[key]))
    consume_and_stop(service, ["first", "second"])
    service.wait_until(lambda: source.is_balanced(0), "an empty group")
    source.commit(0)
    service.publish(without_id("third"))
    unconfirmed = service.start()
    assert unconfirmed.wait() == 3
    topic_id = re.search(r"--unchanged-topic-ids=(\S+)", unconfirmed.log())[1]
    options = [f"--unchanged-topic-ids=other,{topic_id}"] if uses_flag else []
    service.environment["KAFKA_UNCHANGED_TOPIC_IDS"] = "overridden" if uses_flag else f"other,{topic_id}"
    worker = service.start(*options)
    service.assert_outcome(["first", "second", "third"])
    worker.stop()

    source.recreate()
    service.wait_until(lambda: source.committed()[0].offset < 0, "Kafka to delete the offsets")
    for _ in range(4):
        source.publish(without_id("backdated"), timestamp=an_hour_ago())
    source.commit(0)
    worker = service.start(*options)
    assert worker.wait() == 3
    assert "the group was reset" in worker.log()


def test_offset_reset_does_not_hide_a_recreated_topic(keyed_service, source):
    service = keyed_service
    consume_and_stop(service, ["old"] * 2)
    source.recreate()
    service.wait_until(lambda: source.committed()[0].offset < 0, "Kafka to delete the offsets")
    service.publish(*[without_id("new")] * 3)
    source.commit(0)
    worker = service.start()
    assert worker.wait() == 3
    assert "records newer than their markers" in worker.log()


def test_printed_offset_overrides_misleading_timestamps(deploy, source):
    service = deploy(overrides=json.dumps(KEYS["key"]))
    source.publish(without_id("first"), timestamp=an_hour_ago())
    source.publish(without_id("future"), timestamp=int(1000 * (time.time() + 1800)))
    worker = service.start()
    service.assert_outcome(["first", "future"])
    worker.stop()
    service.wait_until(lambda: source.is_balanced(0), "an empty group")
    source.commit(0)
    worker = service.start()
    assert worker.wait() == 3
    assert f"--topic {source.name}:0 --to-offset 2" in worker.log()
    source.commit(2)
    service.publish(without_id("third"))
    service.start()
    service.assert_outcome(["first", "future", "third"])


@pytest.mark.parametrize(("offset", "metadata"), [(1, ""), (0, "1")], ids=["later-record", "first-record"])
def test_offsets_that_a_crashed_worker_of_0_2_left_are_resumed_once_confirmed(deploy, source, offset, metadata):
    """That release commits no topic id. It counts the first record that it takes in the metadata."""
    service = deploy(overrides=json.dumps(KEYS["key"]), legacy=("broker_checks",))
    consume_and_stop(service, ["first", "second"])
    service.wait_until(lambda: source.is_balanced(0), "an empty group")
    source.commit(offset, metadata)
    service.publish(without_id("third"))
    unconfirmed = service.start()
    assert unconfirmed.wait() == 3
    service.start(re.search(r"--unchanged-topic-ids=\S+", unconfirmed.log())[0])
    service.assert_outcome(["first", "second", "third"])


def test_a_recreated_topic_with_backdated_records_is_rejected(deploy, source):
    service = deploy(overrides=json.dumps(KEYS["key"]))
    consume_and_stop(service, ["old"] * 2)
    source.recreate()
    service.wait_until(lambda: source.committed()[0].offset < 0, "Kafka to delete the offsets")
    for _ in range(3):
        source.publish(without_id("backdated"), timestamp=an_hour_ago())
    for expected in ("has no offset", "was reset"):
        worker = service.start()
        assert worker.wait() == 3
        assert expected in worker.log()
        source.commit(0)


def test_replayed_dead_letter_keeps_its_epoch_and_position(keyed_service, source):
    service = keyed_service
    service.publish(Message(None, b"{"))
    worker = service.start()
    service.assert_outcome([], dead=[None])
    worker.stop()
    source.recreate()
    replayed = without_id("replayed", service.dead_letters()[0].headers)
    service.publish(without_id("same-offset"), replayed, replayed)
    service.start(variant=next_epoch(service))
    service.assert_outcome(["same-offset", "replayed"], dead=[None])
