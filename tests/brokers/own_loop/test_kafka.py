"""The Kafka loops of `examples/own_loop`, on a real broker."""

import time
from contextlib import closing

import pytest

from tests.brokers.own_loop.harness import EXAMPLE, KILLED_AFTER_COMMIT, KILLED_BEFORE_COMMIT, event, trial
from tests.brokers.own_loop.kafka import Topic

pytest.importorskip("aiokafka")
pytest.importorskip("faststream")

LOOPS = ["on_confluent_kafka", "on_aiokafka", "on_faststream_kafka"]
# This has no effect, unless a loop leaves automatic commits on. Then a test sees them without waiting five seconds.
SHORT_COMMIT_INTERVAL = {
    "on_confluent_kafka": '"auto.commit.interval.ms": 10',
    "on_aiokafka": "auto_commit_interval_ms=10",
}

MANAGED_PAYMENTS = """
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from orders_inbox import MessageKey, Outcome, Paid, consume_credit
from orders_inbox.handlers import credit as handler
from settings import DATABASE_URL

sessions = async_sessionmaker(create_async_engine(DATABASE_URL))

async def handle(session, message):
    await session.execute(text("INSERT INTO payment VALUES (:amount)"), {"amount": message.amount})

handler.handle = handle

async def credit(event):
    handled = await consume_credit(sessions, MessageKey(event_id=event["event_id"]), Paid(amount=event["amount"]))
    if handled.outcome is Outcome.IN_PROGRESS:
        raise RuntimeError("in progress")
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


def edited(name, old, new):
    text = (EXAMPLE / name).read_text()
    assert old in text
    return text.replace(old, new)


@pytest.mark.parametrize("loop", LOOPS)
def test_every_message_takes_effect_once(topic, own_loop, loop):
    trial(own_loop(loop, topic))


@pytest.mark.parametrize("loop", LOOPS)
def test_a_backlog_is_read_past_a_tombstone_and_invalid_json_is_retried_slowly(topic, own_loop, loop):
    pause = 1.5  # Without any pause, a retry can still wait half a second for a fetch.
    topic.settings["RETRY_SECONDS"] = str(pause)
    service = own_loop(loop, topic)
    for body in (event(1), None, event(2)):
        topic.publish(body)
    service.start()
    service.expect_once([1, 2])

    def failures():
        return service.log().count("json.decoder.JSONDecodeError:")

    started = time.monotonic()
    topic.publish(b"{")
    service.wait(lambda: failures() >= 3, "two retries")

    assert failures() <= 1 + (time.monotonic() - started) / pause
    assert topic.committed_offsets() == [3, 0]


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
        service.wait(lambda: service.log().count("RuntimeError: in progress") >= 2, "a retry of the copy")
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
