"""Workers on older releases of their client either work, or name the release to install."""

from contextlib import ExitStack, closing

import pytest

from tests.brokers.contract.service import message
from tests.brokers.contract.tls import documented_deployment
from tests.brokers.transport.rabbitmq_node import private_node
from tests.brokers.transport.workers import ForkServer
from tests.support.other_versions import installed

AIO_PIKA_9 = ("aio-pika==9.6.2", "aiormq==6.9.4", "pamqp==3.3.0")


@pytest.fixture
def tls(adapter, deploy, tmp_path):
    with documented_deployment(adapter, deploy, tmp_path) as deployment:
        yield deployment


@pytest.fixture
def downgrade(pytestconfig):
    """A function that makes a service start its workers with these releases."""
    with ExitStack() as stack:

        def downgrade(service, *releases):
            folders = [installed(pytestconfig, release.replace("==", "-"), release) for release in releases]
            service.forks = stack.enter_context(closing(ForkServer(*folders)))

        yield downgrade


def startup_error(worker, created_queues=0):
    assert worker.wait() == 3
    *earlier, line = worker.log().splitlines()
    assert [" INFO created queue " in text for text in earlier] == [True] * created_queues
    return line


@pytest.mark.adapters("rabbitmq*-pika")
def test_pika_without_a_thread_safe_connection_is_rejected(downgrade, service):
    downgrade(service, "pika==1.4.4")
    error = startup_error(service.start())
    assert "pika 1.4.4" in error
    assert 'pip install "pika>=1.5.1"' in error


@pytest.mark.adapters("rabbitmq3-faststream")
def test_aio_pika_9_is_rejected_only_on_rabbitmq_4(downgrade, service):
    downgrade(service, *AIO_PIKA_9)
    service.publish(message("retried", "fail once", headers=[("balance", -1)]))
    service.start()
    service.assert_outcome(["retried"])

    error = startup_error(service.start("--declare", broker_url=private_node(4).url), created_queues=1)
    assert "aio-pika 9.6.2" in error
    assert 'pip install "aio-pika>=10.2"' in error


@pytest.mark.adapters("nats")
def test_old_nats_py_is_rejected_only_if_it_would_omit_tls(downgrade, source, tls):
    service = tls.service
    downgrade(service, "nats-py==2.16.0")
    service.publish(message("encrypted"))
    worker = tls.start()
    service.assert_outcome(["encrypted"])
    assert worker.stop() == 0

    # This server has no TLS. A wrong password would be reported if it had been sent.
    tls.url = source.url.replace("secret", "wrong")
    assert 'pip install "nats-py>=2.17,<3"' in startup_error(tls.start())
    tls.module = "def connection_settings(url): return {}"
    tls.url = tls.url.replace("nats://", "tls://")
    assert "nats-py 2.16.0 would not use TLS" in startup_error(tls.start())
    tls.url = source.url
    service.source = source
    service.wait_until_healthy(tls.start())
