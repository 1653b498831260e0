"""Deliveries race with each other."""

from contextlib import suppress

import pytest
from sqlalchemy.exc import OperationalError

from tests.product.interleavings.broker import Message
from tests.product.interleavings.conftest import on_servers, on_sqlite
from tests.product.interleavings.delivery_scenarios import DELIVERIES, deliveries
from tests.product.interleavings.explorer.run import Race
from tests.product.interleavings.shop import EXTERNAL, Shop


@pytest.mark.parametrize("first_fails", [False, True], ids=["succeeds", "fails"])
@pytest.mark.parametrize("name", DELIVERIES)
@on_servers
def test_deliveries(explore, name, first_fails):
    explore(deliveries(name, first_fails))


@pytest.mark.parametrize(("name", "first_fails"), [("three copies", False), ("a newer version", True)])
@on_sqlite
def test_deliveries_on_sqlite(explore, name, first_fails):
    explore(deliveries(name, first_fails))


def takeover(consumer, second_fails):
    """The first worker's lease expires at any moment, and then a second worker receives a copy."""

    def scenario(database):
        shop = Shop(database)
        deliver = shop.worker(Message(consumer), error=RuntimeError("the handler failed") if second_fails else None)

        def expire_and_deliver(actor):
            with suppress(OperationalError):  # a conflict or a lost reply leaves the lease in either state
                shop.expire_leases(actor.engine)
            deliver(actor)

        return Race({"worker 1": shop.worker(Message(consumer)), "worker 2": expire_and_deliver}, shop.check_fencing)

    return scenario


@pytest.mark.parametrize("second_fails", [False, True], ids=["succeeds", "fails"])
@pytest.mark.parametrize("consumer", EXTERNAL)
def test_expiring_lease(explore, consumer, second_fails):
    explore(takeover(consumer, second_fails))
