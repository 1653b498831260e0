"""The health file is fresh only while the consumer makes progress or polls an empty source."""

import time

import pytest

from tests.brokers.contract.adapter import Feature
from tests.brokers.contract.service import message

pytestmark = pytest.mark.needs(Feature.RUN_COMMAND)
STALL_SECONDS = 1
OPTIONS = ("--stall-timeout", str(STALL_SECONDS))


@pytest.mark.optional
def test_idle_worker_is_healthy_and_hung_worker_is_not(service):
    worker = service.start(*OPTIONS)
    service.wait_until_healthy(worker)
    time.sleep(STALL_SECONDS)
    service.wait_until_healthy(worker)
    service.publish(message("hung", "block"))
    service.wait_for_call("hung")
    service.wait_until_unhealthy(worker)
    service.controls.release("hung")
    service.wait_until_healthy(worker)
    service.assert_outcome(["hung"])


@pytest.mark.core
def test_database_outage_is_unhealthy(service, database_proxy):
    url, proxy = database_proxy
    worker = service.start(database_url=url)
    service.wait_until_healthy(worker)
    with proxy.outage():
        service.publish(message("m"))
        service.wait_until_unhealthy(worker)
    service.assert_outcome(["m"])
    service.wait_until_healthy(worker)


@pytest.mark.needs(Feature.BROKER_CONNECTION)
@pytest.mark.optional
def test_broker_outage_is_unhealthy(service):
    with service.source.proxied() as (url, proxy):
        worker = service.start(*OPTIONS, broker_url=url)
        service.wait_until_healthy(worker)
        with proxy.outage():
            service.wait_until_unhealthy(worker)
        service.publish(message("m"))
        service.assert_outcome(["m"])
        service.wait_until_healthy(worker)
