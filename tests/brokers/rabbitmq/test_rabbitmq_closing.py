"""Closing a RabbitMQ client ends, and frees its sockets, whatever has happened to the connection."""

import asyncio
import logging
import socket
from contextlib import ExitStack, suppress
from threading import Event, Thread, current_thread

import pytest

from inboxgen.runtime.brokers.rabbitmq import pika_client
from inboxgen.runtime.brokers.rabbitmq.amqp import Content
from inboxgen.runtime.deliveries.decisions import Unusable
from tests.brokers.transport.fault_proxy import fault_proxy
from tests.brokers.transport.servers import server_url
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until


@pytest.fixture
def proxy():
    with fault_proxy(server_url("rabbitmq4")) as started:
        yield started


@pytest.fixture
def url(proxy):
    return proxy.over(server_url("rabbitmq4"))


@pytest.fixture
def sockets(url, monkeypatch):
    """The sockets that the test and pika create. The list keeps the garbage collector from closing them."""
    created = []
    initialize = socket.socket.__init__
    test_thread = current_thread()

    def record(self, *arguments, **options):
        initialize(self, *arguments, **options)
        if current_thread() is test_thread or current_thread().name.startswith("pika"):
            created.append(self)

    monkeypatch.setattr(socket.socket, "__init__", record)
    return created


@pytest.mark.parametrize("state", ["open", "lost", "silent"])
def test_pika_closes_its_sockets(proxy, url, sockets, state):
    client = pika_client.Client(logging.getLogger(__name__))
    client.connect(url, {})
    if state == "lost":
        proxy.cut()
        wait_until(lambda: not client.is_open, "the client to notice")
    elif state == "silent":
        proxy.silence()
    client.close()
    assert {created.fileno() for created in sockets} == {-1}
    client.close()


@pytest.mark.parametrize("fault", ["outage", "silence"])
def test_pika_closes_the_sockets_of_a_failed_connection(proxy, url, sockets, monkeypatch, fault):
    with ExitStack() as stack:
        if fault == "outage":
            stack.enter_context(proxy.outage())
        else:
            proxy.rewrite = lambda data, to_client: b""
        with pytest.raises(Unusable, match="cannot connect to RabbitMQ"):
            pika_client.Client(logging.getLogger(__name__)).connect(url, {"stack_timeout": 0.5})
    assert {created.fileno() for created in sockets} == {-1}


@pytest.mark.parametrize("grace", [None, 0.01])
def test_aio_pika_closes_although_the_broker_has_stopped_reading(proxy, url, monkeypatch, grace):
    """RabbitMQ does that to a publisher during a memory alarm."""
    module = pytest.importorskip("inboxgen.runtime.brokers.rabbitmq.aio_pika_client")
    monkeypatch.setattr(module, "_CLOSE_SECONDS", 0.2)
    blocked, finished = Event(), Event()

    def stop_reading(data, to_client):
        blocked.set()
        finished.wait()
        return b""

    async def close_during_a_copy():
        client = module.Client()
        await client.connect(url, {}, confirms=True)
        proxy.rewrite = stop_reading
        content = Content(bytes(16_000_000), {}, {"message_id": "m"})  # more than the kernel buffers
        copying = asyncio.create_task(client.publish("missing", content))
        assert await asyncio.to_thread(blocked.wait, TIMEOUT_SECONDS)
        copying.cancel()
        with suppress(TimeoutError):
            await asyncio.wait_for(client.close(), grace)

    def run_until_exit():
        asyncio.run(close_during_a_copy())  # this also waits for aiormq's tasks
        finished.set()

    Thread(target=run_until_exit, daemon=True).start()
    assert finished.wait(TIMEOUT_SECONDS)
