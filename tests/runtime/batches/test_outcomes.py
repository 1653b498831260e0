"""In a batch with duplicates, repeated keys and a failure, each message gets its own outcome."""

from collections.abc import Callable
from random import Random

import pytest

from tests.runtime.batches.shop import Handler, Shop, apply, apply_batch, apply_unless_poison

WAYS: dict[str, Callable[[Handler], Handler]] = {"credit": lambda handler: handler, "report": apply_batch}
BOTH = pytest.mark.parametrize("consumer", WAYS)


@BOTH
@pytest.mark.parametrize("count", [0, 1, 2, 40])
@pytest.mark.combine("consumer", "count")
def test_each_effect_happens_once(any_shop: Shop, consumer: str, count: int) -> None:
    messages, handler = any_shop.messages(count), WAYS[consumer](apply)
    for outcome in ("PROCESSED", "DUPLICATE"):
        assert any_shop.deliver(messages, handler, consumer=consumer) == [outcome] * count
        assert any_shop.processed_exactly(messages)


def check_mixed_batch(shop: Shop, consumer: str, count: int) -> None:
    """Use a batch in which a tenth is already processed, a few messages are repeated, and one fails."""
    handler = WAYS[consumer](apply_unless_poison)
    messages = shop.messages(count)
    done = messages[::10]
    assert set(shop.deliver(done, handler, consumer=consumer)) == {"PROCESSED"}
    poison = f"{shop.batch} poison"
    batch = [*messages, *messages[5 :: count // 4], poison]
    Random(count).shuffle(batch)
    expected, seen = [], set(done)
    for message in batch:
        again = "DUPLICATE" if message in seen else "PROCESSED"
        expected.append("LookupError OTHER" if message == poison else again)
        seen.add(message)
    assert shop.deliver(batch, handler, consumer=consumer) == expected
    assert shop.processed_exactly(messages)


@BOTH
def test_each_message_has_its_own_outcome(any_shop: Shop, consumer: str) -> None:
    check_mixed_batch(any_shop, consumer, 40)
