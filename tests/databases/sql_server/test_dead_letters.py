"""On SQL Server, failures are counted, and a committed success deletes the failure record."""

from importlib import import_module
from typing import Any

import pytest

from tests.databases.sql_server.deliveries import SPEC, apply
from tests.support.generated import generated

LETTERS = "SELECT state, error FROM orders_dead_letters"
WITH_LETTERS = f"{SPEC}dead_letters: {{max_failures: 2}}\n"


def test_failure_record_lifecycle(new_bench, driver) -> None:
    bench = new_bench(driver, generated(WITH_LETTERS))
    sessions, message = bench.sessions(), bench.message()
    place = "credit", bench.package.MessageKey(message_id=message), b"", {}
    handlers: Any = import_module(f"{bench.package.__name__}.handlers.credit")

    assert bench.package.record_failure(sessions, *place, ValueError("first"))[:2] == (1, False)
    noted = bench.package.note_delivery(sessions, *place)
    assert noted[:2] == (2, False)

    def fail(session: Any, _: Any) -> None:
        apply(session, message)
        raise ValueError("second")

    handlers.handle = fail
    with pytest.raises(ValueError, match="second"):
        bench.package.consume_credit(sessions, place[1], {}, noted)
    assert bench.package.record_failure(sessions, *place, ValueError("second"))[:2] == (2, True)
    assert bench.database.query(LETTERS) == [("dead", "second")]

    handlers.handle = lambda session, _: apply(session, message)
    assert bench.package.consume_credit(sessions, place[1], {}, noted).outcome.name == "PROCESSED"
    assert (bench.database.query(LETTERS), bench.count(message)) == ([], (1, 1))
