"""The guide's rows for taskiq, on RabbitMQ 4 and Redis."""

import time
from contextlib import contextmanager

import pytest

from tests.brokers.own_loop.harness import AFTER_THE_FAILURE, KILLED_BEFORE_COMMIT
from tests.brokers.own_loop.table_rows import CHECKLIST, SETTINGS, Row, rabbit_queues, redis_keys, task_workers

pytest.importorskip("taskiq_aio_pika")
pytest.importorskip("taskiq_redis")

ROW = Row(SETTINGS, "taskiq")
MIDDLEWARE, STREAM_BROKER = ROW.code
FAILURES = 5  # By default, the middleware makes three attempts.

TASKS = """
import asyncio
import logging

from taskiq import SimpleRetryMiddleware

logging.basicConfig(level=logging.INFO)  # taskiq does not configure a process that the fork server starts.

{broker}
broker.add_middlewares({middleware})

@broker.task(task_name="receive")
async def receive(event):
    try:
        await asyncio.to_thread(process, event)
    except Exception:
        await asyncio.sleep(RETRY_SECONDS)
        raise

runner = None

def send(event):
    global runner
    if runner is None:
        runner = asyncio.Runner()
        runner.run(broker.startup())
    runner.run(receive.kiq(event))
"""
RABBITMQ = """
from taskiq_aio_pika import AioPikaBroker, Exchange, Queue

broker = AioPikaBroker(
    URL, exchange=Exchange(name=SOURCE), task_queues=[Queue(name=SOURCE)], dead_letter_queue=Queue(name=f"{SOURCE}.XQ")
)
"""
STREAM = f"""
import taskiq_redis

broker = taskiq_redis.{STREAM_BROKER}(URL, queue_name=SOURCE, idle_timeout=TIMEOUT_SECONDS * 1000, xread_block=200)
"""
# With the default timeout of redis-py 8, an idle worker keeps restarting.
LIST = """
from taskiq_redis import ListQueueBroker

broker = ListQueueBroker(URL, queue_name=SOURCE, socket_timeout=None, client_name=SOURCE)
"""


@contextmanager
def taskiq_workers(own_loop, broker, middleware):
    """Yield the workers, of which one is started."""
    with (
        rabbit_queues() if broker == RABBITMQ else redis_keys() as place,
        task_workers(own_loop, place, TASKS.format(broker=broker, middleware=middleware)) as workers,
    ):
        start(workers)
        yield workers


def start(workers, **settings):
    workers.start(arguments=["-m", "taskiq", "worker", "tasks:broker", "--workers=1"], **settings)


def test_the_rows_settings_survive_failures_and_a_kill_on_rabbitmq(own_loop):
    assert "pause before you raise" in ROW.advice
    with taskiq_workers(own_loop, RABBITMQ, MIDDLEWARE) as workers:
        workers.survive_failures(FAILURES)
        workers.kill_before_commit()
        start(workers)
        workers.expect_recovery()


def test_the_rows_settings_survive_failures_and_a_kill_on_redis_once_another_task_arrives(own_loop):
    assert "Send taskiq a task regularly" in Row(CHECKLIST, "Dramatiq or taskiq on Redis").advice
    with taskiq_workers(own_loop, STREAM, MIDDLEWARE) as workers:
        workers.survive_failures(FAILURES)
        workers.kill_before_commit()
        start(workers, TIMEOUT_SECONDS="1")
        workers.wait(lambda: workers.log().count("Listening started") >= 2, "the new worker")
        time.sleep(3)  # The task passes its idle timeout, and the worker polls several times.
        assert KILLED_BEFORE_COMMIT not in workers.payments()

        workers.process_another()
        workers.expect_recovery(AFTER_THE_FAILURE)


def test_by_default_a_failed_task_is_acknowledged_on_rabbitmq(own_loop):
    assert ROW.otherwise.startswith("Not run again.")
    with taskiq_workers(own_loop, RABBITMQ, "") as workers:
        queues = workers.broker
        workers.fail(1)
        workers.wait(lambda: queues.removals, "the acknowledgement")
        workers.process_another()
        assert queues.is_empty()
        assert (workers.attempts(), workers.payments()) == (1, {AFTER_THE_FAILURE: 1})


def test_by_default_a_failed_task_is_acknowledged_on_redis(own_loop):
    with taskiq_workers(own_loop, STREAM, "") as workers:
        client, stream = workers.broker.client, workers.broker.name
        workers.fail(1)
        workers.wait(lambda: workers.attempts() and not client.xpending(stream, "taskiq")["pending"], "the failure")
        assert client.xlen(stream) == 1  # A retry would be a second entry.
        workers.process_another()
        assert workers.payments() == {AFTER_THE_FAILURE: 1}


def is_reading(keys):
    return any(client["name"] == keys.name and client["cmd"] == "brpop" for client in keys.client.client_list())


def test_a_list_loses_a_killed_workers_task(own_loop):
    assert "`ListQueueBroker` also loses a killed worker's tasks" in ROW.otherwise
    with taskiq_workers(own_loop, LIST, MIDDLEWARE) as workers:
        workers.kill_before_commit()
        keys = workers.broker
        assert keys.existing() == []
        # Until Redis closes the killed worker's connection, that would take the next task too.
        workers.wait(lambda: not is_reading(keys), "the killed worker to disconnect")
        start(workers)
        workers.process_another()
        assert workers.payments() == {AFTER_THE_FAILURE: 1}
