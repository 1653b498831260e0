"""When the table rejects the marker of a new message, the delivery fails and is never a DUPLICATE."""

import pickle
from collections.abc import Callable

import pytest

from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter
from tests.runtime.guards.table_faults import REFUSED, TABLE_FAULTS, alter_schema, rejected_claim


@pytest.mark.parametrize("table_fault", TABLE_FAULTS)
def test_new_message_is_rejected_and_not_acknowledged(isolated_on: Callable[[str], Counter], table_fault: str) -> None:
    on, _, repair = TABLE_FAULTS[table_fault]
    counter = isolated_on(on)
    if table_fault == "sequence behind its table":
        # A sequence that is one behind catches up after a failed claim.
        for _ in range(5):
            Counter(counter.package, counter.engine).deliver()
    result = rejected_claim(counter, table_fault)
    assert result == REFUSED
    assert counter.package.classify(result.error).name == "OTHER"
    for named in ("credit", counter.message, "trigger", "rule", "sequence", "unique key"):
        assert named in str(result.error)
    assert str(pickle.loads(pickle.dumps(result.error))) == str(result.error)
    alter_schema(counter, repair)
    counter.assert_intact()


@pytest.mark.parametrize("table_fault", TABLE_FAULTS)
def test_duplicate_stays_a_duplicate(isolated_on: Callable[[str], Counter], table_fault: str) -> None:
    on, statements, _ = TABLE_FAULTS[table_fault]
    counter = isolated_on(on)
    assert counter.deliver() == PROCESSED
    alter_schema(counter, statements)
    assert counter.deliver() == DUPLICATE


@pytest.mark.parametrize("on", ["mariadb", "mysql"])
def test_trigger_error_is_raised(isolated_on: Callable[[str], Counter], on: str) -> None:
    counter = isolated_on(on)
    alter_schema(counter, ["CREATE TRIGGER t BEFORE INSERT ON inbox FOR EACH ROW SIGNAL SQLSTATE '45000'"])
    result = counter.deliver()
    assert (result.credits, result.markers) == (0, 0)
    assert counter.package.classify(result.error).name == "OTHER"
    alter_schema(counter, ["DROP TRIGGER t"])
    counter.assert_intact()
