"""When the table rejects claims, only messages that have a marker are reported as duplicates."""

from collections.abc import Callable

import pytest

from tests.runtime.batches.shop import Shop
from tests.runtime.guards.cursor_listeners import NO_ROWS, ONE_ROW, listening, reusing_the_cursor
from tests.runtime.guards.table_faults import TABLE_FAULTS

# One of each kind of fault that is tested with single messages.
SOME = (
    "sequence behind its table",
    "rule",
    "trigger that writes it itself",
    "trigger that writes it itself, on sqlite",
    "trigger that says it is our key",
    "foreign unique index on mariadb, on mysql",
)


def run(shop: Shop, statements: list[str]) -> None:
    with shop.engine.begin() as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)


@pytest.mark.parametrize("table_fault", SOME)
def test_new_messages_fail_until_the_table_is_repaired(isolated_on: Callable[..., Shop], table_fault: str) -> None:
    on, alter_schema, repair = TABLE_FAULTS[table_fault]
    shop = isolated_on(on)
    # Every attempt advances a lagging sequence, so it has to start far behind.
    done, new = shop.messages(100 if table_fault.startswith("sequence") else 1), shop.messages(4)
    assert set(shop.deliver(done)) == {"PROCESSED"}
    run(shop, alter_schema)
    assert shop.deliver([*new, done[0]]) == ["RefusedWithoutMarker OTHER"] * len(new) + ["DUPLICATE"]
    assert shop.processed_exactly(done)
    run(shop, repair)
    assert set(shop.deliver(new)) == {"PROCESSED"}
    assert shop.processed_exactly([*done, *new])


def test_trigger_that_discards_one_row_fails_only_that_message(isolated_on: Callable[..., Shop]) -> None:
    shop = isolated_on("sqlite")
    run(
        shop,
        ["CREATE TRIGGER t BEFORE INSERT ON inbox WHEN NEW.message_id LIKE '% 3' BEGIN SELECT RAISE(IGNORE); END"],
    )
    messages = shop.messages(8)
    results = ["PROCESSED"] * 8
    results[3] = "RefusedWithoutMarker OTHER"
    assert shop.deliver(messages) == results
    assert shop.processed_exactly([*messages[:3], *messages[4:]])


@pytest.mark.parametrize("sql", [NO_ROWS, ONE_ROW], ids=["no rows", "one row"])
def test_listener_may_reuse_the_cursor(shop: Shop, sql: str) -> None:
    messages = shop.messages(4)
    with listening("after_cursor_execute", reusing_the_cursor(sql)):
        assert shop.deliver(messages[3:]) == ["PROCESSED"]
        assert shop.deliver(messages) == ["PROCESSED"] * 3 + ["DUPLICATE"]
    assert shop.processed_exactly(messages)
