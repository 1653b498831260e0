"""The outbox's Kafka publisher reports only stored records as sent, and recovers from each failure."""

import re
from contextlib import closing

import pytest

from inboxgen.runtime.deliveries.decisions import Unreachable, Unusable
from inboxgen.runtime.outbox.reasons import UNCONFIRMED
from tests.brokers.contract.publishing import open_publisher, outgoing
from tests.brokers.transport.servers import kafka_settings, kafka_user
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until

kafka = pytest.importorskip("confluent_kafka")
url_of = pytest.importorskip("tests.brokers.contract.adapters.kafka").url_of
CLIENT_LOG = pytest.importorskip("inboxgen.runtime.brokers.kafka.configuration").CLIENT_LOG
pytestmark = pytest.mark.adapters("kafka")
MODULE = "inboxgen.runtime.brokers.kafka.relay.producer"


def read(topic, count):
    with closing(kafka.Consumer(kafka_settings() | {"group.id": topic, "fetch.wait.max.ms": 50})) as consumer:
        consumer.assign([kafka.TopicPartition(topic, partition, 0) for partition in (0, 1)])
        return consumer.consume(count, TIMEOUT_SECONDS)


def test_records_have_their_keys_in_javas_partitions(adapter, source):
    wave = {key: outgoing(source.name, key=key) for key in "abcdefghijklü"}
    with open_publisher(adapter, source.url) as publisher:
        assert publisher.send(*wave.values()) == [None] * len(wave)
    for record in read(source.name, len(wave)):
        message = wave.pop(record.key().decode())
        headers = {name: value.decode() for name, value in record.headers()}
        assert (record.value(), headers) == (message.body, message.headers | {"content-type": "application/json"})
        assert record.partition() == kafka.murmur2(record.key(), 2)
    assert not wave


def test_missing_topic_fails_until_it_is_created(adapter, source):
    source.delete(source.name)
    with open_publisher(adapter, source.url) as publisher:
        assert "Unknown topic" in publisher.send(outgoing(source.name))[0]
        assert publisher.send(outgoing(source.dead_name)) == [None]
        source.create(source.name)
        assert publisher.send(outgoing(source.name)) == [None]


def test_oversized_record_fails_even_if_the_url_turns_acknowledgements_off(adapter, source):
    url = f"{source.url}&acks=0&request.required.acks=0&delivery.report.only.error=true"
    with open_publisher(adapter, url) as publisher:
        assert publisher.send(outgoing(source.name, note="x" * 2**21)) == ["Broker: Message size too large"]
        assert publisher.send(outgoing(source.name)) == [None]


@pytest.mark.parametrize("query", ["", "&acks=1&request.required.acks=1"])
def test_every_replica_must_acknowledge(adapter, source, query, caplog):
    """One node cannot tell `all` from 1, so this reads the setting that librdkafka reports."""
    caplog.set_level("DEBUG", CLIENT_LOG.name)
    with open_publisher(adapter, f"{source.url}{query}&debug=conf") as publisher:
        assert publisher.send(outgoing(source.name)) == [None]
    assert set(re.findall(r"request\.required\.acks = (\S+)", caplog.text)) == {"-1"}


def test_write_permission_on_the_topic_is_enough(adapter, source):
    with kafka_user(("TOPIC", source.name, "WRITE")) as user, open_publisher(adapter, url_of(user)) as publisher:
        assert "authorization failed" in publisher.send(outgoing(source.dead_name))[0]
        assert publisher.send(outgoing(source.name)) == [None]


@pytest.mark.parametrize(
    ("setting", "reason"), [("sasl.password=hunter2", "Authentication failed"), ("lingr.ms=1", "No such.*lingr.ms")]
)
def test_wrong_setting_is_reported_on_connecting(adapter, source, setting, reason):
    with pytest.raises(Unusable, match=reason) as raised, open_publisher(adapter, f"{source.url}&{setting}"):
        pass
    assert "hunter2" not in str(raised.value)


def test_silent_connection_is_replaced(adapter, source, monkeypatch):
    with source.proxied() as (url, proxy), open_publisher(adapter, url) as publisher:
        assert publisher.send(outgoing(source.name)) == [None]
        proxy.silence()
        with monkeypatch.context() as patch:
            patch.setattr(f"{MODULE}.CONFIRM_SECONDS", 0.05)
            assert publisher.send(outgoing(source.name)) == [UNCONFIRMED]
        assert publisher.send(outgoing(source.name)) == [None]


def test_idle_publisher_notices_an_outage(adapter, source, monkeypatch):
    def cannot_open():
        try:
            publisher.open()
        except Unreachable as error:
            return "no broker answered" in str(error)
        return False

    with source.proxied() as (url, proxy), open_publisher(adapter, url) as publisher:
        with proxy.outage(), monkeypatch.context() as patch:
            patch.setattr(f"{MODULE}._CONNECT_SECONDS", [0.1])
            wait_until(cannot_open, "the publisher to notice the outage")
        publisher.open()
        assert publisher.send(outgoing(source.name)) == [None]
