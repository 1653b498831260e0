"""Two mistakes that the guide warns of: a `nack` inside the block, and FastStream's `message_id` as the key."""

import json
import re

import pytest

pytest.importorskip("pika")
pytest.importorskip("faststream")

from tests.brokers.own_loop.harness import event
from tests.brokers.own_loop.rabbitmq import quorum_queue

CALLBACK = """
import json

import pika
from sqlalchemy import text

import settings
from orders_inbox import MessageKey, claim_credit
from payments import sessions

def on_message(channel, method, properties, body):
    print("redelivered:", method.redelivered)
    event = json.loads(body)
    try:
        with sessions.begin() as session:
            if claim_credit(session, MessageKey(event_id=event["event_id"])):
                if not method.redelivered:
                    {failure}
                session.execute(text("INSERT INTO payment VALUES (:amount)"), event)
    except LookupError:
        channel.basic_nack(method.delivery_tag, requeue=True)
    else:
        channel.basic_ack(method.delivery_tag)

channel = pika.BlockingConnection(pika.URLParameters(settings.URL)).channel()
channel.basic_consume(settings.SOURCE, on_message)
channel.start_consuming()
"""
# Each message is delivered twice.
PRINT_IDS = """
import asyncio
import itertools
import json

from faststream import AckPolicy, FastStream
from faststream.rabbit import RabbitBroker, RabbitMessage, RabbitQueue

import settings

broker = RabbitBroker(settings.URL)
# `redelivered` can be set at the first call, because FastStream requeues a message that arrives while it starts.
fails = itertools.cycle([True, False])

@broker.subscriber(RabbitQueue(settings.SOURCE, declare=False), ack_policy=AckPolicy.NACK_ON_ERROR)
async def receive(message: RabbitMessage):
    print("ids:", json.dumps([message.raw_message.message_id, message.message_id]))
    if next(fails):
        raise LookupError

asyncio.run(FastStream(broker).run())
"""


@pytest.fixture
def queue():
    with quorum_queue() as created:
        yield created


@pytest.mark.parametrize(
    ("failure", "payments"),
    [("channel.basic_nack(method.delivery_tag, requeue=True); return", {}), ("raise LookupError", {1: 1})],
    ids=["nack and return", "raise"],
)
def test_only_raising_in_the_block_lets_the_redelivery_take_effect(queue, own_loop, failure, payments):
    service = own_loop("callback", queue, files={"callback.py": CALLBACK.format(failure=failure)})
    service.start()
    queue.publish(event(1))
    service.drain()

    assert re.findall(r"redelivered: (\w+)", service.log()) == ["False", "True"]
    assert service.payments() == payments


def test_faststream_invents_an_id_for_each_delivery_of_a_message_without_one(queue, own_loop):
    service = own_loop("print_ids", queue, files={"print_ids.py": PRINT_IDS})
    service.start()
    for message_id in ("from the producer", None):
        queue.publish(event(1), message_id=message_id)
        service.drain()

    properties, ids = zip(*map(json.loads, re.findall(r"ids: (\[.*\])", service.log())), strict=True)
    assert properties == ("from the producer", "from the producer", None, None)
    assert ids[:2] == properties[:2]
    assert all(ids[2:])
    assert ids[2] != ids[3]
