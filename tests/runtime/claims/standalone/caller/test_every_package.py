"""Deliveries with and without extras, in both modes and both APIs on each database. This matrix is never reduced."""

import pytest

from tests.runtime.caller.application import Rejected
from tests.runtime.caller.conftest import MAIN_DRIVERS
from tests.runtime.claims.standalone.specs import ALL_EXTRAS, NO_EXTRAS

# The main drivers lack the sync API on MariaDB and the async API on MySQL.
DRIVERS = [*MAIN_DRIVERS, "pymysql", "asyncmy-on-mysql"]


@pytest.mark.combine("mode", "app", "extras")
@pytest.mark.parametrize("runtime", ["none"])
@pytest.mark.parametrize("extras", [NO_EXTRAS, ALL_EXTRAS], ids=["no extras", "all extras"])
@pytest.mark.parametrize("app", DRIVERS, indirect=True)
def test_a_failed_message_is_applied_once_by_its_redeliveries(app, mode, extras):
    def apply(session):
        app.insert(session, "effect")

    def fail(session):
        apply(session)
        raise Rejected

    assert hasattr(mode.package, "service_session") is (extras == ALL_EXTRAS)
    with pytest.raises(Rejected):
        mode.deliver(fail)
    assert app.committed() == set()
    assert [mode.deliver(apply), mode.deliver(apply)] == [True, False]
    assert app.committed() == {"credit", "effect"}
