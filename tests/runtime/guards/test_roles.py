"""Deliveries work for a role with only INSERT and SELECT on the inbox."""

from collections.abc import Callable, Iterator
from threading import Thread

import pytest
from sqlalchemy import Engine
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, apply, fail, rolled_back
from tests.runtime.guards.roles import SERVERS, give, grants, role


@pytest.fixture(params=SERVERS)
def limited(request: pytest.FixtureRequest, isolated_on: Callable[[str], Counter]) -> Iterator[tuple[Counter, Engine]]:
    """Provide a message, and an engine for a role with the documented grants."""
    counter = isolated_on(request.param)
    with role(counter) as engine:
        give(counter, engine, grants(counter.package, counter.on))
        yield counter, engine


def test_role_has_no_other_privileges(limited: tuple[Counter, Engine]) -> None:
    counter, engine = limited
    # Elsewhere, the hold may have to delete a marker that a procedure has committed.
    deletes = ["DELETE FROM inbox"] if counter.on == "postgresql" else []
    for statement in ("UPDATE inbox SET consumer = 'x'", *deletes, "SELECT id FROM orders"):
        with engine.connect() as connection, pytest.raises(DBAPIError, match=r"denied"):
            connection.exec_driver_sql(statement)


def test_handler_runs(limited: tuple[Counter, Engine]) -> None:
    counter, engine = limited
    sessions = sessionmaker(engine)
    assert counter.deliver(fail, sessions=sessions) == rolled_back("LookupError")
    assert counter.deliver(sessions=sessions) == PROCESSED
    assert counter.deliver(sessions=sessions) == DUPLICATE


def test_concurrent_delivery_is_a_duplicate(limited: tuple[Counter, Engine]) -> None:
    counter, engine = limited
    ends: list[DeliveryResult] = []
    thread = Thread(target=lambda: ends.append(counter.deliver(sessions=sessionmaker(engine))))

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        thread.start()
        thread.join(0.3)
        assert thread.is_alive()

    assert counter.deliver(handle, sessions=sessionmaker(engine)) == PROCESSED
    thread.join()
    assert ends == [DUPLICATE]
