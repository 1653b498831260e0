"""The guard checks that depend on the driver, run on every driver."""

from collections.abc import Callable

import pytest
from sqlalchemy.orm import Session

from tests.runtime.guards import handlers
from tests.runtime.guards.conftest import SYNC_DRIVERS, DriverCase
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, apply, rolled_back
from tests.runtime.guards.session_factories import sessions


@pytest.mark.parametrize("handler", [handlers.swallow, handlers.swallow_flush], ids=["statement", "flush"])
def test_swallowed_error_is_rejected(driver_case: DriverCase, handler: Callable[[Session, str], None]) -> None:
    counter = driver_case[0]
    factory = sessions(driver_case)
    assert counter.deliver(handler, sessions=factory) == rolled_back()
    assert counter.deliver(sessions=factory) == PROCESSED
    assert counter.deliver(sessions=factory) == DUPLICATE


def test_error_inside_a_savepoint_is_allowed(driver_case: DriverCase) -> None:
    def handle(session: Session, message: str) -> None:
        apply(session, message)
        with pytest.raises(Exception), session.begin_nested():  # noqa: B017 - each driver has its own
            handlers.violate(session)

    assert driver_case[0].deliver(handle, sessions=sessions(driver_case)) == PROCESSED


def test_autocommit_is_rejected(driver_case: DriverCase) -> None:
    assert driver_case[0].deliver(sessions=sessions(driver_case, isolation_level="AUTOCOMMIT")) == rolled_back()
    driver_case[0].assert_intact()


@pytest.mark.parametrize(
    "driver_case", [name for name in SYNC_DRIVERS if name not in ("psycopg2", "pg8000")], indirect=True
)
def test_autocommit_of_the_driver_is_rejected(driver_case: DriverCase) -> None:
    arguments = {"isolation_level": None} if driver_case[0].on == "sqlite" else {"autocommit": True}
    assert driver_case[0].deliver(sessions=sessions(driver_case, connect_args=arguments)) == rolled_back()
    driver_case[0].assert_intact()
