"""Every RabbitMQ publisher waits through a real alarm. The cases that need a long alarm share one."""

import asyncio
import logging
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from time import sleep
from types import SimpleNamespace
from uuid import uuid4

import pytest
from celery.exceptions import Retry
from sqlalchemy import create_engine

from inboxgen.runtime.brokers.celery import tasks as celery_tasks
from inboxgen.runtime.brokers.celery.relay import publisher as celery
from inboxgen.runtime.brokers.celery.relay.app import default_app
from inboxgen.runtime.brokers.rabbitmq.relay.publisher_async import RabbitPublisher as AsyncPublisher
from inboxgen.runtime.brokers.rabbitmq.relay.publisher_sync import RabbitPublisher
from tests.brokers.contract.publishing import CELERY, BlockingPublisher, Sender, outgoing
from tests.brokers.transport.fault_proxy import fault_proxy
from tests.brokers.transport.rabbitmq_node import MAX_BODY_SIZE
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until
from tests.runtime.outbox.relay.table import Table

pytestmark = pytest.mark.adapters("rabbitmq4-pika")
CLIENTS = ("pika", "aio-pika", "celery")
CONFIRM_SECONDS = 4
HEARTBEAT_SECONDS = 3
CLAIM_SECONDS = 5
ALARM_SECONDS = 16
UNREAD = 900_000  # more than RabbitMQ's socket receives while it is blocked
LARGE = 12_000_000  # more than the sockets' buffers hold


class Connection(BlockingPublisher):
    """A publisher of any client, for a sync relay. It gets settings that it has to override."""

    def __init__(self, client, url, queue):
        log = logging.getLogger(queue)
        if client == "celery":
            app = default_app()
            app.conf.task_default_queue = queue
            super().__init__(celery.CeleryPublisher(url, app, log))
        elif client == "pika":
            super().__init__(RabbitPublisher(f"{url}?blocked_connection_timeout=1", log, lambda url: {"heartbeat": 0}))
        else:
            super().__init__(AsyncPublisher(f"{url}?heartbeat=0", log))

    @property
    def is_serial(self):
        return self._publisher.is_serial

    @property
    def blocked(self):
        return self._publisher.blocked

    def send(self, wave):
        return super().send(*wave)

    def send_and_close(self, queue, size):
        with closing(self):
            return self.send([outgoing(queue, note="x" * size)])


@pytest.fixture(autouse=True)
def short_timeouts(monkeypatch):
    for module in ("rabbitmq.relay.pika_client", "rabbitmq.relay.aio_pika_client", "celery.relay.publisher"):
        monkeypatch.setattr(f"inboxgen.runtime.brokers.{module}.CONFIRM_SECONDS", CONFIRM_SECONDS)
    monkeypatch.setattr("inboxgen.runtime.brokers.rabbitmq.relay.alarm.HEARTBEAT_SECONDS", HEARTBEAT_SECONDS)
    for option in ("read_timeout", "write_timeout"):
        monkeypatch.setitem(celery._TRANSPORT_OPTIONS, option, CONFIRM_SECONDS)
    monkeypatch.setitem(celery._TRANSPORT_OPTIONS, "heartbeat", HEARTBEAT_SECONDS)
    monkeypatch.setattr(celery_tasks, "CONFIRM_SECONDS", CONFIRM_SECONDS)
    monkeypatch.setattr(celery_tasks, "HEARTBEAT_SECONDS", HEARTBEAT_SECONDS)


@contextmanager
def memory_alarm(node):
    alarm = "{resource_limit, memory, node()}"
    node.evaluate(f"rabbit_alarm:set_alarm({{{alarm}, []}}), rabbit_alarm:get_alarms()")
    try:
        yield
    finally:
        node.evaluate(f"rabbit_alarm:clear_alarm({alarm})")


@contextmanager
def allowing_large_messages(node):
    def set_limit(size):
        node.evaluate(
            f"application:set_env(rabbit, max_message_size, {size}), persistent_term:put(max_message_size, {size})"
        )

    set_limit(2 * LARGE)
    try:
        yield
    finally:
        set_limit(MAX_BODY_SIZE)


