"""Where a Kafka group starts reading: foreign offsets, offsets out of range, and auto.offset.reset=latest."""

import json
import re
from contextlib import closing

import pytest

from tests.brokers.contract.kafka_offsets import confluent_kafka, kafka, offsets, reset_as_advised
from tests.brokers.contract.service import message
from tests.brokers.transport.servers import kafka_settings

pytestmark = pytest.mark.adapters("kafka")
PROTOCOLS = {"classic": {}, "consumer-protocol": {"group.protocol": "consumer"}}
LATEST = {"auto.offset.reset": "latest", "topic.metadata.refresh.interval.ms": 500}
FOREIGN = "inboxgen failures=0 in_flight_end=0 topic_id=original owner=orders.credit epoch=%s"


@pytest.fixture(params=PROTOCOLS)
def protocol(request):
    return PROTOCOLS[request.param]


def url_with(source, settings):
    return kafka.url_of(source.worker_settings | settings)


@pytest.mark.parametrize("key", ["header", "offset"])
@pytest.mark.parametrize(("option", "expected"), [("--to-current", ["new"]), ("--to-earliest", ["old", "new"])])
def test_foreign_offset_stops_the_worker_until_it_is_reset(deploy, source, key, option, expected):
    service = deploy(overrides=json.dumps({"key": "kafka"} if key == "offset" else {}))
    service.publish(message("old"), message("new"), message("other", group=1))
    source.commit(1, FOREIGN % ("1" if key == "offset" else ""))
    worker = service.start()
    assert worker.wait() == 3
    (line,) = worker.log().splitlines()
    assert "committed for topic id original" in line
    assert ("`epoch`" in line) == (key == "offset")
    assert offsets(source) == [1, confluent_kafka.OFFSET_INVALID]
    reset_as_advised(source, line, option)
    service.start()
    service.assert_outcome([*expected, "other"])


def test_foreign_offset_is_also_noticed_on_assignment(service, source, protocol):
    service.publish(message("old"), message("new"))
    with source.other_member(protocol) as member:
        worker = service.start(broker_url=url_with(source, protocol))
        service.wait_until_healthy(worker)  # it has connected, but the partitions are not revoked without a poll
        held = {entry.partition for entry in member.assignment()}
        assert held == {0, 1}
        late = [confluent_kafka.TopicPartition(source.name, number, 1 - number, FOREIGN % "") for number in held]
        member.commit(offsets=late, asynchronous=False)
    service.wait_until(lambda: worker.log().count("committed for topic id original") > 1, "repeated errors")
    service.wait_until_unhealthy(worker)
    assert (service.effects(), offsets(source)) == ([], [1, 0])


@pytest.mark.parametrize(
    ("settings", "option", "expected"), [({}, "--to-earliest", ["a", "b", "c"]), (LATEST, "--to-latest", [])]
)
def test_offset_beyond_the_end_stays_invalid_when_the_partition_grows(service, source, settings, option, expected):
    url = url_with(source, settings)
    service.publish(message("a"))
    source.commit(2)
    worker = service.start(broker_url=url)
    service.wait_until(lambda: f"was beyond the end of {source.name}/0" in worker.log(), "the error")
    worker.stop()
    service.publish(message("b"), message("c"))
    worker = service.start(broker_url=url)
    assert worker.wait() == 3
    assert service.effects() == []
    reset_as_advised(source, worker.log(), option)
    service.publish(message("d"))
    service.start(broker_url=url)
    service.assert_outcome([*expected, "d"])


@pytest.mark.adapters("kafka*")
def test_latest_skips_only_what_precedes_the_startup(service, source, protocol):
    service.publish(message("history"), message("history"))
    url = url_with(source, LATEST | protocol)
    workers = [service.start(broker_url=url, concurrency=2) for _ in range(2)]
    for worker in workers:
        service.wait_until_healthy(worker)
    assert offsets(source) == [2, 0]
    skipped = re.findall(r"skips offsets (\d+) to (\d+) of (\S+),", "".join(worker.log() for worker in workers))
    assert set(skipped) == {("0", "1", f"{source.name}/0")}
    source.add_partition()
    service.publish(message("added", group=2), message("first"), message("second", group=1))
    service.assert_outcome(["added", "first", "second"])


