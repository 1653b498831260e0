"""What `publish` stores is what the generated decoder reads. Anything else raises before a write."""

import json
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from uuid import UUID

import pytest

from tests.runtime.outbox.publishing.conftest import EVERY_TYPE, assert_rejected, stored
from tests.support.generated import generated

ID = UUID("0b9a1c52-7f0e-4d36-9a51-3c2e8f6d4b17")
AWKWARD_TEXT = "é \N{PACKAGE} ' \" \\ %s :name \n "
CYCLE = []
CYCLE.append(CYCLE)


@pytest.fixture
def orders():
    return generated(EVERY_TYPE)


def test_every_field_type_survives_the_database_and_the_decoder(orders, open_shop, engine_url):
    shop = open_shop(url=engine_url)
    decoding = shop.module("decoding")
    line = orders.Line(sku="x", price=Decimal("9999.90"))
    full = orders.Order(
        from_=AWKWARD_TEXT,
        id=ID,
        note=f"{AWKWARD_TEXT}\0",
        count=-(2**31),
        number=2**63 - 1,
        total=Decimal("0.1234567890123456789012345678901234567890"),
        weight=1e-7,
        is_paid=False,
        date=date(999, 1, 2),
        at=datetime(2030, 1, 2, 3, 4, 5, 6, timezone(timedelta(hours=-3.5))),
        signature=bytes(range(256)),
        details={"a": [1, 0.5, None, True, {AWKWARD_TEXT: ""}]},
        first=line,
        lines=[line, line],
        tags=["", None],
    )
    empty = orders.Order(from_="", signature=b"", lines=[], at=datetime(2030, 1, 2))
    for message in (full, empty, orders.Order(from_="€" * 255)):
        row = stored(shop, message)
        assert decoding.read_order(decoding.Delivery(row.payload.encode("ascii"), {})) == message
        assert row.aggregateid == message.from_


def test_a_key_is_its_text_in_the_body(orders, open_shop):
    shop = open_shop()
    region = Enum("Region", {"NORTH": "north"}, type=str)
    assert stored(shop, orders.Order(from_=region.NORTH)).aggregateid == "north"
    assert stored(shop, orders.Document(id=ID, content=1)).aggregateid == str(ID)
    assert stored(shop, orders.Empty()).aggregateid is None


def test_a_decimal_in_a_json_field_stays_an_exact_number(orders, open_shop):
    row = stored(open_shop(), orders.Document(id=ID, content=[Decimal("0.10000000000000000001")]))
    assert row.payload.endswith('"content":[0.10000000000000000001]}')


def test_the_id_and_the_headers_are_stored(orders, open_shop):
    headers = {"X-Tenant": AWKWARD_TEXT, "ce_subject": "a"}
    row = stored(open_shop(), orders.Empty(), message_id=ID, headers=headers)
    event = {"ce_specversion": "1.0", "ce_id": str(ID), "ce_type": "Empty", "ce_source": "/orders"}
    assert (row.id, json.loads(row.headers)) == (str(ID), headers | event)


def test_the_trace_context_and_baggage_are_stored(orders, open_shop):
    pytest.importorskip("opentelemetry.trace")
    from opentelemetry import baggage, context, trace

    span = trace.NonRecordingSpan(trace.SpanContext(trace_id=1, span_id=2, is_remote=False))
    token = context.attach(baggage.set_baggage("tenant", "north", trace.set_span_in_context(span)))
    try:
        headers = json.loads(stored(open_shop(), orders.Empty()).headers)
    finally:
        context.detach(token)
    assert (headers["traceparent"], headers["baggage"]) == (f"00-{1:032}-{2:016}-00", "tenant=north")


def test_the_size_limit_is_exact(orders, open_shop):
    content = "x" * (4096 - len(f'{{"id":"{ID}","content":""}}'))
    assert len(stored(open_shop(), orders.Document(id=ID, content=content)).payload) == 4096
    too_large = orders.Document(id=ID, content=f"{content}x")
    assert_rejected(orders, ValueError, "has 4097 bytes, but the limit is 4096", too_large)


