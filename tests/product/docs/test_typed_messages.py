"""Follow the guide to messages, and check what it says about Pydantic."""

import json
import math
import re
from datetime import UTC, datetime
from decimal import Decimal
from importlib import import_module

import pytest
from pydantic import TypeAdapter, ValidationError

from tests.product.docs.terminal import Terminal
from tests.support.generated import generated
from tests.support.pages import blocks, read_page, split_at

PAGE = read_page("typed-messages.md")
FIRST_EXAMPLE, OWN_MODEL = map(blocks, split_at("typed-messages.md", "Your own Pydantic model"))
SPEC = "inbox: orders\nruntime: none\ndialects: [sqlite]\nconsumers: {credit: {handles: OrderPaid}}\nmessages:\n"


def message_classes(*entries):
    package = generated(SPEC + "".join(f"  {entry}\n" for entry in entries))
    return import_module(f"{package.__name__}.messages")


def parse(field_type, text, **options):
    """Return the value that the page's recipe gives for a field with that JSON text."""
    adapter = TypeAdapter(message_classes(f'OrderPaid: {{value: "{field_type}"}}').OrderPaid)
    return adapter.validate_python(json.loads(f'{{"value": {text}}}', **options)).value


@pytest.mark.slow
def test_the_example_skips_a_failed_payment_and_stores_nothing_for_an_invalid_one(tmp_path):
    terminal = Terminal(tmp_path)
    for block in FIRST_EXAMPLE:
        terminal.follow(block)

    (script,) = (block.text for block in FIRST_EXAMPLE if block.text.startswith("# deliver.py"))
    second_event = script.replace("evt_1", "evt_2")
    terminal.write(second_event.replace('"1000"', '"many"'))
    terminal.run("python deliver.py 2>&1", exit_code=1)
    assert "ValidationError" in terminal.output
    terminal.write(second_event.replace('"true"', '"false"'))
    terminal.run("python deliver.py")
    assert terminal.output == "Outcome.PROCESSED\n"


@pytest.mark.slow
def test_the_example_with_an_own_model(tmp_path):
    terminal = Terminal(tmp_path)
    _spec, generate, handler, *delivery = FIRST_EXAMPLE
    for block in (*OWN_MODEL, generate):
        terminal.follow(block)
    terminal.write(handler.text.replace("message.couponCode", "message.coupon"))
    for block in delivery:
        terminal.follow(block)


def test_a_field_is_read_by_its_name_in_the_json():
    fields = '{couponCode: "string?", coupon: {type: "string?", from: code}, class: "string?"}'
    adapter = TypeAdapter(message_classes(f"OrderPaid: {fields}").OrderPaid)
    message = adapter.validate_python({"couponCode": "a", "code": "b", "class": "c"})
    assert (message.couponCode, message.coupon, message.class_) == ("a", "b", "c")
    assert adapter.validate_json(adapter.dump_json(message)) == message


def test_the_class_itself_converts_nothing():
    message = message_classes("OrderPaid: {cents: int, success: bool}").OrderPaid(cents="1000", success="false")
    assert (message.cents, message.success) == ("1000", "false")


def test_a_union_takes_a_refund_for_a_payment_but_an_adapter_for_each_type_does_not():
    classes = message_classes("OrderPaid: {cents: int}", "Refunded: {cents: int}")
    names = vars(classes) | {
        "TypeAdapter": TypeAdapter,
        "event": {"type": "refunded", "cents": 5},
        "adapters": {"paid": TypeAdapter(classes.OrderPaid), "refunded": TypeAdapter(classes.Refunded)},
    }
    union, by_type = re.findall(r"`((?:TypeAdapter\(|adapters\[).+?)`", PAGE)
    assert eval(union, names).validate_python(names["event"]) == classes.OrderPaid(cents=5)
    assert eval(by_type, names) == classes.Refunded(cents=5)


@pytest.mark.parametrize(
    ("field_type", "text", "expected"),
    [
        ("decimal", "1234567890123.45", Decimal("1234567890123.45")),
        ("decimal", "1234567890123456.78", Decimal("1234567890123456.8")),
        ("decimal(4, 2)", '"100.999"', Decimal("100.999")),
        ("datetime", '"20260102"', datetime(1970, 8, 23, 11, 48, 22, tzinfo=UTC)),
        ("datetime(s)", "20000000000", datetime(2603, 10, 11, 11, 33, 20, tzinfo=UTC)),
        ("datetime(s)", "20000001000", datetime(1970, 8, 20, 11, 33, 21, tzinfo=UTC)),
        ("datetime(ms)", "1767323045000", datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)),
        ("datetime(ms)", "86400000", datetime(1972, 9, 27, tzinfo=UTC)),
        ("bytes", '"aGk="', b"aGk="),
        ("int", "true", 1),
        ("int", '"10.00"', 10),
        ("float", '"NaN"', pytest.approx(math.nan, nan_ok=True)),
        ("bool", '"no"', False),
        ("json", "null", None),
    ],
)
def test_pydantic_gives_the_stated_value(field_type, text, expected):
    assert parse(field_type, text) == expected


@pytest.mark.parametrize(
    ("field_type", "text"),
    [
        ("datetime", '"2026-01-02 03:04:05 UTC"'),
        ("datetime", '"2026-01-02T03:04:05+01:00[Europe/Berlin]"'),
        ("datetime(us)", "1767323045123456"),
        ("datetime(ns)", "1767323045123456789"),
        ("reference", '"2026/a.tif"'),
    ],
)
def test_pydantic_rejects_the_stated_value(field_type, text):
    with pytest.raises(ValidationError):
        parse(field_type, text)


def test_parse_float_keeps_every_digit():
    assert parse("decimal", "1234567890123456.78", parse_float=Decimal) == Decimal("1234567890123456.78")