@pytest.mark.parametrize(
    "settings", [{"auto.offset.reset": " Largest"}, {"topic.auto.offset.reset": "end"}], ids=["largest", "end"]
)
def test_latest_does_not_skip_what_retention_has_left(service, source, settings):
    service.publish(message("deleted"), message("kept"), message("history", group=1))
    source.commit(0)
    kafka.results(source.admin.delete_records([confluent_kafka.TopicPartition(source.name, 0, 1)]))
    worker = service.start(broker_url=url_with(source, settings))
    service.assert_outcome(["kept"])
    assert f"skips offsets 0 to 0 of {source.name}/1" in worker.log()


def test_latest_does_not_apply_to_a_reconnect(service, source):
    service.publish(message("history"))
    worker = service.start(broker_url=url_with(source, LATEST))
    service.wait_until_healthy(worker)
    service.publish(message("in-flight", "block"))
    service.wait_for_call("in-flight")
    source.recreate()
    service.publish(*map(message, "abc"))
    service.controls.release("in-flight")
    service.assert_outcome(["in-flight", *"abc"])
    assert worker.has_reconnected()


def test_latest_applies_although_the_group_has_another_client(service, source, protocol):
    service.publish(message("history"))
    with source.other_member(protocol):
        worker = service.start(broker_url=url_with(source, LATEST | protocol))
        service.wait_until_healthy(worker)
        service.publish(message("after-startup"))
    service.assert_outcome(["after-startup"])
    assert f"skips offsets 0 to 0 of {source.name}/0" in worker.log()


def test_latest_in_a_second_process_leaves_an_added_partition_alone(service, source):
    first = service.start(broker_url=url_with(source, {"auto.offset.reset": "latest"}))
    service.wait_until_healthy(first)
    service.wait_until(lambda: source.is_balanced(1), "the assignment")
    source.add_partition()  # the first worker does not notice it for five minutes
    service.publish(message("added", group=2))
    second = service.start(broker_url=url_with(source, LATEST))
    service.wait_until_healthy(second)
    first.stop()
    service.assert_outcome(["added"])


def test_latest_keeps_a_partition_that_was_added_while_no_worker_ran(service, source):
    url = url_with(source, LATEST)
    service.publish(message("history"))
    first = service.start(broker_url=url)
    service.wait_until_healthy(first)
    first.stop()
    source.add_partition()
    service.publish(message("added", group=2))
    second = service.start(broker_url=url)
    service.wait_until_healthy(second)
    assert "skips offsets" not in second.log()
    service.assert_outcome(["added"])


def test_latest_keeps_a_transaction_that_is_open_at_startup(service, source):
    producer = source.new_producer({"transactional.id": source.name})
    producer.init_transactions(kafka.TIMEOUT_SECONDS)
    service.publish(message("history"))
    producer.begin_transaction()
    source.publish(message("open"), producer)
    service.wait_until_healthy(service.start(broker_url=source.least_privilege_url() + "&auto.offset.reset=latest"))
    producer.commit_transaction(kafka.TIMEOUT_SECONDS)
    service.assert_outcome(["open"])


def test_static_member_commits_nothing_for_the_assignment_of_its_former_topic(service, source):
    url = url_with(source, {"group.instance.id": "pod", "group.id": source.group, "session.timeout.ms": 30_000})
    service.publish(message("former"))
    worker = service.start(broker_url=url)
    service.assert_outcome(["former"])
    worker.stop()
    with closing(kafka.Topic(kafka_settings(), source.worker_settings)) as other:
        other.group = source.group
        other.reconnect()
        service.source = other
        service.publish(message("waiting"))
        worker = service.start(broker_url=url)
        error = "Use another group.instance.id"
        service.wait_until(lambda: error in worker.log() or max(offsets(other)) > 0, "the assignment")
        assert max(offsets(other)) < 0
