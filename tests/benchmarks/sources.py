"""Temporary queues, topics and streams that the worker benchmark fills in bulk.

Each also names the kind of worker that reads it. The two asynchronous ones use different database drivers.
"""

import asyncio
import json
import os
from uuid import uuid4

import nats
import pika
import redis
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec

from tests.brokers.transport.servers import kafka_settings, server_url

NATS_URL = os.environ.get("INBOXGEN_TEST_NATS_URL", "nats://127.0.0.1:4222")
REDIS_URL = os.environ.get("INBOXGEN_TEST_REDIS_URL", "redis://127.0.0.1:6379")


def body(amount):
    return json.dumps({"amount": amount}).encode()


class RabbitQueue:
    title = "RabbitMQ"
    kind = "rabbitmq"
    client = "pika"
    api = "sync"
    driver = "psycopg"

    def __init__(self, name):
        self.name = name
        self.url = server_url("rabbitmq4")
        parameters = pika.URLParameters(self.url)
        parameters.heartbeat = 0  # the connection is idle between rounds
        self._connection = pika.BlockingConnection(parameters)
        self._channel = self._connection.channel()
        # Without a dead-letter route, the worker does not prefetch by default.
        arguments = {
            "x-queue-type": "quorum",
            "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": f"{name}.dead",
        }
        self._channel.queue_declare(name, durable=True, arguments=arguments)
        self._channel.tx_select()

    def publish(self, amounts):
        for amount in amounts:
            properties = pika.BasicProperties(message_id=str(uuid4()), delivery_mode=pika.DeliveryMode.Persistent)
            self._channel.basic_publish("", self.name, body(amount), properties)
        self._channel.tx_commit()

    def count(self):
        return self._channel.queue_declare(self.name, passive=True).method.message_count

    def close(self):
        for suffix in ("", ".dead", ".wait-1s", ".wait-5s", ".wait-30s", ".wait-300s"):
            self._channel.queue_delete(self.name + suffix)
        self._connection.close()


class KafkaTopic:
    title = "Kafka"
    kind = "kafka"
    client = "confluent-kafka"
    api = "sync"
    driver = "psycopg"

    def __init__(self, name):
        self.name = name
        self.url = f"{server_url('kafka')}?group.id={name}"
        self._topics = [name, f"{name}.dead"]
        self._admin = AdminClient(kafka_settings())
        self._producer = Producer(kafka_settings())
        for future in self._admin.create_topics([NewTopic(topic, 1) for topic in self._topics]).values():
            future.result()

    def publish(self, amounts):
        for amount in amounts:
            self._producer.produce(self.name, body(amount), headers={"message_id": str(uuid4())})
        self._producer.flush()

    def count(self):
        (end,) = self._admin.list_offsets({TopicPartition(self.name, 0): OffsetSpec.latest()}).values()
        return end.result().offset

    def close(self):
        for future in self._admin.delete_topics(self._topics).values():
            future.result()


class NatsStream:
    title = "NATS"
    kind = "nats"
    client = "nats-py"
    api = "async"
    driver = "psycopg"

    def __init__(self, name):
        self.name = name
        self.url = NATS_URL
        self._call(lambda jetstream: jetstream.add_stream(name=name, subjects=[name]))

    def publish(self, amounts):
        async def publish_all(jetstream):
            for amount in amounts:
                await jetstream.publish_async(self.name, body(amount), headers={"Nats-Msg-Id": str(uuid4())})
            await jetstream.publish_async_completed()

        self._call(publish_all)

    def close(self):
        async def delete_streams(jetstream):
            for stream in await jetstream.streams_info():
                if stream.config.name.startswith(self.name):
                    await jetstream.delete_stream(stream.config.name)

        self._call(delete_streams)

    def _call(self, function):
        async def connect_and_call():
            async with await nats.connect(self.url) as connection:
                await function(connection.jetstream())

        asyncio.run(connect_and_call())


class RedisStream:
    title = "Redis"
    kind = "redis"
    client = "faststream"
    api = "async"
    driver = "asyncpg"

    def __init__(self, name):
        self.name = name
        self.url = REDIS_URL
        self._client = redis.Redis.from_url(self.url)

    def publish(self, amounts):
        pipeline = self._client.pipeline(transaction=False)
        for amount in amounts:
            pipeline.xadd(self.name, {"message_id": str(uuid4()), "amount": amount})
        pipeline.execute()

    def close(self):
        self._client.delete(self.name)
        self._client.close()


SOURCES = {source.kind: source for source in (RabbitQueue, KafkaTopic, NatsStream, RedisStream)}
