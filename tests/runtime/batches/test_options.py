"""Consumer options behave the same in a batch as for single messages."""

from collections import Counter
from collections.abc import Callable
from typing import Any

import pytest
from sqlalchemy.orm import Session

from tests.runtime.batches.shop import Shop, apply
from tests.runtime.inbox.shop import ASYNC_DRIVERS

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {source: string(40), message_id: string(60)}
messages:
  Credit: {id: text, amount: int}
  Note: {text: text}
consumers:
  credit: {handles: Credit, fingerprint: [amount], result: Note, batch: each}
  cached: {handles: Credit, fingerprint: [amount], result: Note, batch: each, fast_path: true}
  report: {handles: Credit, fingerprint: [amount], batch: whole}
  state: {handles: Credit, ignore_older: {entity: id, version: amount, carries: state}, batch: each}
  mail: {effect: external, lease: 1m}
broker: {kind: none}
"""


@pytest.fixture(params=[f"{on} {api}" for on in ASYNC_DRIVERS for api in ("sync", "async")])
def shop(request: pytest.FixtureRequest, shop_on: Callable[..., Shop]) -> Shop:
    """Provide a shop with every option on each database, sync and async."""
    return shop_on(*request.param.split(), SPEC)


def deliver(
    shop: Shop, consumer: str, *contents: tuple[str, int], returns: bool = False
) -> list[tuple[str, str | None]]:
    """Deliver messages given by id and amount, and return each outcome and result text."""

    def handle(session: Session, message: Any) -> Any:
        for item in message if consumer == "report" else [message]:
            apply(session, f"{item.id} {item.amount}")
        return shop.package.Note(text=f"{message.id[-1]} {message.amount}") if returns else None

    def key(message: Any) -> dict[str, str]:
        changes = consumer == "state"  # each version is a separate message
        return {"source": "shop", "message_id": f"{message.id} {message.amount}" if changes else message.id}

    messages = [shop.package.Credit(id=f"{shop.batch} {name}", amount=amount) for name, amount in contents]
    results = shop.results(messages, handle, consumer, key=key)
    return [(end.outcome.name, getattr(end.result, "text", None)) for end in results]


@pytest.mark.parametrize("consumer", ["credit", "cached"])
def test_fingerprints_are_compared_and_results_are_stored(shop: Shop, consumer: str) -> None:
    """This includes messages that occur twice in one batch."""
    outcomes = deliver(shop, consumer, ("a", 1), ("b", 2), ("a", 1), ("b", 3), returns=True)
    assert outcomes == [("PROCESSED", "a 1"), ("PROCESSED", "b 2"), ("DUPLICATE", "a 1"), ("MISMATCH", None)]
    outcomes = deliver(shop, consumer, ("c", 1), ("a", 2), ("b", 2), returns=True)
    assert outcomes == [("PROCESSED", "c 1"), ("MISMATCH", None), ("DUPLICATE", "b 2")]
    assert shop.credits == Counter(f"{shop.batch} {suffix}" for suffix in ("a 1", "b 2", "c 1"))


def test_the_outcome_of_a_handlers_call_is_a_failure_of_the_handler(shop: Shop) -> None:
    inner = shop.package.Unfinished(shop.package.Outcome.MISMATCH)

    def handle(session: Session, message: Any) -> None:
        raise inner

    message = shop.package.Credit(id=shop.batch, amount=1)
    (failed,) = shop.results([message], handle, key=lambda message: {"source": "shop", "message_id": message.id})
    assert (type(failed.error), failed.error.__cause__) == (RuntimeError, inner)


def test_fingerprints_are_compared_for_whole_batch_handlers(shop: Shop) -> None:
    assert deliver(shop, "report", ("a", 1), ("b", 2)) == [("PROCESSED", None)] * 2
    assert deliver(shop, "report", ("a", 1), ("b", 1), ("c", 1)) == [
        ("DUPLICATE", None),
        ("MISMATCH", None),
        ("PROCESSED", None),
    ]


def test_older_versions_are_skipped(shop: Shop) -> None:
    outcomes = deliver(shop, "state", ("a", 2), ("a", 1), ("b", 1), ("a", 3), ("a", 1))
    assert [outcome for outcome, _ in outcomes] == ["PROCESSED", "OUTDATED", "PROCESSED", "PROCESSED", "DUPLICATE"]
    assert shop.credits == Counter(f"{shop.batch} {suffix}" for suffix in ("a 2", "b 1", "a 3"))


def test_invalid_fingerprint_or_version_fails_only_its_message(shop: Shop) -> None:
    """NaN has no fingerprint, and a version must be an integer."""
    outcomes = []
    for consumer, wrong in (("report", float("nan")), ("state", "new")):
        messages = [shop.package.Credit(id=f"{shop.batch} {n}", amount=wrong if n == 1 else n) for n in range(3)]
        results = shop.results(
            messages, lambda *_: None, consumer, key=lambda each: {"source": "shop", "message_id": each.id}
        )
        outcomes.append([type(getattr(end, "error", None)).__name__ for end in results])
    assert outcomes == [["NoneType", "ValueError", "NoneType"], ["NoneType", "TypeError", "NoneType"]]
