"""For a consumer without markers on SQL Server, the guard checks only the transaction count."""

from typing import Any

import pytest
from sqlalchemy.orm import registry

from tests.databases.sql_server.deliveries import SPEC, Bench, Handler, apply, sent
from tests.support.generated import generated
from tests.support.shop import credit, credits

NATURAL = SPEC.replace("[credit]", "{credit: {}, search: {effect: natural}}")


@pytest.fixture
def bench(new_bench, driver) -> Bench:
    return new_bench(driver, generated(NATURAL))


def deliver(bench: Bench, handler: Handler) -> tuple[str, int]:
    """Return the name of the outcome or exception, and the number of committed credits."""
    message = bench.message()
    key = bench.package.MessageKey(message_id=message)
    try:
        status = bench.package.runtime.consume(bench.sessions(), "", key, message, handler).outcome.name
    except Exception as error:
        status = type(error).__name__
    return status, bench.count(message)[0]


def test_effect_is_committed(bench: Bench) -> None:
    assert deliver(bench, apply) == ("PROCESSED", 1)
    assert deliver(bench, lambda session, message: None) == ("PROCESSED", 0)


def test_a_core_insert_without_a_result_set(bench: Bench) -> None:
    def handle(session: Any, message: str) -> None:
        session.execute(credit(message).inline())

    assert deliver(bench, handle) == ("PROCESSED", 1)


def test_an_orm_insert_receives_its_generated_id(bench: Bench) -> None:
    @registry().mapped
    class Credit:
        __table__ = credits

    assert deliver(bench, lambda session, message: session.add(Credit(message=message))) == ("PROCESSED", 1)


def test_transaction_left_open_is_rejected(bench: Bench) -> None:
    assert deliver(bench, sent("BEGIN TRANSACTION")) == ("AtomicityError", 0)


def test_handler_receives_the_rows_of_its_own_insert(bench: Bench) -> None:
    rows: list[Any] = []

    def handle(session: Any, message: str) -> None:
        batch = f"INSERT INTO credits (message) VALUES ('{message}'); SELECT SCOPE_IDENTITY() WHERE 1 = 1"
        rows.extend(session.connection().exec_driver_sql(batch).all())

    assert deliver(bench, handle) == ("PROCESSED", 1)
    assert len(rows) == 1
