"""Message ids stay distinct when the connection's character set is narrower than the key column's."""

from collections.abc import Callable, Iterator
from typing import Any
from uuid import uuid4

import pytest
from sqlalchemy import Engine, create_engine, event
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.delivery import Counter
from tests.support.generated import SYNC, generated

# Includes characters that are missing from latin1, utf8mb3 or cp1251.
NAMES = ("😀", "😁", "ж", "я", "字", "文", "é", "e", "?", "'\\")
SETTINGS = (
    "SET CHARACTER SET utf8mb3",
    "SET character_set_connection = latin1",
    "SET character_set_client = utf8mb3",
    "SET NAMES utf8mb4",
    "SET NAMES utf8mb4 COLLATE utf8mb4_general_ci",
)


@pytest.fixture(params=("mariadb", "mysql"))
def counter(request: pytest.FixtureRequest, counter_on: Callable[..., Counter]) -> Counter:
    return counter_on(request.param)


@pytest.fixture
def engine_with(counter: Counter) -> Iterator[Callable[[str], Engine]]:
    """Provide a factory for an engine that runs a statement on each new connection."""
    made: list[Engine] = []

    def engine(setting: str) -> Engine:
        made.append(create_engine(counter.engine.url))
        event.listen(made[0], "connect", lambda driver, _: driver.cursor().execute(setting))
        return made[0]

    yield engine
    for created in made:
        created.dispose()


def statuses(counter: Counter, engine: Engine, package: Any) -> list[str]:
    """Deliver a new message for each name, then redeliver them all, and return the outcomes."""
    prefix = uuid4().hex

    def handle(session: Session, message: str) -> None:
        pass

    outcomes = []
    for name in NAMES * 2:
        key = package.MessageKey(message_id=prefix + name)
        ended = package.runtime.consume(sessionmaker(engine), "credit", key, name, handle)
        outcomes.append(ended.outcome.name)
    return outcomes


@pytest.mark.parametrize("setting", SETTINGS)
def test_distinct_ids_stay_distinct(setting: str, counter: Counter, engine_with: Callable[[str], Engine]) -> None:
    expected = ["PROCESSED"] * len(NAMES) + ["DUPLICATE"] * len(NAMES)
    assert statuses(counter, engine_with(setting), counter.package) == expected


@pytest.mark.parametrize("setting", SETTINGS)
def test_distinct_ids_stay_distinct_without_the_runtime(setting: str, engine_with: Callable[[str], Engine]) -> None:
    package = generated(SYNC + "transaction: caller\nruntime: none\n")
    prefix = uuid4().hex
    keys = [package.MessageKey(message_id=prefix + name) for name in NAMES]
    with Session(engine_with(setting)) as session:
        assert all(package.claim_credit(session, key) for key in keys)
        session.commit()
        assert not any(package.claim_credit(session, key) for key in keys)
