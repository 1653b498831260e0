"""On MySQL and MariaDB, reading a marker can time out or deadlock, with the same outcomes as a claim."""

from collections.abc import Callable, Iterator
from importlib import import_module

import pymysql
import pytest
from sqlalchemy import create_engine
from sqlalchemy.exc import OperationalError
from sqlalchemy.orm import Session, sessionmaker

from inboxgen.model import MYSQL_DIALECTS
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, apply
from tests.support.generated import SYNC, generated

FAST = SYNC.replace("consumers: [credit, email]", "consumers: {credit: {fast_path: true}, email: {}}")
LOCK_WAIT, DEADLOCK = 1205, 1213


@pytest.fixture(params=MYSQL_DIALECTS)
def counter(request: pytest.FixtureRequest, counter_on: Callable[..., Counter]) -> Counter:
    return counter_on(request.param)


@pytest.fixture
def short_timeout(counter: Counter) -> Iterator[sessionmaker[Session]]:
    setting = {"init_command": "SET SESSION innodb_lock_wait_timeout = 1"}
    engine = create_engine(counter.engine.url, connect_args=setting)
    yield sessionmaker(engine)
    engine.dispose()


def test_fast_path_during_another_delivery(
    counter: Counter, short_timeout: sessionmaker[Session], monkeypatch: pytest.MonkeyPatch
) -> None:
    package = generated(FAST)
    monkeypatch.setattr(import_module(f"{package.__name__}.handlers.credit"), "handle", apply)
    key = package.MessageKey(message_id=counter.message)

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        with pytest.raises(OperationalError, match="the claim timed out on a lock"):
            package.consume_credit(short_timeout, key, counter.message)

    assert counter.deliver(handle) == PROCESSED
    assert package.consume_credit(short_timeout, key, counter.message).outcome.name == "DUPLICATE"


def failing(counter: Counter, monkeypatch: pytest.MonkeyPatch, number: int, times: int) -> None:
    """Make the first marker lookups fail with a server error."""
    marking = counter.package._core.consume.marking_sync.Marking
    sound, left = marking.find, [number] * times

    def find(*given: object) -> object:
        if left:
            raise OperationalError("SELECT 1", {}, pymysql.err.OperationalError(left.pop(), "by a test"))
        return sound(*given)

    monkeypatch.setattr(marking, "find", find)


@pytest.mark.parametrize(
    ("number", "times", "status"),
    [
        (LOCK_WAIT, 1, "IN_PROGRESS"),
        (DEADLOCK, 1, "DUPLICATE"),
        (DEADLOCK, 2, "OperationalError"),
        (2013, 1, "OperationalError"),
    ],
)
def test_outcome_after_failed_marker_lookups(
    counter: Counter, monkeypatch: pytest.MonkeyPatch, number: int, times: int, status: str
) -> None:
    assert counter.deliver() == PROCESSED
    failing(counter, monkeypatch, number, times)
    result = counter.deliver()
    assert result == DeliveryResult(status, 1, 1)
    if result.error:
        assert counter.package.classify(result.error).name == "TRANSIENT"
    assert counter.deliver() == DUPLICATE
