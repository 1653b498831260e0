"""The warning about FastStream's `message_id` as a message's key."""

import pytest

from inboxgen.diagnostics.explain import explain
from tests.generator.lint.test_keys import MODES, generate, warnings
from tests.product.docs.pages import blocks

KEY = "key: {message_id: string(100)}\nextra_columns: {trace: string(100)}\n"
SUBSCRIBERS = """
from typing import Annotated
from uuid import UUID

from faststream import Context, confluent
from faststream.kafka import KafkaMessage
from faststream.nats.fastapi import NatsMessage as Delivery
from faststream.rabbit import RabbitMessage
from faststream.redis.annotations import RedisStreamMessage
from orders_inbox import MessageKey
from shop import events

async def kafka(body: events.KafkaMessage, message: KafkaMessage):
    MessageKey(message_id=message.message_id)  # W120
    MessageKey(message_id=message.message_id)  # inboxgen: ignore[W120]
    MessageKey(message_id=body.message_id)
    MessageKey(message_id=body.message_id, trace=message.message_id)
    MessageKey(message_id=message.headers["message_id"])
    MessageKey(message_id=(await message.decode()).message_id)
    MessageKey(message_id=f"{message.raw_message.partition}-{message.message_id}")

def quoted(*, message: "confluent.KafkaMessage"):
    MessageKey(message_id=message.message_id)  # W120

def converted(message: Annotated[RedisStreamMessage, Context()]):
    MessageKey(message_id=str(UUID(message.message_id)))  # W120

def through_a_variable(message: Delivery):
    message_id = message.message_id
    MessageKey(message_id=message_id)  # W120

def enclosing(message: Delivery):
    def closure():
        MessageKey(message_id=message.message_id)  # W120

    def shadows(message):
        MessageKey(message_id=message.message_id)

    return lambda message: MessageKey(message_id=message.message_id)

async def reassigned(message: KafkaMessage):
    message = await message.decode()
    MessageKey(message_id=message.message_id)

def circular():
    message_id = str(message_id)
    MessageKey(message_id=message_id)

def rabbitmq(message: RabbitMessage):
    MessageKey(message_id=message.message_id)
"""


@pytest.mark.parametrize("mode", ["standalone", "runtime"])
def test_only_the_id_of_a_faststream_message_is_reported(project, mode):
    generate(project, MODES[mode] + KEY)
    project.write("shop/subscribers.py", SUBSCRIBERS)
    project.write("shop/events.py", "class KafkaMessage:\n    message_id: str\n")

    found = [(entry["path"], entry["line"], entry["code"]) for entry in warnings(project, "orders.yaml")]
    assert found == project.marks(r"# (W120)")


def test_explanation_shows_a_wrong_and_a_correct_key(project):
    generate(project, MODES["standalone"] + KEY)
    found = []
    for example in blocks(explain("W120")):
        project.write("shop/subscribers.py", example.text)
        found.append([entry["code"] for entry in warnings(project, "orders.yaml")])

    assert found == [["W120"], []]
