"""A redelivery with the same content gets the stored result. One with different content is a MISMATCH."""

import json
import logging
from collections.abc import Callable
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Any
from uuid import UUID

import pytest
from sqlalchemy import event, select, update

from tests.runtime.inbox.shop import SPEC, TYPES, Shop
from tests.support.generated import generated

BOTH = pytest.mark.parametrize("consumer", ["credit", "cached"])
VALUES = {
    "uuid": UUID(int=255),
    "string": "",
    "text": "e\u0301 \u00e9 \N{GRINNING FACE} \0 '\"\\",
    "int": -(2**31),
    "bigint": 2**63 - 1,
    "decimal": Decimal("-0.00"),
    "bool": False,
    "date": date(1, 1, 1),
    "datetime": datetime(2026, 7, 1, 12, 0, 0, 1, timezone(timedelta(hours=-3, minutes=-30))),
    "bytes": b"",
    "json": {"b": [1, 1.0, 1e-7, 2**70, None, True, {}], "a": ""},
}


def change_marker(shop: Shop, **values: Any) -> None:
    marker = shop.package.Marker
    with shop.engine.begin() as connection:
        connection.execute(update(marker).where(marker.message_id == shop.id).values(**values))


@BOTH
def test_redelivery(shop: Shop, consumer: str) -> None:
    first = shop.deliver(consumer, shop.message(amount=Decimal("1.0")), shop.note("first"))
    assert (first.outcome.name, first.result.text) == ("PROCESSED", "first")
    again = shop.deliver(consumer, shop.message(amount=Decimal("1.00"), trace="another"), shop.note("second"))
    assert (again.outcome.name, again.result) == ("DUPLICATE", first.result)
    with pytest.raises(shop.package.Unfinished) as other:
        shop.deliver(consumer, shop.message(amount=Decimal("1.01")), shop.note("third"))
    assert vars(other.value) == {"outcome": shop.package.Outcome.MISMATCH, "retry_after": None}  # No stored result.
    assert shop.committed_counts == (1, 1)


@BOTH
@pytest.mark.parametrize("fingerprint", [None, "00000000:" + 64 * "0"], ids=["none", "of other fields"])
@pytest.mark.combine("consumer", "fingerprint")
def test_incomparable_fingerprint_is_a_duplicate(
    shop_on: Callable[[str], Shop], consumer: str, fingerprint: str | None
) -> None:
    shop = shop_on("sqlite")
    shop.deliver(consumer, shop.message(), shop.note("first"))
    change_marker(shop, fingerprint=fingerprint)
    assert shop.deliver(consumer, shop.message(amount=2), shop.note("second")).outcome.name == "DUPLICATE"


@pytest.mark.parametrize("optional", [{}, VALUES], ids=["without the optional ones", "with them"])
def test_every_field_type_round_trips(shop: Shop, optional: dict[str, object]) -> None:
    result = shop.package.Receipt(
        **{f"a_{kind}": VALUES[kind] for kind in TYPES}, **{f"perhaps_{kind}": optional.get(kind) for kind in TYPES}
    )
    for outcome in ("PROCESSED", "DUPLICATE"):
        handled = shop.deliver("receipts", shop.message(), lambda session, message: result)
        assert (handled.outcome.name, handled.result, repr(handled.result)) == (outcome, result, repr(result))
    marker = shop.package.Marker
    with shop.engine.connect() as connection:
        assert str(connection.scalar(select(marker.result).where(marker.message_id == shop.id))).isascii()


def test_result_is_committed_with_the_effect(shop_on: Callable[[str], Shop]) -> None:
    """A process can be killed right after that commit."""
    shop, stored = shop_on("sqlite"), []
    marker = shop.package.Marker

    def read_result(_: object) -> None:
        with shop.engine.connect() as connection:
            stored.append(connection.scalar(select(marker.result).where(marker.message_id == shop.id)))

    def handle(session: Any, message: Any) -> Any:
        event.listen(session, "after_commit", read_result)
        return shop.note("first")(session, message)

    shop.deliver("credit", shop.message(), handle)
    assert [text and json.loads(text)[1] for text in stored] == [{"text": "first"}]


def test_result_size_limit(shop: Shop) -> None:
    """A result at the limit fits on every database. A longer one rolls the delivery back."""
    frame = len(json.dumps(["00000000", {"text": ""}]))
    with pytest.raises(ValueError, match="at most 60000 characters as JSON, got 60001"):
        shop.deliver("credit", shop.message(), shop.note("x" * (60_001 - frame)))
    assert shop.committed_counts == (0, 0)
    longest = "x" * (60_000 - frame)
    for outcome in ("PROCESSED", "DUPLICATE"):
        handled = shop.deliver("credit", shop.message(), shop.note(longest))
        assert (handled.outcome.name, handled.result.text) == (outcome, longest)


@pytest.mark.parametrize("consumer", ["credit", "plain"])
def test_wrong_result_type_is_rejected(shop_on: Callable[[str], Shop], consumer: str) -> None:
    shop = shop_on("sqlite")
    wrong, right = (lambda *_: None, shop.note("")) if consumer == "credit" else (shop.note(""), lambda *_: None)
    with pytest.raises(TypeError, match=r"must return (Note|NoneType), got "):
        shop.deliver(consumer, shop.message(), wrong)
    assert shop.committed_counts == (0, 0)
    for outcome in ("PROCESSED", "DUPLICATE"):
        assert shop.deliver(consumer, shop.message(), right).outcome.name == outcome


def test_unreadable_result_is_none_and_logged(shop_on: Callable[[str], Shop], caplog: pytest.LogCaptureFixture) -> None:
    shop = shop_on("sqlite")
    shop.deliver("credit", shop.message(), shop.note("first"))
    shop.package = generated(SPEC.replace("Note: {text: text}", "Note: {text: text, author: text?}"))
    for text in (None, "no JSON"):
        if text:
            change_marker(shop, result=text)
        with caplog.at_level(logging.WARNING):
            again = shop.deliver("credit", shop.message(), shop.note("second"))
        assert (again.outcome.name, again.result) == ("DUPLICATE", None)
        assert "cannot read a stored result" in caplog.messages[-1]
    assert "the fields of Note have changed" in caplog.text
    change_marker(shop, result=None)  # as written before the spec had results
    caplog.clear()
    assert shop.deliver("credit", shop.message(), shop.note("second")).result is None
    assert not caplog.messages