@pytest.mark.parametrize(
    ("fields", "error", "text"),
    [
        ({"from_": None}, TypeError, "Order.from_ must be of type str, got NoneType"),
        ({"from_": "secret\0"}, ValueError, "the key Order.from must not contain a NUL"),
        ({"from_": "x" * 256}, ValueError, "has 256 characters, but the limit is 255"),
        ({"from_": "\N{PACKAGE}" * 128}, ValueError, "but the limit is 255"),
        ({"note": "secret\ud800"}, ValueError, "Order.note is not valid Unicode"),
        ({"id": "secret"}, TypeError, "Order.id must be of type UUID, got str"),
        ({"count": True}, TypeError, "Order.count must be of type int, got bool"),
        ({"count": 2**31}, ValueError, "Order.count does not fit in 32 bits"),
        ({"number": -(2**63) - 1}, ValueError, "Order.number does not fit in 64 bits"),
        ({"total": 0.1}, TypeError, "Order.total must be of type Decimal, got float"),
        ({"total": Decimal("NaN")}, ValueError, "Order.total must be a finite number"),
        ({"weight": "1"}, TypeError, "Order.weight must be of type float"),
        ({"weight": float("inf")}, ValueError, "Order.weight must be a finite number"),
        ({"weight": 10**400}, ValueError, "Order.weight does not fit in a float"),
        ({"is_paid": 1}, TypeError, "Order.is_paid must be of type bool"),
        ({"date": datetime(2030, 1, 2)}, TypeError, "Order.date must be of type date, got datetime"),
        ({"at": date(2030, 1, 2)}, TypeError, "Order.at must be of type datetime, got date"),
        ({"signature": "secret"}, TypeError, "Order.signature must be of type bytes"),
        ({"details": {"secret": ID}}, TypeError, "a value in Order.details must be of type dict, list"),
        ({"details": {1: 2}}, TypeError, "a key in Order.details must be of type str"),
        ({"details": [float("nan")]}, ValueError, "a value in Order.details must be a finite number"),
        ({"details": CYCLE}, ValueError, "Order.details is nested too deeply"),
        ({"first": {"sku": "secret"}}, TypeError, "Order.first must be of type Line, got dict"),
        ({"tags": "secret"}, TypeError, "Order.tags must be of type list"),
        ({"tags": ["a", 1]}, TypeError, "Order.tags[1] must be of type str"),
    ],
)
def test_an_invalid_field_is_rejected(orders, fields, error, text):
    assert_rejected(orders, error, text, orders.Order(**{"from_": "a", **fields}))


@pytest.mark.parametrize("price", ["0.001", "10000"])
def test_a_decimal_is_not_rounded(orders, price):
    message = orders.Order(from_="a", lines=[orders.Line(sku="x", price=Decimal(price))])
    assert_rejected(orders, ValueError, "Order.lines[0].price does not fit in decimal(6, 2)", message)


def test_a_required_json_field_is_not_null(orders):
    assert_rejected(orders, TypeError, "Document.content is None", orders.Document(id=ID, content=None))


def test_an_unlisted_message_is_rejected(orders):
    message = orders.Line(sku="secret", price=Decimal(1))
    assert_rejected(orders, TypeError, "`outbox.publishes`: Document, Empty, Order", message)


def test_an_id_must_be_a_uuid(orders):
    assert_rejected(orders, TypeError, "message_id must be of type UUID", orders.Empty(), message_id="")


@pytest.mark.parametrize(
    ("headers", "error", "text"),
    [
        ([("a", "secret")], TypeError, "headers must be of type Mapping"),
        ({1: "secret"}, TypeError, "a header's name must be of type str"),
        ({"a": b"secret"}, TypeError, "the header a must be of type str"),
        ({"a": "secret\0"}, ValueError, "the header a must not contain a NUL"),
        ({"a": "secret\udc00"}, ValueError, "the header a is not valid Unicode"),
        ({"a": "secret" * 3000}, ValueError, "but the limit is 16384"),
        *(({name: "secret"}, ValueError, "is invalid") for name in ("", "a\n", "é", "a" * 129)),
        *(({name: "secret"}, ValueError, "is reserved") for name in ("id", "Type", "message_id", "BCC", "ce-id")),
    ],
)
def test_an_invalid_header_is_rejected(orders, headers, error, text):
    assert_rejected(orders, error, text, orders.Empty(), headers=headers)
