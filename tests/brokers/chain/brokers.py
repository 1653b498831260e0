"""The chain's two queues or topics, and a tap that sees every copy of a credit that the broker stores."""

from contextlib import closing
from typing import ClassVar

from confluent_kafka import Consumer, TopicPartition

from tests.brokers.chain.proxies import HoldingKafkaProxy, HoldingProxy
from tests.brokers.contract.adapter import Message
from tests.brokers.contract.adapters.kafka import PARTITIONS, QUICK_FETCHES, Topic, url_of
from tests.brokers.transport.rabbitmq import queue
from tests.brokers.transport.servers import kafka_settings, server_url


class RabbitMQ:
    kind = "rabbitmq"
    clients: ClassVar = {"sync": "pika", "async": "faststream"}
    proxy_class = HoldingProxy

    def __init__(self, stack):
        self.url = server_url("rabbitmq4")
        self.quick_restart_url = self.url
        self.deposits = stack.enter_context(queue(self.url))
        self.credits = stack.enter_context(queue(self.url))
        self._tap = stack.enter_context(queue(self.url, **{"x-queue-type": "classic"}))
        self.destination = f"amq.direct/{self.credits.name}"
        with closing(self.credits.connection.channel()) as channel:
            for bound in (self.credits, self._tap):
                channel.queue_bind(bound.name, "amq.direct", self.credits.name)

    def consumer_options(self, source):
        return {}

    def send_deposit(self, message_id, body):
        self.deposits.send(body, message_id)

    def read_tap(self):
        """Return the id and body of each copy that has arrived since the last call."""
        return [(properties.message_id, body) for properties, body in self._tap.take("")]


class Kafka:
    kind = "kafka"
    clients: ClassVar = {"sync": "confluent-kafka", "async": "confluent-kafka"}
    proxy_class = HoldingKafkaProxy

    def __init__(self, stack):
        settings = kafka_settings()
        self.url = f"{server_url('kafka')}?reconnect.backoff.max.ms=200"
        # A killed worker keeps its partitions until its session expires.
        self.quick_restart_url = url_of(settings)
        self.deposits = stack.enter_context(closing(Topic(settings, settings)))
        self.credits = stack.enter_context(closing(Topic(settings, settings)))
        self.destination = self.credits.name
        group = {"group.id": f"{self.destination}-tap", "enable.auto.commit": False}
        self._tap = stack.enter_context(closing(Consumer(settings | QUICK_FETCHES | group)))
        self._tap.assign([TopicPartition(self.destination, partition, 0) for partition in PARTITIONS])

    def consumer_options(self, source):
        """Name the group, because tests that shared one would rebalance each other."""
        return {"broker_name": source.group}

    def send_deposit(self, message_id, body):
        self.deposits.publish(Message(message_id, body))

    def read_tap(self):
        """Return the id and body of each copy that has arrived since the last call."""
        records = self._tap.consume(10_000, timeout=0.01)
        return [(dict(record.headers())["message_id"].decode(), record.value()) for record in records]

    def read_placements(self):
        """Return the key and partition of each record that has reached the tap since it was last read."""
        return [(record.key(), record.partition()) for record in self._tap.consume(10_000, timeout=0.01)]
