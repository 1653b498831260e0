"""Async deliveries race on PostgreSQL, where each driver has its own way to claim and to check the transaction."""

import pytest

from tests.product.interleavings.conftest import level_id
from tests.product.interleavings.delivery_scenarios import DELIVERIES, deliveries
from tests.product.interleavings.shop import AsyncShop
from tests.runtime.consume.conftest import LEVELS

DRIVERS = ("asyncpg", "psycopg_async")
TRANSACTIONAL = [name for name in DELIVERIES if not name.startswith("external")]


@pytest.fixture(params=[(driver, level) for driver in DRIVERS for level in LEVELS["postgresql"]], ids=level_id)
def database(request, open_database):
    driver, level = request.param
    pytest.importorskip(driver.removesuffix("_async"))
    return open_database("postgresql", level, async_driver=driver)


@pytest.mark.parametrize("first_fails", [False, True], ids=["succeeds", "fails"])
@pytest.mark.parametrize("name", TRANSACTIONAL)
def test_async_deliveries(explore, name, first_fails):
    explore(deliveries(name, first_fails, AsyncShop))
