"""The outbox's RabbitMQ publishers report only stored messages as sent, and recover from each failure."""

import asyncio
from contextlib import contextmanager

import pytest

from inboxgen.runtime.deliveries.decisions import Unreachable
from inboxgen.runtime.outbox.reasons import REJECTED, UNCONFIRMED, UNROUTABLE
from tests.brokers.contract.publishing import open_publisher, outgoing
from tests.brokers.transport.fault_proxy import fault_proxy
from tests.brokers.transport.rabbitmq_node import MAX_BODY_SIZE

pytestmark = pytest.mark.adapters("rabbitmq*")


@pytest.fixture
def publisher(adapter, source):
    with open_publisher(adapter, source.url) as opened:
        yield opened


@contextmanager
def short_timeouts(adapter):
    client = "aio_pika_client" if adapter.api == "async" else "pika_client"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(f"inboxgen.runtime.brokers.rabbitmq.relay.{client}.CONFIRM_SECONDS", 0.3)
        patch.setattr(f"inboxgen.runtime.brokers.rabbitmq.{client}._CLOSE_SECONDS", 0.1)
        patch.setattr("inboxgen.runtime.brokers.rabbitmq.aio_pika_client._ABANDON_SECONDS", 2)
        yield


def test_message_is_persistent_and_keeps_its_routing_key_and_headers(publisher, source):
    message = outgoing(f"{source.name}/eu/orders.paid", headers={"ce_mark": "ü"})
    assert publisher.send(message) == [None]
    method, properties, body = source.channel.basic_get(source.name, auto_ack=True)
    assert (method.exchange, method.routing_key, body) == (source.name, "eu/orders.paid", message.body)
    assert (properties.message_id, properties.type) == (message.id, "Noted")
    assert properties.headers.items() >= message.headers.items()
    assert (properties.delivery_mode, properties.content_type) == (2, "application/json")


def test_full_queue_fails_exactly_the_messages_that_it_rejects(publisher, source):
    source.recreate({"x-queue-type": "classic", "x-max-length": 150, "x-overflow": "reject-publish"})
    messages = [outgoing(source.name) for _ in range(200)]
    assert publisher.send(*messages[:100]) == [None] * 100
    assert publisher.send(*messages[100:]) == [None] * 50 + [REJECTED] * 50
    assert source.channel.queue_purge(source.name).method.message_count == 150


def test_unroutable_messages_fail_even_if_they_share_an_id(publisher, source):
    message = outgoing("missing")
    assert publisher.send(message, outgoing("missing"), message) == [UNROUTABLE] * 3
    assert publisher.send(message._replace(to=source.name)) == [None]


def test_closed_channel_reports_the_brokers_reason(publisher, source):
    errors = publisher.send(*(outgoing("missing/key") for _ in range(100)))
    assert all(errors)
    assert "no exchange 'missing'" in errors[0]
    [error] = publisher.send(outgoing(source.name, note="x" * MAX_BODY_SIZE))
    assert "larger than configured max size" in error
    assert publisher.send(outgoing(source.name)) == [None]


def test_write_permission_on_the_exchange_is_enough(adapter, source):
    url = source.node.add_user(write=f"^{source.name}$", read="^$")
    with open_publisher(adapter, url) as publisher:
        assert "ACCESS_REFUSED" in publisher.send(outgoing(source.name))[0]
        assert publisher.send(outgoing(f"{source.name}/")) == [None]


def test_silent_connection_is_replaced(adapter, source):
    with fault_proxy(source.url) as proxy, open_publisher(adapter, proxy.over(source.url)) as publisher:
        proxy.silence()
        with short_timeouts(adapter):
            assert publisher.send(outgoing(source.name)) == [UNCONFIRMED]
        with proxy.outage(), pytest.raises(Unreachable, match="cannot connect to RabbitMQ"):
            publisher.open()
        assert publisher.send(outgoing(source.name)) == [None]


@pytest.mark.adapters("rabbitmq*-faststream")
def test_canceled_publication_is_not_confirmed(publisher, source, monkeypatch):
    async def cancel(*_arguments, **_options):
        raise asyncio.CancelledError  # as aiormq does to the requests of a connection that closes

    monkeypatch.setattr("aiormq.Channel.basic_publish", cancel)
    assert publisher.send(outgoing(source.name)) == ["the connection to RabbitMQ was lost"]
