"""The warnings about a call of `MessageKey` that does not fit the generated class, or passes FastStream's id."""

import json
import subprocess
import sys

import pytest

from inboxgen.diagnostics.explain import explain
from tests.generator.lint.conftest import SPEC
from tests.support.pages import blocks
from tests.support.warm_start import warm

KEY = "key: {event_id: string(255), tenant: ascii(40)}\n"
MODES = {
    "standalone": "runtime: none\ntransaction: caller\n",
    "standalone, managed": "runtime: none\n",
    "runtime": "runtime: library\n",
}
CALLS = """
import orders_inbox
from orders_inbox import MessageKey, MessageKey as Key
from shop.exports import MessageKey as Exported
from shop.own import MessageKey as Own

FIELDS = {"event_id": "1", "tenant": "main"}

def correct():
    MessageKey(event_id="1", tenant="main")
    MessageKey(tenant="main", event_id="1", topic="paid")
    MessageKey(**FIELDS)
    MessageKey(*(), **FIELDS)
    Own()

def missing():
    MessageKey(event_id="1")  # W119

def renamed():
    return [Key(id=name, tenant="main") for name in "a"]  # W119

def removed():
    orders_inbox.MessageKey(event_id="1", tenant="main", region="eu")  # W119

def positional():
    Exported("1", "main")  # W119

def imported_late():
    from orders_inbox import MessageKey as Late

    def nested():
        Late(event_id="1")  # W119

    nested()

def silenced():
    MessageKey()  # inboxgen: ignore[W119]
"""
RUN_CALLS = """
import pytest
from shop import keys
keys.correct()
for function in (keys.missing, keys.renamed, keys.removed, keys.positional, keys.imported_late):
    pytest.raises(TypeError, function)
"""
TRACED_KEY = "key: {message_id: string(100)}\nextra_columns: {trace: string(100)}\n"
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


def generate(project, options):
    project.write("orders.yaml", SPEC + "consumers: [credit]\n" + options)
    assert project.run("new", "orders.yaml", "--init-alembic")[0] == 0


def warnings(project, *arguments):
    status, out, _ = project.run("lint", *arguments, "--format", "json")
    assert status == 0
    return json.loads(out)


@pytest.mark.parametrize("mode", MODES)
def test_calls_that_raise_are_reported(project, mode):
    generate(project, MODES[mode] + KEY + "extra_columns: {topic: string(40)}\n")
    project.write("shop/keys.py", CALLS)
    project.write("shop/exports.py", "from orders_inbox import MessageKey\n")
    project.write("shop/own.py", "class MessageKey:\n    event_id: str\n")

    for arguments in (["orders.yaml"], ["shop"], ["shop/keys.py"]):
        found = [(entry["path"], entry["line"], entry["code"]) for entry in warnings(project, *arguments)]
        assert found == project.marks(r"# (W119)")
    if mode != "runtime":  # That package needs the runtime's wheel.
        subprocess.run([sys.executable, "-c", RUN_CALLS], env=warm(), check=True)


def test_message_names_the_fields(project):
    generate(project, MODES["standalone"] + KEY)
    project.write("shop/keys.py", "from orders_inbox import MessageKey\nMessageKey(id=1)\n")

    assert "`MessageKey` needs `event_id=`, `tenant=` and has no field `id`" in project.run("lint", "orders.yaml")[1]


def test_each_inbox_has_its_own_key(project):
    generate(project, MODES["standalone"] + KEY)
    other = "inbox: refunds\ndialects: [sqlite]\nconsumers: [undo]\ntable: {name: refund_inbox}\nruntime: none\n"
    project.write("refunds.yaml", other)
    assert project.run("new", "refunds.yaml")[0] == 0
    calls = "refunds_inbox.MessageKey(message_id='1')\norders_inbox.MessageKey(message_id='1')\n"
    project.write("shop/keys.py", "import orders_inbox, refunds_inbox\n" + calls)

    assert [entry["line"] for entry in warnings(project)] == [3]


def test_unreadable_file_that_only_builds_keys_is_no_error(project):
    generate(project, MODES["standalone, managed"])
    project.write("shop/keys.py", "MessageKey(")

    assert warnings(project, "orders.yaml") == []


def test_explanation_shows_a_wrong_and_a_correct_call(project):
    generate(project, MODES["standalone"] + KEY)
    found = []
    for example in blocks(explain("W119")):
        project.write("shop/keys.py", example.text)
        found.append([entry["code"] for entry in warnings(project, "orders.yaml")])

    assert found == [["W119"], []]


@pytest.mark.parametrize("mode", ["standalone", "runtime"])
def test_only_the_id_of_a_faststream_message_is_reported(project, mode):
    generate(project, MODES[mode] + TRACED_KEY)
    project.write("shop/subscribers.py", SUBSCRIBERS)
    project.write("shop/events.py", "class KafkaMessage:\n    message_id: str\n")

    found = [(entry["path"], entry["line"], entry["code"]) for entry in warnings(project, "orders.yaml")]
    assert found == project.marks(r"# (W120)")


def test_explanation_shows_a_wrong_and_a_correct_key(project):
    generate(project, MODES["standalone"] + TRACED_KEY)
    found = []
    for example in blocks(explain("W120")):
        project.write("shop/subscribers.py", example.text)
        found.append([entry["code"] for entry in warnings(project, "orders.yaml")])

    assert found == [["W120"], []]
