"""After a guard refuses a gathered statement, later deliveries get a working connection from the pool."""

import asyncio

import pytest

from tests.runtime.caller.conftest import ALL_DRIVERS, connect
from tests.runtime.claims.standalone.gathered import KINDS, deliver_after_refusals
from tests.support.generated import ASYNC

ASYNC_DRIVERS = [name for name, (_, _, is_async) in ALL_DRIVERS.items() if is_async]
SLOW_QUERIES = {"postgresql": "SELECT pg_sleep(0.03)", "sqlite": "SELECT 1"}


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("driver", ASYNC_DRIVERS)
def test_later_deliveries_succeed(driver, kind, observers, monkeypatch):
    observer, drivername, _ = connect(driver, observers, monkeypatch)
    query = SLOW_QUERIES.get(observer.name, "SELECT SLEEP(0.03)")
    asyncio.run(deliver_after_refusals(ASYNC, kind, observer.url.set(drivername=drivername), query))
