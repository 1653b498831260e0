"""With offsets as versions, no record is skipped as outdated because the offsets have restarted."""

import json
import re
from contextlib import closing

import pytest

from tests.brokers.contract.adapter import Message
from tests.brokers.contract.adapters.kafka import Topic
from tests.brokers.contract.handlers import FOLDER_VARIABLE
from tests.brokers.contract.kafka_offsets import an_hour_ago
from tests.brokers.contract.packages import package_for
from tests.brokers.contract.service import message
from tests.brokers.transport.servers import kafka_settings
from tests.support.command_line import caller

pytestmark = pytest.mark.adapters("kafka")
FIELDS = {
    "id": "string",
    "behavior": "string?",
    "topic": {"type": "string", "from": "property.topic"},
    "offset": {"type": "bigint", "from": "property.offset"},
}


def spec(generation=1, epoch=None):
    """Return a spec with header keys and a table. With `epoch`, it has offset keys and the topic in its entity."""
    entity = ["topic", "id"] if epoch else "id"
    older = {"entity": entity, "version": "offset", "carries": "state", "generation": generation}
    credit = {"handles": "Customer", "ignore_older": older, "batch": "each"}
    overrides = {"messages": {"Customer": FIELDS}, "consumers": {"credit": credit, "email": {}}}
    if epoch:
        broker = {"kind": "kafka", "client": "confluent-kafka", "epoch": epoch}
        overrides |= {"key": "kafka", "broker": broker}
    return {"overrides": json.dumps(overrides), "table": not epoch}


def publish(source, label, customers, behavior=None):
    """Publish backdated records, whose timestamps do not reveal a new topic."""
    for number, customer in enumerate(customers):
        source.publish(message(customer, behavior)._replace(id=f"{label}-{number}"), timestamp=an_hour_ago())


def drain(service, *options, **changes):
    worker = service.start(*options, variant=service.variant._replace(**changes))
    service.wait_until(service.source.is_settled, "every record to be committed")
    service.wait_until_healthy(worker)
    worker.stop()
    service.wait_until(lambda: service.source.is_balanced(0), "an empty group")
    return "".join(service.effects())


def rejection(service, **changes):
    worker = service.start(variant=service.variant._replace(**changes))
    assert worker.wait() == 3
    return worker.log()


def recreate(service):
    service.source.recreate()
    service.wait_until(lambda: service.source.committed()[0].offset < 0, "Kafka to delete the offsets")


def as_earlier_release(service):
    assert service.query("DELETE FROM orders_versions WHERE consumer <> 'credit' RETURNING 1")
    service.query("UPDATE orders_dead_letters SET raw_headers = replace(raw_headers, 'topic_id', 'other') RETURNING 1")


@pytest.fixture
def service(deploy, source):
    """Provide an inbox with header keys that has applied three records."""
    service = deploy(**spec())
    publish(source, "old", "aba")
    assert drain(service) == "aba"
    return service


@pytest.fixture
def other_topic(source):
    with closing(Topic(kafka_settings(), source.worker_settings)) as topic:
        yield topic


@pytest.fixture
def replay(service, monkeypatch, capsys, tmp_path):
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path))
    (tmp_path / "c.released.all").touch()
    call = caller(monkeypatch, capsys)

    def replay_in(generation, *options):
        package = package_for(service.adapter, service.variant._replace(**spec(generation)))
        arguments = ("dead-letters", "replay", "--all", "--yes", *options)
        return call(package, service.engine.url, *arguments)

    return replay_in


def test_the_printed_steps_lose_no_record(deploy, source, other_topic):
    service = deploy(**spec(epoch="1"))
    publish(source, "old", "aba")
    source.publish(Message(None, b"{"))
    drain(service)
    old_headers = service.dead_letters()[0].headers
    source.publish(message("c", headers=old_headers))
    assert drain(service) == "abac"
    recreate(service)
    source.publish(message("a", headers=old_headers))
    publish(source, "new", "ab")
    steps = "Replay or drop the old topic's dead letters.*Change `epoch`.*Raise `generation`.*credit"
    assert re.search(steps, rejection(service))
    assert re.search(steps, rejection(service, **spec(epoch="2")))
    assert drain(service, **spec(2, epoch="2")) == "abac" + "ab"
    assert "former topic" in service.dead_letters()[1].reason

    service.source = other_topic  # its entities are separate
    publish(other_topic, "other", "a")
    assert drain(service, **spec(2, epoch="2")) == "abac" + "ab" + "a"


@pytest.mark.adapters("kafka*")
def test_a_running_worker_with_header_keys_stops(deploy, source):
    service = deploy(**spec())
    publish(source, "old", "aba")
    worker = service.start()
    service.assert_outcome("aba")
    source.recreate()
    publish(source, "new", "abab")
    service.wait_until(lambda: "Raise `generation`" in worker.log(), "the error")
    service.wait_until_unhealthy(worker)
    assert "`epoch`" not in worker.log()
    assert service.query("SELECT count(*) FROM inbox") == [(3,)]


def test_another_topic_needs_a_generation_or_a_confirmation(service, other_topic):
    service.source = other_topic
    publish(other_topic, "copy", "abac")
    flag = re.search(r"Raise `generation`.*(--unchanged-topic-ids=\S+)", rejection(service))[1]
    assert drain(service, flag) == "abac"


@pytest.mark.parametrize("is_upgrade", [False, True])
def test_a_rewind_after_a_purge_skips_the_applied_records(service, source, is_upgrade):
    if is_upgrade:
        as_earlier_release(service)
    service.query("DELETE FROM inbox RETURNING 1")
    source.commit(0)
    publish(source, "later", "b")
    assert drain(service) == "abab"
    assert service.dead_letters() == []


@pytest.mark.parametrize("is_upgrade", [False, True])
def test_only_the_old_generation_replays_the_old_topic(service, source, replay, is_upgrade):
    publish(source, "failing", "c", "fail")
    drain(service)
    if is_upgrade:
        as_earlier_release(service)
    recreate(service)
    publish(source, "new", "acbab")
    assert "recreated" in rejection(service)
    assert "has not read topic" in str(replay(2))
    assert drain(service, **spec(2)) == "aba" + "acbab"
    for options in ((), ("--dry-run",)):
        assert "former topic" in str(replay(2, *options))
    assert service.dead_ids() == {"failing-0"}
    assert replay(1).code == 0
    assert service.dead_letters() == []


def test_an_upgrade_keeps_its_topic_and_dead_letters(service, source, replay):
    publish(source, "failing", "c", "fail")
    drain(service)
    as_earlier_release(service)
    drain(service)
    assert replay(1).code == 0
    assert service.effects() == list("abac")


def test_an_upgrade_detects_that_records_are_already_being_skipped(service):
    as_earlier_release(service)
    service.query("UPDATE orders_versions SET version = 3 RETURNING 1")  # the next record's offset
    assert "ends before the stored version 3," in rejection(service)


def test_an_upgrade_keeps_a_consumer_of_two_topics_running(deploy, source, other_topic):
    service = deploy(**spec())
    other_topic.group = source.group
    other_topic.url += f"&group.id={source.group}"
    other_topic.reconnect()
    publish(source, "old", "aba")
    drain(service)
    service.source = other_topic
    publish(other_topic, "other", "x")
    drain(service, re.search(r"--unchanged-topic-ids=\S+", rejection(service))[0])
    as_earlier_release(service)
    for topic, customer in ((other_topic, "x"), (source, "a")):
        service.source = topic
        publish(topic, topic.name, customer)
        drain(service)
    assert service.effects() == list("abaxxa")
