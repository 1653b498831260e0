"""The generated worker records failures in the table, and acknowledges a message once it is dead-lettered."""

from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import Engine, select
from sqlalchemy.orm import Session, sessionmaker

from tests.support.databases import database
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
consumers: [credit]
broker: {kind: rabbitmq, client: pika, max_deliveries: 4}
dead_letters: true
"""


@pytest.fixture
def engine(tmp_path: Path) -> Iterator[Engine]:
    with database("sqlite", generated(SPEC), tmp_path) as engine:
        yield engine


def deliver(engine: Engine, attempts: int = 0, lost: int = 0, **headers: Any) -> Any:
    """Deliver a message, and return the decision for the broker client."""
    package = generated(SPEC)
    found = {"message_id": "m1", "x-inbox-attempts": attempts, **headers}
    delivery = import_module(f"{package.__name__}.decoding").Delivery(b"{}", found, lost)
    return import_module(f"{package.__name__}.deliveries").handle(sessionmaker(engine), "credit", delivery)


def states(engine: Engine) -> list[tuple[str, int]]:
    letter = generated(SPEC).models.DeadLetter
    with Session(engine) as session:
        return [(found.state, found.attempts) for found in session.scalars(select(letter))]


def test_message_is_retried_until_it_is_dead_lettered(engine: Engine) -> None:
    decisions = [deliver(engine, attempts) for attempts in range(3)]  # the handler stub raises
    assert [decision.action.name for decision in decisions] == ["RETRY", "RETRY", "ACKNOWLEDGE"]
    assert decisions[1].headers["x-inbox-attempts"] == 2
    assert states(engine) == [("dead", 3)]
    assert deliver(engine, 3).action.name == "ACKNOWLEDGE"


def test_a_poison_message_is_dead_lettered(engine: Engine, monkeypatch: pytest.MonkeyPatch) -> None:
    handlers = import_module(f"{generated(SPEC).__name__}.handlers.credit")

    def die(session: Session, message: object) -> None:
        raise SystemExit  # like a killed process, this records no failure

    monkeypatch.setattr(handlers, "handle", die)
    for lost in range(4):
        with pytest.raises(SystemExit):
            deliver(engine, lost=lost)
    assert deliver(engine, lost=4).action.name == "ACKNOWLEDGE"
    assert states(engine) == [("dead", 3)]


def test_an_unstored_message_stays_with_the_broker(engine: Engine) -> None:
    generated(SPEC).models.DeadLetter.__table__.drop(engine)
    assert deliver(engine).action.name == "BACK_OFF"


def test_message_without_an_id_is_dead_lettered_at_once(engine: Engine) -> None:
    assert deliver(engine, message_id=None).action.name == "ACKNOWLEDGE"
    assert states(engine) == [("dead", 1)]


def test_a_message_that_is_too_large_goes_to_the_brokers_dead_letters(engine, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(f"{generated(SPEC).__name__}._core.dead_letters.writing._MAX_STATEMENT_SIZE", 1)
        decisions = [deliver(engine, attempts) for attempts in range(4)]
    assert [decision.action.name for decision in decisions] == ["RETRY", "RETRY", "DEAD_LETTER", "DEAD_LETTER"]
    assert "too large" in decisions[-1].headers["x-inbox-reason"]
    assert deliver(engine).action.name == "ACKNOWLEDGE"  # now that it fits
    with Session(engine) as session:
        assert session.scalars(select(generated(SPEC).models.DeadLetter.body)).all() == [b"{}"]
