"""The baseline of the worker benchmark: consumers without an inbox, retries or logging.

Each commits one INSERT per message. Like the worker, it receives and acknowledges many messages at once.
"""

import asyncio
import json
import os
import sys
from inspect import iscoroutinefunction
from urllib.parse import urlsplit

from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.benchmarks.ledger import handle, handle_async

# The worker's defaults.
PREFETCH = 50
KAFKA_PREFETCH = 500


def consume_rabbitmq(sessions, url, queue):
    import pika

    channel = pika.BlockingConnection(pika.URLParameters(url)).channel()
    channel.basic_qos(prefetch_count=PREFETCH)
    for method, _, body in channel.consume(queue):
        with sessions.begin() as session:
            handle(session, json.loads(body))
        # After half of the window, so that the broker refills it while the other half is processed.
        if method.delivery_tag % (PREFETCH // 2) == 0:
            channel.basic_ack(method.delivery_tag, multiple=True)


def consume_kafka(sessions, url, topic):
    from confluent_kafka import Consumer

    settings = {
        "bootstrap.servers": urlsplit(url).netloc,
        "group.id": topic,
        "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,
    }
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    while True:
        latest = {}
        for record in [consumer.poll(), *consumer.consume(KAFKA_PREFETCH - 1, timeout=0)]:
            if not record.error():
                with sessions.begin() as session:
                    handle(session, json.loads(record.value()))
                latest[record.partition()] = record
        for record in latest.values():
            consumer.store_offsets(record)  # the client commits it in the background


async def consume_nats(sessions, url, stream):
    import nats

    connection = await nats.connect(url)
    subscription = await connection.jetstream().pull_subscribe(stream, "plain")
    while True:
        messages = await subscription.fetch(PREFETCH, timeout=600)
        for message in messages:
            async with sessions.begin() as session:
                await handle_async(session, json.loads(message.data))
        for message in messages:
            await message.ack()  # the client buffers these, and sends them together


async def consume_redis(sessions, url, stream):
    import redis.asyncio

    client = redis.asyncio.from_url(url, decode_responses=True)
    await client.xgroup_create(stream, "plain", "0")
    while True:
        for _, entries in await client.xreadgroup("plain", "plain", {stream: ">"}, PREFETCH, block=1000):
            for _, fields in entries:
                async with sessions.begin() as session:
                    await handle_async(session, fields)
            await client.xack(stream, "plain", *(entry_id for entry_id, _ in entries))


def main(broker, source):
    consume = {"rabbitmq": consume_rabbitmq, "kafka": consume_kafka, "nats": consume_nats, "redis": consume_redis}[
        broker
    ]
    database_url = os.environ["DATABASE_URL"]
    broker_url = os.environ["BROKER_URL"]
    if iscoroutinefunction(consume):
        asyncio.run(consume(async_sessionmaker(create_async_engine(database_url)), broker_url, source))
    else:
        consume(sessionmaker(create_engine(database_url)), broker_url, source)


if __name__ == "__main__":
    main(*sys.argv[1:])
