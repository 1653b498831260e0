"""Deliveries race with each other."""

from contextlib import suppress

import pytest
from sqlalchemy.exc import OperationalError

from tests.product.interleavings.broker import Message
from tests.product.interleavings.delivery_scenarios import DELIVERIES, deliveries
from tests.product.interleavings.explorer import search
from tests.product.interleavings.explorer.run import Race, Violation
from tests.product.interleavings.shop import EXTERNAL, Shop
from tests.support.generated import Change


@pytest.mark.reduced_matrix
@pytest.mark.parametrize("first_fails", [False, True], ids=["succeeds", "fails"])
@pytest.mark.parametrize("name", DELIVERIES)
def test_deliveries(explore, name, first_fails):
    explore(deliveries(name, first_fails))


def takeover(consumer, second_fails, changes=()):
    """The first worker's lease expires at any moment, and then a second worker receives a copy."""

    def scenario(database):
        shop = Shop(database, changes)
        deliver = shop.worker(Message(consumer), error=RuntimeError("the handler failed") if second_fails else None)

        def expire_and_deliver(actor):
            with suppress(OperationalError):  # a conflict or a lost reply leaves the lease in either state
                shop.expire_leases(actor.engine)
            deliver(actor)

        return Race({"worker 1": shop.worker(Message(consumer)), "worker 2": expire_and_deliver}, shop.check_fencing)

    return scenario


@pytest.mark.reduced_matrix
@pytest.mark.parametrize("second_fails", [False, True], ids=["succeeds", "fails"])
@pytest.mark.parametrize("consumer", EXTERNAL)
def test_expiring_lease(explore, consumer, second_fails):
    explore(takeover(consumer, second_fails))


@pytest.mark.tier("matrix")
def test_completion_without_the_fencing_token_is_found(open_database):
    unfenced = Change(
        "_core/external_effects/statements",
        "self.complete[database] = own_claim",
        "self.complete[database] = update_marker(inbox).where(leases.is_in_progress)",
    )
    database = open_database("postgresql", "READ COMMITTED")
    with pytest.raises(Violation, match="completed by another attempt"):
        search.explore(database, takeover("card", second_fails=True, changes=(unfenced,)), search.Bound(1, faults=0))
