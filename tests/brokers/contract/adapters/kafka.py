"""Apache Kafka. Workers log in with SASL, so that ACLs can reject their requests."""

import random
from contextlib import ExitStack, closing, contextmanager, suppress
from time import sleep
from typing import ClassVar
from urllib.parse import quote, urlencode, urlsplit
from uuid import uuid4

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    NewTopic,
)

from tests.brokers.contract.adapter import Adapter, DeadLetter, Feature, Message, Source
from tests.brokers.transport.fault_proxy import FaultProxy
from tests.brokers.transport.servers import kafka_settings, kafka_user
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until
from tests.support.generated import Change

PARTITIONS = (0, 1)
MAX_BODY_SIZE = 1024 * 1024 - 100  # the default max.message.bytes, less the framing and the id header
QUICK_RETRIES = {"retry.backoff.ms": 10, "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 200}
QUICK_FETCHES = {"fetch.wait.max.ms": 50, "fetch.error.backoff.ms": 50}
QUICK_REBALANCES = {"session.timeout.ms": 1500, "heartbeat.interval.ms": 100}


def url_of(settings):
    query = QUICK_RETRIES | QUICK_FETCHES | settings
    if "group.protocol" not in settings:
        query = QUICK_REBALANCES | query
    return f"kafka://{query.pop('bootstrap.servers')}?{urlencode(query, quote_via=quote)}"


def results(futures):
    return [future.result(TIMEOUT_SECONDS) for future in futures.values()]


class KafkaProxy(FaultProxy):
    """A proxy that puts its own port into the address that the broker advertises."""

    commits = 0

    def rewrite(self, data, to_client):
        if not to_client:
            self.commits += data.count(b"inboxgen failures=")
            return data
        host, port = self._server
        return data.replace(host.encode() + port.to_bytes(4), host.encode() + self.port.to_bytes(4))


class Topic(Source):
    """A topic with two partitions, and its dead-letter topic."""

    def __init__(self, admin_settings, worker_settings):
        self.name = f"contract-{uuid4().hex[:12]}"
        self.dead_name = f"{self.name}.dead"
        self.group = f"orders-credit-{self.name}"
        self.worker_settings = worker_settings
        self.url = url_of(worker_settings)
        self._settings = admin_settings | QUICK_RETRIES | {"log_level": 0}
        self._users = ExitStack()
        self.admin = AdminClient(self._settings)
        self.create(self.dead_name, partitions=1)
        self.create(self.name)
        self._connect()

    def close(self):
        self._consumer.close()
        self._users.close()
        # Kafka removes an empty group once the topics of its offsets are gone.
        with suppress(KafkaException):
            results(self.admin.delete_topics([self.name, self.dead_name]))

    def create(self, name, partitions=2, config=None):
        results(self.admin.create_topics([NewTopic(name, partitions, config=config or {})]))
        wait_until(lambda: self._exists(name), "the new topic")

    def configure(self, name, config):
        entries = [ConfigEntry(*entry, incremental_operation=AlterConfigOpType.SET) for entry in config.items()]
        results(self.admin.incremental_alter_configs([ConfigResource("topic", name, incremental_configs=entries)]))

        def is_applied():
            (described,) = self.admin.describe_configs([ConfigResource("topic", name)]).values()
            return all(described.result()[setting].value == value for setting, value in config.items())

        wait_until(is_applied, "the topic's new settings")

    def delete(self, name):
        results(self.admin.delete_topics([name]))
        wait_until(lambda: not self._exists(name), "the topic's deletion")

    def recreate(self, config=None):
        self.delete(self.name)
        self.create(self.name, config=config)
        self.reconnect()

    def add_partition(self):
        results(self.admin.create_partitions([NewPartitions(self.name, len(PARTITIONS) + 1)]))
        wait_until(lambda: len(self.admin.list_topics(self.name).topics[self.name].partitions) > 2, "the partition")
        self.reconnect()

    @contextmanager
    def other_member(self, settings):
        """Yield a consumer of the group that has all partitions, and keeps them because it does not poll."""
        group = {"group.id": self.group, "enable.auto.commit": False}
        with closing(Consumer(self._settings | QUICK_FETCHES | group | settings)) as consumer:
            # The client can hang if it is closed during a rebalance. See `Group._notify` in the runtime.
            consumer.subscribe([self.name], on_revoke=lambda *_: sleep(0.1))
            wait_until(lambda: consumer.poll(0) or consumer.assignment(), "the assignment")
            yield consumer

    def reconnect(self):
        self._consumer.close()
        self._connect()

    def new_producer(self, settings=None):
        producer = Producer(self._settings | {"linger.ms": 0, "message.max.bytes": 10**7} | (settings or {}))
        producer.list_topics(self.name, TIMEOUT_SECONDS)
        return producer

    def publish(self, message, producer=None, **options):
        producer = self._producer if producer is None else producer
        headers = [] if message.id is None else [("message_id", message.id)]
        errors = []
        producer.produce(
            self.name,
            message.body,
            partition=message.group,
            headers=[*message.headers, *headers],
            on_delivery=lambda error, _: errors.append(error),
            **options,
        )
        producer.flush(TIMEOUT_SECONDS)
        assert errors == [None]

    def commit(self, offset, metadata=""):
        """Commit an offset of the first partition, as another client would."""
        self._consumer.commit(offsets=[TopicPartition(self.name, 0, offset, metadata)], asynchronous=False)

    def committed(self):
        return self._consumer.committed([TopicPartition(self.name, number) for number in PARTITIONS], TIMEOUT_SECONDS)

    def is_settled(self):
        return all(max(entry.offset, 0) == self.end(self.name, entry.partition) for entry in self.committed())

    def is_balanced(self, members):
        with suppress(KafkaException):  # the group does not exist yet
            (group,) = results(self.admin.describe_consumer_groups([self.group]))
            return sum(bool(member.assignment.topic_partitions) for member in group.members) == members
        return False

    def records(self, topic):
        """Return the records in the first partition of a topic."""
        end = self.end(topic, 0)
        records = []
        if end:
            self._consumer.assign([TopicPartition(topic, 0, 0)])
            while not records or records[-1].offset() < end - 1:
                record = self._consumer.poll(TIMEOUT_SECONDS)
                assert record.error() is None
                records.append(record)
            self._consumer.unassign()
        return records

    def dead_letters(self):
        if len(self._letters) != self.end(self.dead_name, 0):
            self._letters = [_dead_letter(record) for record in self.records(self.dead_name)]
        return self._letters

    def delete_dead_letter_destination(self):
        self.delete(self.dead_name)
        self.create(self.dead_name, partitions=1)  # as a broker does that creates topics automatically
        self.reconnect()
        return self.dead_name

    def publish_largest(self, message_id, prefix):
        body = prefix.ljust(MAX_BODY_SIZE)
        if message_id == "bad":  # so that compression cannot make room for the dead letter's headers
            body = prefix + random.Random(0).randbytes(MAX_BODY_SIZE - len(prefix))
        self.publish(Message(message_id, body))
        return body

    def original_body(self, letter):
        topic, _, offset = dict(letter.headers)["x-inbox-value-at"].decode().split("/")
        return self.records(topic)[int(offset)].value()

    def publish_as_other_client(self, message):
        headers = [("__TypeId__", "com.example.Credit"), ("kafka_deliveryAttempt", b"\0\0\0\x63"), ("null", None)]
        producer = self.new_producer({"compression.type": "snappy"})
        self.publish(message._replace(headers=headers), producer, key=b"\xff\0")

    def rejecting_settlement(self):
        return self._denying(self.name, "READ")

    def rejecting_dead_letters(self):
        return self._denying(self.dead_name, "WRITE")

    def least_privilege_url(self):
        grants = ("TOPIC", self.name, "READ"), ("GROUP", self.group, "READ"), ("TOPIC", self.dead_name, "WRITE")
        return url_of(self._users.enter_context(kafka_user(*grants)))

    def connection_settings(self):
        url = url_of(self.worker_settings | {"sasl.password": "expired"})
        return url, {"sasl.password": self.worker_settings["sasl.password"]}

    @contextmanager
    def proxied(self):
        address = urlsplit(self.url)
        with closing(KafkaProxy(address.hostname, address.port)) as proxy:
            yield f"{proxy.over(self.url)}&socket.timeout.ms=1500", proxy

    def _connect(self):
        self._producer = self.new_producer()
        self._consumer = Consumer(
            self._settings | QUICK_FETCHES | {"group.id": self.group, "enable.auto.commit": False}
        )
        self._letters = []

    def _exists(self, name):
        return name in self.admin.list_topics(timeout=TIMEOUT_SECONDS).topics

    def end(self, topic, partition):
        offsets = []

        def has_leader():
            with suppress(KafkaException):
                offsets.extend(self._consumer.get_watermark_offsets(TopicPartition(topic, partition), TIMEOUT_SECONDS))
            return offsets

        wait_until(has_leader, "the partition's leader")
        return offsets[1]

    @contextmanager
    def _denying(self, topic, operation):
        rule = "TOPIC", topic, "LITERAL", f"User:{self.worker_settings['sasl.username']}", "*", operation, "DENY"
        results(self.admin.create_acls([AclBinding(*rule)]))
        try:
            wait_until(lambda: self.admin.describe_acls(AclBindingFilter(*rule)).result(TIMEOUT_SECONDS), "the ACL")
            yield
        finally:
            results(self.admin.delete_acls([AclBindingFilter(*rule)]))


def _dead_letter(record):
    values = dict(record.headers())
    message_id = values["message_id"].decode() if "message_id" in values else None
    headers = [(name, value) for name, value in record.headers() if name != "message_id"]
    return DeadLetter(message_id, record.value(), headers, values["x-inbox-reason"].decode())


class Kafka(Adapter):
    name = "kafka"
    broker: ClassVar = {"kind": "kafka", "client": "confluent-kafka"}
    unsupported: ClassVar = {
        Feature.INTEGER_HEADERS: "a header's value is bytes",
        Feature.LOCK_RENEWAL: "a group member owns whole partitions, and records have no lock",
        Feature.IN_FLIGHT_LIMIT: "a failing record pauses only its partition",
    }
    constants: ClassVar = {
        "_core/brokers/kafka/commits._ANSWER_SECONDS": 5,  # so that a busy machine postpones no commit
        "_core/brokers/kafka/member._PROBE_SECONDS": 0.5,
        "_core/brokers/kafka/member._REFETCH_SECONDS": 0.2,
    }
    # A group spans topics, so tests that shared one would rebalance each other.
    changes = (Change("_core/worker/protocol", "].at_broker", '].at_broker + "-" + self.source'),)

    def server(self):
        return kafka_user(("TOPIC", "*", "ALL"), ("GROUP", "*", "ALL"))

    def source(self, server):
        return closing(Topic(kafka_settings(), server))


class AsyncKafka(Kafka):
    name = "kafka-async"
    api = "async"


ADAPTERS = [Kafka(), AsyncKafka()]
