"""Remove each safety check from the generated code, and verify that the scenario it protects then fails."""

from collections.abc import Callable

import pytest
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.batches.contention import deliver_in_opposite_orders, short_timeout, uncommitted_marker
from tests.runtime.batches.handlers import commit_for_good, only, roll_back_between_raw_writes
from tests.runtime.batches.shop import SPEC, Shop
from tests.runtime.guards.handlers import sending
from tests.support.generated import Change, generated

pytestmark = pytest.mark.tier("matrix")


def run(shop: Shop, statement: str) -> None:
    with shop.engine.begin() as connection:
        connection.exec_driver_sql(statement)


def with_duplicates(shop: Shop) -> str:
    """Count the effects of a batch that contains processed messages."""
    messages = sorted(shop.messages(6))
    shop.deliver(messages[3:])
    shop.deliver(messages)
    return str(set(shop.credits.values()))


def with_a_trigger(shop: Shop) -> str:
    """Return the result for a message whose marker is discarded by a trigger."""
    run(shop, "CREATE TRIGGER t BEFORE INSERT ON inbox WHEN NEW.message_id LIKE '% 3' BEGIN SELECT RAISE(IGNORE); END")
    return shop.deliver(shop.messages(6))[3]


def with_a_failure(shop: Shop) -> int:
    """Count the other messages that fail when one message fails at COMMIT."""
    run(shop, "CREATE TABLE lines (order_id INTEGER REFERENCES orders (id) DEFERRABLE INITIALLY DEFERRED)")
    results = shop.deliver(shop.messages(6), only(sending("INSERT INTO lines VALUES (-1)")))
    return sum(end != "PROCESSED" for end in results) - 1


def with_a_commit(shop: Shop) -> str:
    """Return the last message's result after a handler commits through the driver, and fails."""

    def commit(session: Session, message: str) -> None:
        commit_for_good(session)
        raise LookupError

    try:
        return shop.deliver(shop.messages(9), only(commit))[-1]
    except shop.package.AtomicityError:
        return "raised"


def with_an_uncommitted_marker(shop: Shop) -> str:
    """Return the result for a message whose marker another transaction holds and never commits."""
    engine = short_timeout(shop, isolation_level="READ UNCOMMITTED")
    messages = shop.messages(3)
    with uncommitted_marker(shop, messages[1]):
        outcome = shop.deliver(messages, sessions=sessionmaker(engine))[1]
    engine.dispose()
    return outcome


BATCH = "_core/batches/batch_sync"
CHUNK = "_core/batches/chunk_sync"
STATEMENTS = "_core/batches/statements"
UNSORTED = (Change("_core/batches/progress", "sorted(chunk, key=self.key_values.__getitem__)", "chunk"),)
NO_COUNTS = (
    Change(STATEMENTS, "parameters) != len(block)", "parameters) < 0"),
    Change(STATEMENTS, ".all()) == len(rows)", ".all()) >= 0"),
)
NO_READ_BACK = (
    Change(BATCH, "found = self._find(indexes)", 'found = dict.fromkeys(indexes, Report("duplicate"))'),
    Change(BATCH, "found = self._find(chunk.indexes)", 'found = dict.fromkeys(chunk.indexes, Report("duplicate"))'),
)
NO_SMALLER_RETRY = Change(BATCH, "if not found and retry_size == 0:", "if not found:")
NO_SUSPICION = Change(BATCH, "if is_suspect and", "if False and")
NO_SAVEPOINT = Change(CHUNK, "fault not in (Fault.RETRY, Fault.UNAVAILABLE)", "False")
NO_LOCK = Change(STATEMENTS, "return markers\n", "markers._for_update_arg = None\n            return markers\n")

RULES: dict[str, tuple[str, tuple[Change, ...], Callable[[Shop], object], object, object]] = {
    "keys are claimed in their order": ("postgresql", UNSORTED, deliver_in_opposite_orders, 0, 1),
    "claims are counted": ("sqlite", NO_COUNTS, with_duplicates, "{1}", "{1, 2}"),
    "claims from arrays are counted": ("postgresql", NO_COUNTS, with_duplicates, "{1}", "{1, 2}"),
    "what was refused is read back": (
        "sqlite",
        NO_READ_BACK,
        with_a_trigger,
        "RefusedWithoutMarker OTHER",
        "DUPLICATE",
    ),
    "fewer messages tell whose error it is": (
        "postgresql",
        (NO_SMALLER_RETRY,),
        with_a_failure,
        0,
        1,
    ),
    "markers that cannot be deleted are no duplicates": (
        "mariadb",
        (NO_SUSPICION,),
        with_a_commit,
        "raised",
        "DUPLICATE",
    ),
    "only a savepoint shows that commit": (
        "mariadb",
        (NO_SAVEPOINT,),
        with_a_commit,
        "raised",
        "DUPLICATE",
    ),
    "a marker is read back once it is committed": (
        "mariadb",
        (NO_LOCK,),
        with_an_uncommitted_marker,
        "IN_PROGRESS",
        "DUPLICATE",
    ),
}


@pytest.mark.parametrize("rule", RULES)
def test_mutation_is_detected(rule: str, isolated_on: Callable[..., Shop]) -> None:
    on, changes, deliver, good, bad = RULES[rule]
    assert deliver(isolated_on(on)) == good
    assert deliver(isolated_on(on, generated(SPEC, changes=changes))) == bad


def test_missing_transaction_check_processes_messages_twice(shop_on: Callable[..., Shop]) -> None:
    """asyncpg continues without a transaction, so later raw statements take effect at once and again on retry."""
    no_look = Change(
        "_core/batches/chunk_async", "is_open = not self._has_left_transaction(connection)", "is_open = True"
    )
    for changes, is_twice in (((), False), ((no_look,), True)):
        shop = shop_on("postgresql", "async", changes=changes)
        shop.deliver(shop.messages(9), roll_back_between_raw_writes)
        assert (max(shop.credits.values()) > 1) is is_twice
