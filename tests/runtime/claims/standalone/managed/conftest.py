"""The fixtures of tests/runtime/guards, with standalone packages."""

import pytest

from tests.runtime.claims.standalone.specs import ALL_EXTRAS, NO_EXTRAS
from tests.runtime.guards import conftest as guards
from tests.runtime.guards.async_delivery import DRIVERS, AsyncDeliverer
from tests.support.generated import generated

shared_engine = guards.shared_engine
counter = guards.counter
full_counter_on = guards.counter_on
full_isolated_on = guards.isolated_on

EVERY_DIALECT = "postgresql, sqlite, mysql, mariadb, mssql"


def standalone(dialects=EVERY_DIALECT, api="sync", extras=NO_EXTRAS):
    return generated(f"""
inbox: orders
runtime: none
api: {api}
dialects: [{dialects}]
key: {{message_id: string(100)}}
consumers: [credit, email]
{extras}""")


@pytest.fixture(params=["smallest", "largest"])
def package_for(request):
    """Provide the package for a database. Its code depends on whether the spec has other dialects, and on `extras`.

    The smallest package has neither, and the largest has both.
    """
    if request.param == "largest":
        return lambda on, api="sync": standalone(EVERY_DIALECT, api, ALL_EXTRAS)
    return lambda on, api="sync": standalone(on, api)


@pytest.fixture
def counter_on(full_counter_on, package_for):
    return lambda on: full_counter_on(on, package_for(on))


@pytest.fixture
def isolated_on(full_isolated_on, package_for):
    return lambda on: full_isolated_on(on, package_for(on))


@pytest.fixture(params=DRIVERS)
def async_deliverer(request, full_counter_on, package_for):
    on, drivername = DRIVERS[request.param]
    pytest.importorskip(request.param)
    return AsyncDeliverer(full_counter_on(on, package_for(on, "async")), drivername)
