"""With `key: nats` or `key: redis`, a message is identified by its position in the stream."""

import json

import pytest

from tests.brokers.contract.service import message

pytestmark = pytest.mark.adapters("nats", "redis")


def test_redelivery_keeps_its_key(adapter, deploy):
    service = deploy(overrides=json.dumps({"key": adapter.broker["kind"]}))
    service.publish(message("m", "block")._replace(id=None))
    with service.source.proxied() as (url, proxy):
        worker = service.start(broker_url=url)
        service.wait_for_call("m")
        proxy.silence()  # the acknowledgement is lost
        service.controls.release("m")
        service.wait_for_effects("m")
        worker.kill()
    service.start()
    service.assert_outcome(["m"])
