"""A webhook's worker keeps a lease for as long as it needs the request, and no longer."""

import pytest

from tests.brokers.contract.service import message
from tests.support.generated import Change

pytestmark = pytest.mark.adapters("webhook-worker*")

# The worker takes every request at once, and keeps those behind a slow handler, however busy the machine is.
KEEPS_ALL = (
    Change("_core/worker/loop_{io}", "wanted = max(1, ", "wanted = max(3, "),
    Change("_core/worker/channel_{io}", "waiting_since + _RELEASE_SECONDS", "waiting_since + 600"),
)


def test_prefetched_requests_are_put_back_without_an_attempt(deploy):
    service = deploy(changes=KEEPS_ALL)
    service.publish(message("running", "block"), message("second"), message("third"))
    worker = service.start()
    service.wait_for_call("running")
    assert service.source.requests() == [("at work", 1)] * 3
    worker.terminate()
    service.wait_until_unhealthy(worker)  # it has seen the signal, and has renewed the leases meanwhile
    service.controls.release("running")
    assert worker.wait() == 0
    assert service.source.requests() == [("waiting", 0)] * 2
    service.start()
    service.assert_outcome(["running", "second", "third"])
