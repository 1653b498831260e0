"""The SQS receiver on the stand-in, without a worker: startup checks, paging and client settings."""

import asyncio
import logging
import os
from contextlib import ExitStack
from importlib import import_module
from unittest.mock import patch

import pytest

from inboxgen.runtime.brokers.sqs.settings import SqsSettings
from inboxgen.runtime.deliveries.counters import REASON_HEADER
from inboxgen.runtime.deliveries.decisions import Action, Decision, Unusable
from inboxgen.runtime.deliveries.settings import DeliverySettings
from inboxgen.runtime.worker.definition import ConsumerNames, Worker
from inboxgen.runtime.worker.protocol import Rejected, Subscription
from tests.support.stand_ins import sqs
from tests.support.stand_ins.server import serving

LOG = logging.getLogger(__name__)


@pytest.fixture
def server():
    with patch.dict(os.environ, sqs.ENVIRONMENT), serving(sqs.Handler, sqs.Sqs()) as model:
        yield model


@pytest.fixture
def queue(server):
    return sqs.Queue(server, "orders", sqs.Queue(server, "orders-dead"))


@pytest.fixture
def open_receiver(server):
    pytest.importorskip("boto3")
    receiver_class = import_module("inboxgen.runtime.brokers.sqs.receiver_sync").SqsReceiver

    def create(source, has_table=False, **limits):
        deliveries = DeliverySettings(consumers=("credit",), max_failures=3, has_table=has_table)
        worker = Worker(inbox="orders", log=LOG, deliveries=deliveries, names={"credit": ConsumerNames("c", "c")})
        settings = SqsSettings(log=LOG, deliveries=deliveries, visibility_seconds=600, **limits)
        receiver = receiver_class(settings, Subscription(worker, "credit", source, f"http://{server.address}"))
        stack.callback(receiver.close)
        receiver.open()
        return receiver

    with ExitStack() as stack:
        yield create


def test_misspelled_queue_url_is_reported(open_receiver, queue):
    with pytest.raises(Unusable, match="there is no queue"):
        open_receiver(f"{queue.url}-misspelled")


def test_dead_letter_queue_must_exist_unless_it_cannot_be_looked_up(open_receiver, server, queue):
    queue.dead.denied = {"GetQueueUrl"}
    open_receiver(queue.name)
    server.queues.remove(queue.dead)
    with pytest.raises(Unusable, match="cannot find the dead-letter queue orders-dead"):
        open_receiver(queue.name)


def test_redrive_count_below_the_spec_is_reported(open_receiver, queue, caplog):
    queue.max_receives = 10
    open_receiver(queue.name, max_deliveries=10)
    assert "maxReceiveCount" not in caplog.text
    open_receiver(queue.name, max_deliveries=11)
    assert "maxReceiveCount is 10, but `broker.max_deliveries` is 11" in caplog.text


def test_missing_retention_period_skips_only_its_own_check(open_receiver, queue, caplog):
    caplog.set_level(logging.INFO)
    attributes = queue.attributes()
    del attributes["MessageRetentionPeriod"]
    with patch.object(queue, "attributes", return_value=attributes):
        open_receiver(queue.name, time_to_live_seconds=60, max_deliveries=101)
    assert "the broker does not report MessageRetentionPeriod" in caplog.text
    assert "maxReceiveCount is 100" in caplog.text


def test_low_default_prefetch_is_explained(open_receiver, queue, caplog):
    caplog.set_level(logging.INFO)
    for max_receives, prefetch in [(7, 10), (6, 1)]:
        queue.max_receives = max_receives
        assert open_receiver(queue.name).prefetch == prefetch
        assert ("one message at a time" in caplog.text) == (prefetch == 1)


def test_dead_letter_stays_in_a_queue_without_a_redrive_policy(open_receiver, queue):
    queue.dead = None
    queue.send({"MessageBody": "{}"})
    receiver = open_receiver(queue.name, has_table=True)
    (message,) = receiver.receive(1, 0)
    with pytest.raises(Rejected, match="orders needs a redrive policy"):
        receiver.dead_letter(message, Decision(Action.DEAD_LETTER, 0, {REASON_HEADER: "too large"}))
    assert len(queue.messages) == 1


def test_no_further_page_is_received_behind_a_suspect(open_receiver, queue):
    for _ in range(25):
        queue.send({"MessageBody": "{}"})
    queue.messages[12].receives = 1
    assert len(open_receiver(queue.name).receive(100, 0)) == 20
    assert [message.receives for message in queue.messages[20:]] == [0] * 5


def test_quota_of_messages_in_flight_is_noticed_between_long_polls(open_receiver, queue):
    queue.send({"MessageBody": "{}"})
    queue.others_in_flight = sqs.QUOTA
    receiver = open_receiver(queue.name)
    assert receiver.find_reached_limit(0) is None
    with patch("inboxgen.runtime.brokers.sqs.receiver_sync.LONG_POLL_SECONDS", 1):
        assert receiver.receive(1, 1) == []
    assert "quota of messages in flight" in receiver.find_reached_limit(0)
    queue.others_in_flight = 0
    assert len(receiver.receive(1, 1)) == 1
    assert receiver.find_reached_limit(0) is None


def test_user_config_is_merged_with_the_timeouts(server):
    pytest.importorskip("aioboto3")
    connect = import_module("inboxgen.runtime.brokers.sqs.flavor_async").connect
    config = import_module("aiobotocore.config").AioConfig({"keepalive_timeout": 3}, connect_timeout=42)

    async def read_config():
        async with connect(f"http://{server.address}", {"config": config}) as client:
            return client.meta.config

    merged = asyncio.run(read_config())
    assert (merged.connect_timeout, merged.read_timeout) == (42, 10)
    assert merged.connector_args["keepalive_timeout"] == 3
