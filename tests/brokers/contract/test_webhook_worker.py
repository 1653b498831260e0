"""A webhook's worker keeps a lease for as long as it needs the request, and no longer."""

import pytest

from tests.brokers.contract import test_delivery
from tests.brokers.contract.service import message
from tests.support.generated import Change

pytestmark = pytest.mark.adapters("webhook-worker*")

# The worker takes every request at once, and keeps those behind a slow handler, however busy the machine is.
KEEPS_ALL = (
    Change("_core/worker/loop_{io}", "wanted = max(1, ", "wanted = max(3, "),
    Change("_core/worker/channel_{io}", "waiting_since + _RELEASE_SECONDS", "waiting_since + 600"),
)
RECEIVER = "_core/webhooks/queue/receiver_{io}"
RENEW = "self._postpone(_leases(messages), LEASE_SECONDS, IN_FLIGHT)"
RENEW_COPIES = RENEW.replace("_leases(messages)", "[Lease(one.before, one.current) for one in _leases(messages)]")


def check_release_at_shutdown(service):
    service.publish(message("running", "block"), message("second"), message("third"))
    worker = service.start()
    service.wait_for_call("running")
    assert service.source.requests() == [("at work", 1)] * 3
    worker.terminate()
    service.wait_until_unhealthy(worker)  # it has seen the signal, and has renewed the leases meanwhile
    service.controls.release("running")
    assert worker.wait() == 0
    assert service.source.requests() == [("waiting", 0)] * 2, "a lease was left in place"
    service.start()
    service.assert_outcome(["running", "second", "third"])


def test_prefetched_requests_are_put_back_without_an_attempt(deploy):
    check_release_at_shutdown(deploy(changes=KEEPS_ALL))


@pytest.mark.tier("matrix")
@pytest.mark.adapters("webhook-worker")
def test_a_release_that_keeps_the_lease_is_found(deploy):
    fault = Change("_core/webhooks/queue/table", "(lease.current, lease.before)", "(lease.current, lease.current)")
    with pytest.raises(AssertionError, match="a lease was left in place"):
        check_release_at_shutdown(deploy(changes=(*KEEPS_ALL, fault)))


@pytest.mark.tier("matrix")
@pytest.mark.adapters("webhook-worker")
def test_a_renewal_that_forgets_the_new_place_is_found(deploy):
    service = deploy(changes=(Change(RECEIVER, RENEW, RENEW_COPIES),))
    with pytest.raises(AssertionError, match="another worker received the message"):
        test_delivery.test_long_handler_keeps_its_message(service)
