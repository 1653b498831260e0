"""The broker clients have the private names that the runtime uses, and a missing one is an error at startup."""

import asyncio
import logging
from contextlib import closing
from importlib import import_module
from pkgutil import resolve_name

import pytest

from inboxgen.runtime.deliveries.decisions import Unusable
from tests.brokers.transport.servers import server_url

LOG = logging.getLogger(__name__)


def runtime_module(name, library):
    pytest.importorskip(library)
    return import_module(f"inboxgen.runtime.{name}")


@pytest.mark.parametrize(
    "name", ["_process_headers", "_process_msg", "_send_publish", "_send_command", "_flush_pending"]
)
def test_nats_py_without_a_header_method_is_rejected(monkeypatch, name):
    module = runtime_module("brokers.nats.connection", "nats")
    module.require_header_methods()
    monkeypatch.delattr(f"nats.aio.client.Client.{name}")
    monkeypatch.delattr("nats.aio.client.Client.connect")  # the check must come first

    async def connect():
        await module.Connection().open("nats://", {})

    with pytest.raises(Unusable, match=f"nats-py lacks Client.{name}, which"):
        asyncio.run(connect())


def test_nats_py_has_the_names_of_the_tls_check():
    client = pytest.importorskip("nats.aio.client").Client()
    assert {"_connect_command", "_current_server", "_server_info"} <= set(dir(client))


@pytest.mark.parametrize(
    "name", ["decode.METHODS", "decode.TABLE_MAPPING", "decode.embedded_value", "encode.encode_table_value"]
)
def test_pamqp_without_a_part_of_its_codec_is_rejected(monkeypatch, name):
    module = runtime_module("brokers.rabbitmq.aio_pika_client", "aio_pika")
    module.install_decoders()
    monkeypatch.delattr(f"pamqp.{name}")
    with pytest.raises(Unusable, match=f"pamqp lacks pamqp.{name}, which"):
        asyncio.run(module.Client().connect(server_url("rabbitmq4"), {}))


class Without:
    """Hides an attribute from the runtime. The library itself still needs it."""

    def __init__(self, target, hidden):
        self.target = target
        self.hidden = hidden

    def __getattr__(self, name):
        if name == self.hidden:
            raise AttributeError(name)
        return getattr(self.target, name)


@pytest.mark.parametrize(
    ("factory", "name"), [("pika.Connection", "_connection"), ("pika.Connection.channel", "_channel")]
)
def test_pika_without_its_wrapped_object_is_rejected(monkeypatch, factory, name):
    client = runtime_module("brokers.rabbitmq.relay.pika_client", "pika").WaveClient(LOG)
    create = resolve_name(factory)
    monkeypatch.setattr(factory, lambda *arguments, **options: Without(create(*arguments, **options), name))
    with closing(client):
        with pytest.raises(Unusable, match=rf"pika lacks \w+\.{name}, which"):
            client.connect(server_url("rabbitmq4"), {})
        client._connection.hidden = None  # so that the sockets are closed


def test_pika_has_the_names_that_close_its_sockets():
    module = runtime_module("brokers.rabbitmq.pika_internals", "pika")
    connection = module.open_connection(module.pika.URLParameters(server_url("rabbitmq4")))
    try:
        assert connection._ioloop_thread.is_alive()
        assert callable(connection._connection._transport._close_and_finalize)
    finally:
        module.close_connection(connection, 2)


@pytest.mark.parametrize("name", ["blocking_read", "frame_writer"])
def test_py_amqp_without_a_replaced_method_is_rejected(monkeypatch, name):
    module = runtime_module("brokers.celery.relay.publisher", "celery")
    watch = module.AlarmWatcher
    app = import_module("celery").Celery(set_as_current=False)
    with app, closing(module.CeleryPublisher(server_url("rabbitmq4"), app)) as publisher:
        publisher.open()
        publisher.close()
        monkeypatch.setattr(module, "AlarmWatcher", lambda client, alarm: watch(Without(client, name), alarm))
        for _attempt in range(2):  # the second must not reuse the rejected connection
            with pytest.raises(Unusable, match=rf"amqp lacks \w+\.{name}, which"):
                publisher.open()
