"""NATS servers and accounts with other versions, limits and flags, and frozen servers."""

import asyncio
import os
import signal
from contextlib import closing, contextmanager
from importlib import import_module

import pytest

from inboxgen.runtime.deliveries.decisions import Unusable
from tests.brokers.contract.nats_startup import start_filtered, startup_error
from tests.brokers.contract.service import message
from tests.brokers.transport.nats import PlainClient, private_server

pytestmark = pytest.mark.adapters("nats")


@contextmanager
def moved(service, stream_config=(), **settings):
    """Give the service a stream on a server of its own."""
    with private_server(**settings) as server, closing(PlainClient(server.port)) as client:
        service.source = type(service.source)(server, client, **dict(stream_config))
        yield service.source


@pytest.fixture
def frozen_url():
    """The URL of a server for which the kernel still accepts connections."""
    with private_server() as server:
        server.process.send_signal(signal.SIGSTOP)
        os.waitpid(server.process.pid, os.WUNTRACED)
        yield server.url("worker")


def connected_port(url, **settings):
    async def connect():
        connection = import_module("inboxgen.runtime.brokers.nats.connection").Connection()
        try:
            await connection.open(url, settings)
            await connection.call("INFO")
            return connection.client.connected_url.port
        finally:
            await connection.close()

    return asyncio.run(connect())


def test_frozen_server_is_skipped(source, frozen_url):
    assert connected_port(f"{frozen_url},{source.url}", dont_randomize=True) == source.server.port


def test_frozen_server_still_requires_tls_of_the_next(source, frozen_url):
    with pytest.raises(Unusable, match="TLS"):
        connected_port(f"{frozen_url.replace('nats:', 'tls:')},{source.url}", dont_randomize=True)


def test_frozen_server_is_named_as_the_cause(service, frozen_url):
    assert "no server answered within 5 seconds" in startup_error(service.start(broker_url=frozen_url))


def test_connection_function_replaces_the_listed_servers(source, frozen_url):
    for servers in (source.url, [source.url]):
        assert connected_port(frozen_url, servers=servers) == source.server.port


def test_oldest_server(service):
    with moved(service, oldest=True) as source:
        if source.client.version < (2, 10):
            assert "need NATS 2.10" in startup_error(start_filtered(service, ["a", "b"]))
            assert "error" in source.durable()
        service.publish(message("good", "fail once"), message("bad", "fail"))
        service.start()
        service.assert_outcome(["good"], dead=["bad"])
        assert source.durable()["config"]["max_ack_pending"] == -1


def test_new_durable_has_no_limit_of_pending_messages(service):
    service.wait_until_healthy(service.start())
    assert service.source.durable()["config"]["max_ack_pending"] == -1


def test_new_durable_gets_the_lowest_cap(service):
    stream_config = {"consumer_limits": {"max_ack_pending": 2000}}
    with moved(service, stream_config, account={"max_ack_pending": 5000}) as source:
        service.wait_until_healthy(service.start())
        assert source.durable()["config"]["max_ack_pending"] == 2000


@pytest.mark.parametrize(
    ("limit", "waiting", "deliveries", "is_reported"),
    [
        pytest.param(2, 1, 2, True, id="retried-by-other-workers"),
        pytest.param(2, 1, 1, False, id="busy"),
        pytest.param(2, 0, 2, False, id="nothing-waits"),
        pytest.param(1, 1, 2, False, id="ordered"),
    ],
)
def test_full_durable_is_reported_only_if_failures_block_others(source, limit, waiting, deliveries, is_reported):
    source.create_durable(max_ack_pending=limit, ack_wait=3600 * 10**9)
    for number in range(limit + waiting):
        source.publish(message(f"m{number}"))
    source.deliver_and_return(limit, deliveries - 1)
    durables = import_module("inboxgen.runtime.brokers.nats.durables")
    durable = durables.Durable(source.name, source.durable()["name"], 3600, None, None, True, 1)

    async def fill_and_check():
        connection = durables.Connection()
        await connection.open(source.url, {})
        try:
            assert len(await connection.pull(durable.stream, durable.name, limit, 30)) == limit
            return await durables.find_full(connection, durable, held=0)
        finally:
            await connection.close()

    assert bool(asyncio.run(fill_and_check())) == is_reported


def test_denied_check_for_a_full_durable_is_skipped(source):
    source.create_durable()
    durables = import_module("inboxgen.runtime.brokers.nats.durables")
    durable = durables.Durable(source.name, source.durable()["name"], 3600, None, None, True, 1)

    async def check():
        connection = durables.Connection()
        await connection.open(source.url, {})
        try:
            return await durables.find_full(connection, durable, held=1)
        finally:
            await connection.close()

    with source.denying("$JS.API.CONSUMER.INFO.>"):
        assert asyncio.run(check()) is None


def test_account_that_requires_max_bytes(service):
    limits = {"max_bytes": 1 << 20, "discard": "new"}
    with moved(service, limits, account={"max_bytes_required": True}) as source:
        name = source.dead_stream
        assert f"Create it yourself, with the subjects {name}, max_bytes" in startup_error(service.start())
        source.client.call(f"STREAM.CREATE.{name}", name=name, subjects=[name], **limits)
        service.publish(message("good"), message("bad", "fail"))
        service.start()
        service.assert_outcome(["good"], dead=["bad"])


def test_documented_permissions_cover_the_new_acknowledgement_subjects(service):
    with moved(service, feature_flags={"js_ack_fc_v2": True}) as source:
        source.create_durable()
        source.client.call(f"STREAM.CREATE.{source.dead_stream}", name=source.dead_stream)
        service.publish(message("good", "fail once"), message("bad", "fail"))
        service.start(broker_url=source.least_privilege_url())
        service.assert_outcome(["good"], dead=["bad"])
