"""The guide's rows for Dramatiq, on RabbitMQ 4 and Redis."""

import time
from contextlib import closing, contextmanager
from urllib.parse import urlsplit

import pytest

from tests.brokers.own_loop.harness import AFTER_THE_FAILURE, KILLED_BEFORE_COMMIT
from tests.brokers.own_loop.table_rows import CHECKLIST, SETTINGS, Row, rabbit_queues, redis_keys, task_workers
from tests.brokers.transport.fault_proxy import FaultProxy

pytest.importorskip("dramatiq")

ROW = Row(SETTINGS, "Dramatiq")
NO_LIMIT, CONFIRMATIONS, RABBITMQ_BROKER = ROW.code
(MAINTENANCE,) = Row(CHECKLIST, "Dramatiq or taskiq on Redis").code
DEFAULT_RETRIES = 20
FAILURES = DEFAULT_RETRIES + 2
WEEK_IN_MILLISECONDS = 7 * 24 * 3600 * 1000

TASKS = """
import dramatiq
from dramatiq.brokers.rabbitmq import RabbitmqBroker
from dramatiq.brokers.redis import RedisBroker

dramatiq.set_broker({broker})
send = dramatiq.actor(process, queue_name=SOURCE, min_backoff=1, max_backoff=10, {options}).send
"""


def on_rabbitmq(queues, own_loop, broker_options="", actor_options=""):
    broker = f"{RABBITMQ_BROKER}(url=URL, {broker_options})"
    return task_workers(own_loop, queues, TASKS.format(broker=broker, options=actor_options))


def on_redis(keys, own_loop, broker_options="", actor_options=""):
    broker = f"RedisBroker(url=URL, namespace=SOURCE, heartbeat_timeout=TIMEOUT_SECONDS * 1000, {broker_options})"
    return task_workers(own_loop, keys, TASKS.format(broker=broker, options=actor_options))


def start(workers, **settings):
    # The worker looks for due retries at this interval, which is a second by default.
    settings["dramatiq_worker_timeout"] = "100"
    workers.start(arguments=["-m", "dramatiq", "tasks", "--processes=1", "--threads=1"], **settings)


class RetryDropper(FaultProxy):
    """Discards the retries that a worker publishes, up to a limit unless that is None."""

    def __init__(self, url, limit, closes):
        server = urlsplit(url)
        self.dropped = 0
        self._limit = limit
        self._closes = closes
        super().__init__(server.hostname, server.port)

    def rewrite(self, data, to_client):
        if to_client or b'"retries"' not in data or self.dropped == self._limit:
            return data
        self.dropped += 1
        if self._closes:
            raise ConnectionResetError  # This closes only the publisher's connection.
        return b""


@contextmanager
def dropping_retries(queues, limit, *, closes=True):
    url = queues.settings["BROKER_URL"]
    with closing(RetryDropper(url, limit, closes)) as proxy:
        queues.settings["BROKER_URL"] = proxy.over(url)
        yield proxy


@pytest.fixture
def queues():
    with rabbit_queues() as queues:
        yield queues


@pytest.fixture
def keys():
    with redis_keys() as keys:
        yield keys


def test_the_rows_settings_survive_failures_a_broken_connection_and_a_kill_on_rabbitmq(queues, own_loop):
    with dropping_retries(queues, 1) as proxy, on_rabbitmq(queues, own_loop, CONFIRMATIONS, NO_LIMIT) as workers:
        start(workers)
        workers.survive_failures(FAILURES)
        assert proxy.dropped == 1
        workers.kill_before_commit()
        start(workers)
        workers.expect_recovery()


def test_the_rows_settings_survive_failures_and_a_kill_on_redis(keys, own_loop):
    with on_redis(keys, own_loop, MAINTENANCE, NO_LIMIT) as workers:
        start(workers)
        workers.survive_failures(FAILURES)
        workers.kill_before_commit()
        start(workers, TIMEOUT_SECONDS="1")
        workers.expect_recovery()


def expect_dead_letter(workers, count_dead_letters):
    assert ROW.otherwise == f"Dead-lettered after {DEFAULT_RETRIES} retries, and deleted a week later"
    start(workers)
    workers.fail(FAILURES)
    assert workers.wait(count_dead_letters, "the dead letter") == 1
    assert (workers.attempts(), workers.payments()) == (1 + DEFAULT_RETRIES, {})


def test_by_default_a_failing_message_is_dead_lettered_on_rabbitmq(queues, own_loop):
    with on_rabbitmq(queues, own_loop) as workers:
        expect_dead_letter(workers, lambda: queues.count(".XQ"))
    # RabbitMQ rejects this if the queue has another TTL.
    arguments = {"x-message-ttl": WEEK_IN_MILLISECONDS}
    queues.connection.channel().queue_declare(f"{queues.name}.XQ", durable=True, arguments=arguments)


def test_by_default_a_failing_message_is_dead_lettered_on_redis(keys, own_loop):
    with on_redis(keys, own_loop) as workers:
        expect_dead_letter(workers, lambda: keys.client.zcard(f"{keys.name}:{keys.name}.XQ"))


def expect_loss(workers):
    queues = workers.broker
    start(workers)
    workers.fail(1)
    workers.wait(lambda: queues.removals, "the acknowledgement")
    workers.process_another()
    assert queues.is_empty()
    assert (workers.attempts(), workers.payments()) == (1, {AFTER_THE_FAILURE: 1})


def test_without_confirmations_a_broken_connection_loses_the_retry(queues, own_loop):
    """The connection stays open, as it does until the worker notices the break."""
    with dropping_retries(queues, 1, closes=False) as proxy, on_rabbitmq(queues, own_loop, "", NO_LIMIT) as workers:
        expect_loss(workers)
        workers.wait(lambda: proxy.dropped, "the retry")


def test_a_retry_that_cannot_be_published_is_lost_with_the_checklists_log_line(queues, own_loop):
    (alert,) = Row(CHECKLIST, "Dramatiq").code
    with dropping_retries(queues, None), on_rabbitmq(queues, own_loop, CONFIRMATIONS, NO_LIMIT) as workers:
        expect_loss(workers)
        workers.wait(lambda: alert in workers.log(), "the log line")


def test_without_maintenance_a_killed_workers_message_keeps_waiting_on_redis(keys, own_loop):
    """By default, one command in a thousand runs maintenance. With 0, the result does not depend on chance."""
    with on_redis(keys, own_loop, "maintenance_chance=0", NO_LIMIT) as workers:
        start(workers)
        workers.kill_before_commit()
        start(workers, TIMEOUT_SECONDS="1")
        workers.process_another()
        time.sleep(3)  # The killed worker's heartbeat expires, and the new worker polls several times.
        assert workers.payments() == {AFTER_THE_FAILURE: 1}
        waiting = keys.client.hvals(f"{keys.name}:{keys.name}.msgs")
        assert any(f"event-{KILLED_BEFORE_COMMIT}".encode() in message for message in waiting)
