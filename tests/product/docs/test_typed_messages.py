"""Follow the guide to messages, and check what it says about Pydantic."""

import json
import math
import re
from dataclasses import asdict
from datetime import UTC, datetime
from decimal import Decimal
from importlib import import_module

import pytest
from pydantic import TypeAdapter, ValidationError

from tests.product.docs.terminal import Terminal
from tests.runtime.decoding.support import KAFKA, Package
from tests.support.generated import generated, package_sources
from tests.support.pages import blocks, section, whole_section

PAGE = whole_section("handlers.md", "Typed messages")
FIRST_EXAMPLE = blocks(section("handlers.md", "Typed messages"))
OWN_MODEL = section("handlers.md", "Your own Pydantic model")
DELIVER_TWICE = "python deliver.py\npython deliver.py"
SPEC = "inbox: orders\nruntime: none\ndialects: [sqlite]\nconsumers: {credit: {handles: OrderPaid}}\nmessages:\n"


def message_classes(*entries):
    package = generated(SPEC + "".join(f"  {entry}\n" for entry in entries))
    return import_module(f"{package.__name__}.messages")


def follow_recipe(adapter, body):
    names = {"json": json, "Decimal": Decimal, "order_paid": adapter, "body": body}
    exec(re.search(r"(?m)^event = .*\nmessage = .*", PAGE)[0], names)
    return names["message"]


def parse(field_type, text):
    """Return the value that the page's recipe gives for a field with that JSON text."""
    adapter = TypeAdapter(message_classes(f'OrderPaid: {{value: "{field_type}"}}').OrderPaid)
    return follow_recipe(adapter, f'{{"value": {text}}}').value


@pytest.mark.tier("slow")
def test_the_example_skips_a_failed_payment_and_stores_nothing_for_an_invalid_one(tmp_path):
    terminal = Terminal(tmp_path)
    *steps, output = FIRST_EXAMPLE
    for block in steps:
        terminal.follow(block)
    terminal.run(DELIVER_TWICE)
    terminal.follow(output)

    (script,) = (block.text for block in FIRST_EXAMPLE if block.text.startswith("# deliver.py"))
    second_event = script.replace("evt_1", "evt_2")
    terminal.write(second_event.replace('"1000"', '"many"'))
    terminal.run("python deliver.py 2>&1", exit_code=1)
    assert "ValidationError" in terminal.output
    terminal.write(second_event.replace('"true"', '"false"'))
    terminal.run("python deliver.py")
    assert terminal.output == "Outcome.PROCESSED\n"


@pytest.mark.tier("slow")
def test_the_example_with_an_own_model(tmp_path):
    terminal = Terminal(tmp_path)
    spec, generate, handler, script, output = FIRST_EXAMPLE
    (entry,) = re.findall("`(OrderPaid: .*?)`", OWN_MODEL)
    for block in (spec, generate, script, *blocks(OWN_MODEL)):
        terminal.follow(block)
    terminal.edit("orders.yaml", re.search("OrderPaid: .*", spec.text)[0], entry)
    terminal.run("inboxgen new orders.yaml")
    terminal.write(handler.text.replace("message.couponCode", "message.coupon"))
    terminal.run(DELIVER_TWICE)
    terminal.follow(output)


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
    by_type, union = re.findall(r"`((?:TypeAdapter\(|adapters\[).+?)`", PAGE)
    assert eval(union, names).validate_python(names["event"]) == classes.OrderPaid(cents=5)
    assert eval(by_type, names) == classes.Refunded(cents=5)


# Each field's type, its JSON text and its value.
FIELDS = {
    "exact": ("decimal", "1.000000000000000001", Decimal("1.000000000000000001")),
    "price": ("decimal(4, 2)", "19.99", Decimal("19.99")),
    "weight": ("float", "0.1", 0.1),
    "file": ("bytes", '"aGk="', b"hi"),
    "files": (["bytes?"], '["-_8", "+/8=", null]', [b"\xfb\xff", b"\xfb\xff", None]),
    "day": ("datetime", '"20260102"', datetime(2026, 1, 2)),
    "ruby": ("datetime?", '"2026-01-02 03:04:05 UTC"', datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)),
    "java": ("datetime", '"2026-01-02T03:04:05Z[Etc/UTC]"', datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)),
    "late": ("datetime(s)", "20000001000", datetime(2603, 10, 11, 11, 50, tzinfo=UTC)),
    "fraction": ("datetime(s)", "1767323045.1234569", datetime(2026, 1, 2, 3, 4, 5, 123456, tzinfo=UTC)),
    "early": ("datetime(ms)", "86400000", datetime(1970, 1, 2, tzinfo=UTC)),
    "micro": ("datetime(us)", '"1767323045123456"', datetime(2026, 1, 2, 3, 4, 5, 123456, tzinfo=UTC)),
    "nano": ("datetime(ns)", "1767323045123456789", datetime(2026, 1, 2, 3, 4, 5, 123456, tzinfo=UTC)),
}
EVERY_FIELD = "OrderPaid: " + json.dumps({name: field_type for name, (field_type, _, _) in FIELDS.items()})
BODY = "{" + ", ".join(f'"{name}": {text}' for name, (_, text, _) in FIELDS.items()) + "}"
VALUES = {name: value for name, (_, _, value) in FIELDS.items()}


def test_the_recipe_and_the_decoder_read_the_same_values():
    adapter = TypeAdapter(message_classes(EVERY_FIELD).OrderPaid)
    message = follow_recipe(adapter, BODY)
    assert asdict(message) == VALUES
    assert adapter.validate_json(adapter.dump_json(message)) == message
    assert adapter.validate_python(adapter.dump_python(message)) == message

    worker = Package(f"{KAFKA}consumers: {{credit: {{handles: OrderPaid}}}}\nmessages:\n  {EVERY_FIELD}\n")
    assert asdict(worker.decoding.read_order_paid(worker.delivery(BODY.encode()))) == VALUES


@pytest.mark.tier("slow")
def test_a_message_can_be_the_body_of_a_fastapi_route():
    fastapi = pytest.importorskip("fastapi")
    order_paid = message_classes(EVERY_FIELD).OrderPaid
    app = fastapi.FastAPI()

    @app.post("/")
    def echo(message: order_paid) -> order_paid:
        assert (message.file, message.early) == (VALUES["file"], VALUES["early"])
        return message

    client = pytest.importorskip("fastapi.testclient").TestClient(app)
    assert client.post("/", json=json.loads(BODY)).json()["file"] == "aGk="
    assert client.get("/openapi.json").status_code == 200


@pytest.mark.parametrize(("field_type", "is_copied"), [("decimal", False), ("date", False), ("bytes", True)])
def test_only_a_package_with_such_a_field_gets_the_annotations(field_type, is_copied):
    sources = package_sources(f"{SPEC}  OrderPaid: {{value: {field_type}}}\n")
    assert ("_core/support/field_forms.py" in sources) == ("Annotated" in sources["messages.py"]) == is_copied


@pytest.mark.parametrize(
    ("field_type", "text", "expected"),
    [
        ("decimal(4, 2)", '"100.999"', Decimal("100.999")),
        ("datetime", "1767323045", datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)),
        ("json", "[0.1]", [Decimal("0.1")]),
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
    ("field_type", "text"), [("bytes", '"not base64!"'), ("datetime(ms)", "true"), ("reference", '"2026/a.tif"')]
)
def test_pydantic_rejects_the_stated_value(field_type, text):
    with pytest.raises(ValidationError):
        parse(field_type, text)
