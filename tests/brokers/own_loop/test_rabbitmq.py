"""The RabbitMQ loops, on a quorum queue of RabbitMQ 4."""

import time

import pytest

pika = pytest.importorskip("pika")
pytest.importorskip("faststream")

from tests.brokers.own_loop.amqp_proxy import amqp_proxy  # noqa: E402
from tests.brokers.own_loop.harness import event, trial  # noqa: E402
from tests.brokers.transport import rabbitmq  # noqa: E402
from tests.brokers.transport.servers import server_url  # noqa: E402

pytestmark = pytest.mark.parametrize("loop", ["on_pika", "on_aio_pika", "on_faststream_rabbit"])

QUEUE_ARGUMENTS = {"x-queue-type": "quorum", "x-delivery-limit": -1}
# By default, RabbitMQ 4 drops a message after 21 deliveries.
FAIL_25_TIMES = "ALTER TABLE payment ADD CHECK (nextval('attempts') > 25)"


class Queue:
    def __init__(self, channel, name, url, removals):
        self.settings = {"BROKER_URL": url, "SOURCE": name}
        self._channel = channel
        self._name = name
        self._removals = removals
        self._published = 0

    def publish(self, body, copy=0):
        self._channel.basic_publish("", self._name, body, pika.BasicProperties(content_type="application/json"))
        self._published += 1

    def is_ready(self, instances):
        return self._status().consumer_count == instances

    def is_drained(self):
        return self._status().message_count == 0 and len(self._removals) >= self._published

    def _status(self):
        return self._channel.queue_declare(self._name, passive=True).method


@pytest.fixture
def queue():
    url = server_url("rabbitmq4")
    with rabbitmq.queue(url, **QUEUE_ARGUMENTS) as created, amqp_proxy(url) as (proxy_url, removals):
        channel = created.connection.channel()
        yield Queue(channel, created.name, proxy_url, removals)


def test_every_message_takes_effect_once(queue, own_loop, loop):
    trial(own_loop(loop, queue))


def test_retries_have_no_limit_and_pause(queue, own_loop, loop):
    pause = 0.05
    queue.settings["RETRY_SECONDS"] = str(pause)
    service = own_loop(loop, queue)
    service.database.execute(FAIL_25_TIMES)
    queue.publish(event(1))
    service.start()
    service.expect_once([1])

    started = time.monotonic()
    queue.publish(b"not JSON")
    service.wait(lambda: service.log().count("json.decoder.JSONDecodeError") > 20, "20 retries")
    assert time.monotonic() - started >= 20 * pause
