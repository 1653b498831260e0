"""The Kafka loops of `examples/own_loop`, on a real broker."""

import re
import shlex
import time
from contextlib import closing

import pytest
from packaging.requirements import Requirement

from tests.brokers.own_loop.harness import (
    AFTER_THE_FAILURE,
    EXAMPLE,
    FAILS_ONCE,
    KILLED_AFTER_COMMIT,
    KILLED_BEFORE_COMMIT,
    edited,
    event,
    trial,
)
from tests.brokers.own_loop.kafka import Topic

pytest.importorskip("aiokafka")
pytest.importorskip("faststream")

LOOPS = ["on_confluent_kafka", "on_aiokafka", "on_faststream_kafka"]
CODECS = ["lz4", "snappy", "zstd"]
# This has no effect, unless a loop leaves automatic commits on. Then a test sees them without waiting five seconds.
SHORT_COMMIT_INTERVAL = {
    "on_confluent_kafka": '"auto.commit.interval.ms": 10',
    "on_aiokafka": "auto_commit_interval_ms=10",
}

LOCK_TIMEOUT_ERROR = re.compile(r"^sqlalchemy\.exc\..*lock timeout", re.MULTILINE)
MANAGED_PAYMENTS = """
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from orders_inbox import MessageKey, Paid, consume_credit
from orders_inbox.handlers import credit as handler
from settings import DATABASE_URL

sessions = async_sessionmaker(create_async_engine(DATABASE_URL))

async def handle(session, message):
    await session.execute(text("INSERT INTO payment VALUES (:amount)"), {"amount": message.amount})

handler.handle = handle

async def credit(event):
    await consume_credit(sessions, MessageKey(event_id=event["event_id"]), Paid(amount=event["amount"]))
"""
MANAGED_SYNC_PAYMENTS = (
    MANAGED_PAYMENTS.replace("async def", "def")
    .replace("await ", "")
    .replace("async_sessionmaker(create_async_engine", "sessionmaker(create_engine")
)


@pytest.fixture
def topic():
    with closing(Topic()) as topic:
        yield topic


def without_unlisted_codecs(loop):
    """Return files that hide aiokafka's compression library, unless the README's packages for the loop include it."""
    (row,) = (
        line for line in (EXAMPLE / "README.md").read_text().splitlines() if line.startswith(f"| Kafka | [{loop}.")
    )
    for package in map(Requirement, shlex.split(row.split("`")[1])):
        if package.name == "aiokafka" and package.extras >= set(CODECS):
            return {}
    return {"cramjam.py": "raise ImportError"}


@pytest.mark.parametrize("loop", LOOPS)
def test_every_message_takes_effect_once(topic, own_loop, loop):
    trial(own_loop(loop, topic))


@pytest.mark.parametrize("loop", LOOPS)
def test_a_backlog_of_unusual_records_is_read_and_invalid_json_is_retried_slowly(topic, own_loop, loop):
    pause = 1.5  # Without any pause, a retry can still wait half a second for a fetch.
    topic.settings["RETRY_SECONDS"] = str(pause)
    service = own_loop(loop, topic, files=without_unlisted_codecs(loop))
    topic.publish(event(1), headers={"binary": b"\x00\xff"})
    topic.publish(event(2), headers={"null": None})
    topic.publish(None)  # a tombstone
    topic.publish_aborted(event(3))
    for amount, codec in enumerate(CODECS, start=4):
        topic.publish_compressed(event(amount), codec)
    service.start()
    service.expect_once([1, 2, 4, 5, 6])
    offsets_after_backlog = topic.committed_offsets()

    def failures():
        return service.log().count("json.decoder.JSONDecodeError:")

    started = time.monotonic()
    topic.publish(b"{")
    service.wait(lambda: failures() >= 3, "two retries")

    assert failures() <= 1 + (time.monotonic() - started) / pause
    assert topic.committed_offsets() == offsets_after_backlog


def test_a_failed_record_of_a_second_topic_is_retried(topic, own_loop):
    loop = "on_confluent_kafka"
    with closing(Topic()) as second_topic:
        subscription = f"subscribe([SOURCE, {second_topic.settings['SOURCE']!r}])"
        service = own_loop(loop, topic, files={f"{loop}.py": edited(f"{loop}.py", "subscribe([SOURCE])", subscription)})
        second_topic.publish(event(FAILS_ONCE))
        second_topic.publish(event(AFTER_THE_FAILURE))
        service.start()
        service.wait(lambda: AFTER_THE_FAILURE in service.payments(), "the record after the failed one")

    assert service.payments() == {FAILS_ONCE: 1, AFTER_THE_FAILURE: 1}


@pytest.mark.parametrize(("loop", "api"), [("on_confluent_kafka", "sync"), ("on_aiokafka", "async")])
def test_a_copy_in_progress_is_retried_until_the_first_commits(topic, own_loop, loop, api):
    spec = edited("orders.yaml", "transaction: caller", f"api: {api}\nmessages: {{Paid: {{amount: int}}}}")
    spec = spec.replace("[credit]", "{credit: {handles: Paid}}")
    files = {"payments.py": MANAGED_SYNC_PAYMENTS, "payments_async.py": MANAGED_PAYMENTS}
    files[f"{loop}.py"] = edited(f"{loop}.py", "GROUP,\n", f"GROUP, {SHORT_COMMIT_INTERVAL[loop]},\n")
    # Nothing is killed here, and a rebalance would have to wait for the paused instance.
    topic.settings |= {"PGOPTIONS": "-c lock_timeout=100", "TIMEOUT_SECONDS": "30"}
    service = own_loop(loop, topic, spec=spec, files=files)
    service.start(2)
    service.wait_until_ready()

    with service.holding(KILLED_BEFORE_COMMIT):
        topic.publish(event(KILLED_BEFORE_COMMIT), copy=1)
        service.wait(lambda: len(LOCK_TIMEOUT_ERROR.findall(service.log())) >= 2, "a retry of the copy")
        assert topic.committed_offsets() == [0, 0]

    service.expect_once([KILLED_BEFORE_COMMIT])


def test_a_position_recognizes_a_redelivery_but_not_a_second_send(topic, own_loop):
    position = "dict(topic=record.topic(), partition=record.partition(), offset=record.offset())"
    files = {
        "on_confluent_kafka.py": edited(
            "on_confluent_kafka.py", "loads(value)", f"loads(value) | {{'at': {position}}}"
        ),
        "payments.py": edited("payments.py", 'event_id=event["event_id"]', "**event['at']"),
    }
    spec = edited("orders.yaml", "{event_id: string(255)}", "kafka")
    service = own_loop("on_confluent_kafka", topic, spec=spec, files=files)
    service.start()
    with service.holding(KILLED_AFTER_COMMIT) as instance:
        service.kill(instance)
    service.wait(service.payments, "the commit of the killed instance")
    assert topic.committed_offsets() == [0, 0]

    service.start()
    service.expect_once([KILLED_AFTER_COMMIT])

    topic.publish(event(KILLED_AFTER_COMMIT), copy=1)  # It has the same offset in another partition.
    service.drain()
    assert service.payments() == {KILLED_AFTER_COMMIT: 2}
