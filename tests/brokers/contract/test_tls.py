"""Workers that are configured as their broker's page says, on the server's own TLS listener.

Each listener has a certificate for `localhost` from a private certificate authority, and requires a client certificate.
"""

import re
from uuid import uuid4

import pytest

from inboxgen.runtime.brokers.tls import CONTEXT_SETTINGS
from tests.brokers.contract.adapter import Message
from tests.brokers.contract.publishing import Sender, open_publisher, outgoing
from tests.brokers.contract.service import message
from tests.brokers.contract.tls import (
    DOCUMENTED_FOLDER,
    documented_deployment,
)
from tests.brokers.transport.certificates import certificates
from tests.support.pages import read_page

ADAPTERS = ("rabbitmq*", "kafka", "nats", "redis")
# By broker: what an error must name for the certificate authority, and for the client certificate.
SETTINGS = {
    "rabbitmq": ("cafile", "load_cert_chain"),
    "nats": ("cafile", "load_cert_chain"),
    "kafka": ("ssl.ca.location", "ssl.certificate.location"),
    "redis": ("ssl_ca_certs", "ssl_certfile"),
}


@pytest.fixture
def kind(adapter):
    return adapter.broker["kind"]


@pytest.fixture
def tls(adapter, deploy, tmp_path):
    with documented_deployment(adapter, deploy, tmp_path) as deployment:
        yield deployment


@pytest.mark.adapters(*ADAPTERS)
def test_messages_retries_and_dead_letters_use_tls(tls):
    tls.service.publish(message("good"), message("retried", "fail once"), Message("bad", b"{"))
    worker = tls.start()
    tls.service.assert_outcome(["good", "retried"], dead=["bad"])
    assert tls.service.controls.calls("retried") == 2
    assert not worker.has_reconnected()
    assert worker.stop() == 0


@pytest.mark.adapters("rabbitmq*", "kafka")
def test_relay_uses_the_workers_settings(tls, kind, tmp_path):
    sender = Sender(tls.service, tmp_path)
    sender.publish("sent", uuid4())
    sender.start_relay("--broker", tls.configure())
    sender.wait_until_sent()
    assert not tls.service.source.is_settled()

    tls.omit(f"{DOCUMENTED_FOLDER}/client.")
    rejected = sender.start_relay("--broker", tls.configure())
    assert rejected.wait() == 3
    assert SETTINGS[kind][1] in rejected.log().splitlines()[-1]


@pytest.mark.adapters("rabbitmq*")
def test_relay_without_a_connection_function_takes_the_files_from_its_url(adapter, source):
    client = "pika" if adapter.api == "sync" else "aio-pika"
    query = re.search(rf"\| {client} \| `(.*cafile.+)`", read_page("rabbitmq.md"))[1]
    url = f"amqps://guest:guest@localhost:{source.node.tls_port}/%2F?{query}"
    with open_publisher(adapter, url.replace(DOCUMENTED_FOLDER, str(certificates()))) as publisher:
        assert publisher.send(outgoing(source.name)) == [None]


@pytest.mark.adapters(*ADAPTERS)
def test_private_authority_is_not_trusted_by_default(tls, kind):
    tls.omit(DOCUMENTED_FOLDER)
    tls.module = ""
    error = tls.startup_error()
    assert "certificate verify failed" in error
    assert SETTINGS[kind][0] in error


@pytest.mark.adapters(*ADAPTERS)
def test_certificate_for_another_host_is_rejected(tls):
    tls.url = tls.url.replace("localhost", "127.0.0.1")
    error = tls.startup_error()
    assert "certificate verify failed" in error
    assert "a host name that the certificate lists" in error


@pytest.mark.adapters(*ADAPTERS)
def test_missing_client_certificate_names_its_setting(tls, kind):
    tls.omit(f"{DOCUMENTED_FOLDER}/client.")
    assert SETTINGS[kind][1] in tls.startup_error()


@pytest.mark.adapters("redis")
def test_missing_file_is_not_mistaken_for_a_network_error(tls):
    tls.url = tls.url.replace("ca.pem", "missing.pem")
    assert "Check the paths of the certificate and key files" in tls.startup_error()


@pytest.mark.adapters("redis")
def test_tls_settings_in_a_plain_url_suggest_rediss(tls):
    tls.url = tls.url.replace("rediss://", "redis://")
    assert "Start the broker URL with rediss://" in tls.startup_error()


@pytest.mark.adapters("rabbitmq*-faststream")
def test_aio_pika_warns_that_it_ignores_the_context_of_a_plain_url(tls):
    tls.url = tls.service.source.url
    worker = tls.start()
    tls.service.wait_until_healthy(worker)
    assert "connecting without TLS: ssl_context needs an amqps:// broker URL" in worker.log()


@pytest.mark.adapters("nats")
def test_nats_does_not_fall_back_to_plain_text(service):
    worker = service.start(broker_url=service.source.url.replace("nats://", "tls://"))
    assert worker.wait() == 3
    assert "the server does not offer TLS" in worker.log()


def test_expired_certificate_is_not_blamed_on_the_authority():
    error = "[SSL: CERTIFICATE_VERIFY_FAILED] certificate verify failed: certificate has expired (_ssl.c:992)"
    assert "Renew the server's certificate" in CONTEXT_SETTINGS.fix_for(error, uses_tls=True)


def test_lost_plain_connection_is_not_blamed_on_a_certificate():
    assert CONTEXT_SETTINGS.fix_for("[Errno 104] Connection reset by peer", uses_tls=False) == ""
