"""The Celery task, in the prefork pool, on a classic queue of RabbitMQ 4."""

import json
import os
import re
import signal
import time
from contextlib import closing

import pytest

celery = pytest.importorskip("celery")
pytest.importorskip("pika")
pytest.importorskip("redis")

from tests.brokers.own_loop.amqp_proxy import amqp_proxy  # noqa: E402
from tests.brokers.own_loop.harness import FAILS_ONCE, KILLED_BEFORE_COMMIT, ForkingService, event, trial  # noqa: E402
from tests.brokers.transport import rabbitmq  # noqa: E402
from tests.brokers.transport.celery_worker import unreachable_backend  # noqa: E402
from tests.brokers.transport.servers import server_url  # noqa: E402

# This is `celery -A on_celery worker`, with shorter waits, and without contact with the workers of other tests.
WORKER = """
import os

from celery.signals import task_prerun

from on_celery import app

@task_prerun.connect
def report_process(**_):
    os.write(1, f"task in process {os.getpid()}\\n".encode())

app.conf.update(worker_enable_remote_control=False, worker_lost_wait=0.1)
app.worker_main(["worker", "--concurrency=1", "--without-mingle", "--without-gossip", "--without-heartbeat"])
"""
FAILURES = celery.Task.max_retries + 2
PAUSE = 0.1


class TaskQueue:
    def __init__(self, queue, proxy_url, removals):
        self.settings = {"BROKER_URL": proxy_url, "SOURCE": queue.name, "RETRY_SECONDS": str(PAUSE)}
        self._name = queue.name
        self._channel = queue.connection.channel()
        self._removals = removals
        self._published = 0
        self._producer = celery.Celery(broker=queue.url, set_as_current=False)
        self._producer.conf.update(task_default_queue=queue.name, broker_transport_options={"confirm_publish": True})

    def send(self, task="on_celery.receive", **options):
        self._producer.send_task(task, **options)
        self._published += 1

    def publish(self, body, copy=0):
        self.send(args=[json.loads(body)])

    def is_ready(self, instances):
        return self._status().consumer_count == instances

    def is_drained(self):
        return self._status().message_count == 0 and len(self._removals) >= self._published

    def close(self):
        self._producer.close()
        self._channel.exchange_delete(self._name)

    def _status(self):
        return self._channel.queue_declare(self._name, passive=True).method


@pytest.fixture
def queue():
    url = server_url("rabbitmq4")
    with (
        rabbitmq.queue(url, **{"x-queue-type": "classic"}) as created,
        amqp_proxy(url) as (proxy_url, removals),
        closing(TaskQueue(created, proxy_url, removals)) as queue,
    ):
        yield queue


@pytest.fixture
def service(queue, own_loop):
    return own_loop("worker", queue, files={"worker.py": WORKER}, service_class=ForkingService)


def test_every_message_takes_effect_once(service):
    trial(service)


def test_tasks_are_applied_while_the_result_backend_is_down(queue, own_loop):
    with unreachable_backend() as settings:
        worker = WORKER.replace("app.worker_main", f"app.conf.update({settings})\napp.worker_main")
        service = own_loop("worker", queue, files={"worker.py": worker}, service_class=ForkingService)
        service.start()
        queue.publish(event(FAILS_ONCE))
        queue.publish(event(1))
        service.expect_once([FAILS_ONCE, 1])


def test_a_soft_time_limit_during_the_pause_requeues_the_task(queue, own_loop):
    queue.settings["RETRY_SECONDS"] = "30"
    service = own_loop("worker", queue, files={"worker.py": WORKER}, service_class=ForkingService)
    service.start()
    queue.send(args=[json.loads(event(FAILS_ONCE))], soft_time_limit=2)
    service.expect_once([FAILS_ONCE])
    assert "Soft time limit" in service.log()


def test_which_faults_a_task_survives(queue, service):
    """The checks share one worker, because its start takes longer than most of them."""
    service.start()
    service.wait_until_ready()
    for check in (check_time_limit, check_killed_process, check_unknown_task_and_argument, check_many_failures):
        check(queue, service)
        service.database.execute("TRUNCATE payment, inbox")


def check_time_limit(queue, service):
    service.database.execute("SELECT pg_advisory_lock(%s)", [KILLED_BEFORE_COMMIT])
    queue.send(args=[json.loads(event(KILLED_BEFORE_COMMIT))], time_limit=1)
    service.wait(lambda: "Hard time limit" in service.log(), "the time limit")
    service.database.execute("SELECT pg_advisory_unlock(%s)", [KILLED_BEFORE_COMMIT])
    service.expect_once([KILLED_BEFORE_COMMIT])


def check_killed_process(queue, service):
    """Kill only the pool's process. The trial kills the main process, which then cannot acknowledge anything."""
    with service.holding(KILLED_BEFORE_COMMIT):
        process_id = re.findall(r"task in process (\d+)", service.log())[-1]
        os.kill(int(process_id), signal.SIGKILL)
    service.expect_once([KILLED_BEFORE_COMMIT])


def check_unknown_task_and_argument(queue, service):
    """Both are dropped, which is why the guide deploys workers first."""
    queue.send("on_celery.new_task", args=[json.loads(event(1))])
    queue.send(args=[json.loads(event(2))], kwargs={"new_argument": 1})
    service.expect_once([])
    assert "unregistered task" in service.log()
    assert "unexpected keyword argument" in service.log()


def check_many_failures(queue, service):
    service.database.execute(f"ALTER TABLE payment ADD CHECK (nextval('attempts') > {FAILURES})")
    started = time.monotonic()
    queue.publish(event(1))
    service.expect_once([1])
    assert time.monotonic() - started >= FAILURES * PAUSE