class Cases:
    """What one client does during the alarm."""

    def __init__(self, client, source, stack, folder):
        self.client = client
        self._source = source
        self._stack = stack
        self._threads = stack.enter_context(ThreadPoolExecutor(3))
        self.proxy = stack.enter_context(fault_proxy(source.url))
        self.queues = {case: f"{source.name}-{client}-{case}" for case in ("relayed", "large", "dead")}
        for queue in self.queues.values():
            source.channel.queue_declare(queue, durable=True)
            stack.callback(source.channel.queue_delete, queue)
        self.table = Table(create_engine(f"sqlite:///{folder}/{client}.db"))
        stack.callback(self.table.engine.dispose)
        self.table.table.metadata.create_all(self.table.engine)
        self.table.add("a1", "a2", "b1", to=self.queues["relayed"])
        self._single = []
        self._relayed = [Connection(client, source.url, self.queues["relayed"]) for _ in range(2)]

    def start(self):
        url = self._source.url
        for connection in self._relayed:
            self._stack.enter_context(self.table.running(connection, claim_seconds=CLAIM_SECONDS))
        self.large = self._start_sending(url, "large", LARGE)
        self.dead = [self._start_sending(self.proxy.over(url), "dead", size) for size in (200_000, LARGE)]

    def are_blocked(self):
        return all(each.blocked for each in self._single) and any(each.blocked for each in self._relayed)

    def are_finished(self):
        return not self.table.waiting() and not any(each.blocked for each in self._single + self._relayed)

    def count(self, case):
        return self._source.channel.queue_declare(self.queues[case], passive=True).method.message_count

    def _start_sending(self, url, case, size):
        connection = Connection(self.client, url, self.queues[case])
        self._single.append(connection)
        return self._threads.submit(connection.send_and_close, self.queues[case], size)


class TaskRetry:
    """A failed Celery task that publishes its retry in a thread."""

    def __init__(self, source, stack):
        self._channel = source.channel
        self._queue = f"{source.name}-retry"
        self._app = default_app()
        self._app.conf.update(broker_url=source.url, task_default_queue=self._queue)
        stack.callback(self._channel.queue_delete, self._queue)
        self._threads = stack.enter_context(ThreadPoolExecutor(1))

    def start(self):
        self.attempt = self._threads.submit(self._retry)

    def count(self):
        return self._channel.queue_declare(self._queue, passive=True).method.message_count

    def _retry(self):
        @self._app.task(shared=False)
        def task(note):
            """No worker runs this."""

        task.push_request(id="m", called_directly=False, args=(), kwargs={"note": "x" * UNREAD})
        celery_tasks._retry(task, SimpleNamespace(headers={}, delay=1))


async def cancel_and_close(url):
    """Stop as an async relay does at its shutdown timeout."""
    publisher = AsyncPublisher(url, logging.getLogger(__name__))
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(publisher.send([outgoing("missing", note="x" * LARGE)]), 1)
    await publisher.close()


def test_alarm_adds_no_copy_and_a_dead_connection_still_times_out(source, tmp_path, caplog):
    with allowing_large_messages(source.node), ExitStack() as stack:
        clients = [Cases(client, source, stack, tmp_path) for client in CLIENTS]
        threads = stack.enter_context(ThreadPoolExecutor(1))
        retry = TaskRetry(source, stack)
        with memory_alarm(source.node):
            retry.start()
            for cases in clients:
                cases.start()
            for cases in clients:
                wait_until(cases.are_blocked, f"{cases.client} to be blocked")
                cases.proxy.silence()
            stopped = threads.submit(asyncio.run, cancel_and_close(source.url))
            sleep(ALARM_SECONDS)
            stopped.result(TIMEOUT_SECONDS)
            for cases in clients:
                for attempt in cases.dead:
                    assert attempt.result(TIMEOUT_SECONDS) != [None], cases.client
                assert not cases.large.done(), cases.client
            assert not retry.attempt.done(), retry.attempt.exception()
        assert isinstance(retry.attempt.exception(TIMEOUT_SECONDS), Retry)
        assert retry.count() == 1
        for cases in clients:
            assert cases.large.result(TIMEOUT_SECONDS) == [None], cases.client
            wait_until(cases.are_finished, f"{cases.client} to finish")
        counts = {cases.client: (cases.count("relayed"), cases.count("large")) for cases in clients}
        assert counts == dict.fromkeys(CLIENTS, (3, 1))
        for cases in clients:
            log = [text for name, _level, text in caplog.record_tuples if name == cases.queues["large"]]
            assert sum("RabbitMQ has blocked publishing: low on memory" in text for text in log) == 1


@pytest.mark.adapters("rabbitmq*", CELERY)
def test_stop_signal_ends_a_blocked_relay(adapter, service, tmp_path):
    sender = Sender(service, tmp_path)
    message_id = uuid4()
    for name in ("first", "second"):  # RabbitMQ can still confirm the first wave
        sender.publish(name, message_id)
    with adapter.server() as node, memory_alarm(node):
        relay = sender.start_relay("--broker", service.source.url, "--grace=1")
        service.wait_until(lambda: "RabbitMQ has blocked publishing" in relay.log(), "the warning")
        assert relay.stop() == 0
    assert "Traceback" not in relay.log()
