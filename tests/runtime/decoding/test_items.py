"""Envelopes, lists of items, routing by type, forms and gzip."""

import gzip
import json
import tracemalloc
from base64 import b64encode
from decimal import Decimal
from urllib.parse import urlencode

import pytest

from inboxgen.runtime.dead_letters.attempts.stored_errors import stored_error
from tests.runtime.decoding.specs import ITEMS_SPEC, records
from tests.runtime.decoding.support import Package

RECORDS = """{"Records": [
    {"id": 1, "type": "paid", "data": {"netAmount": 1.000000000000000001}},
    {"id": "b", "type": ["base", "paid"], "data": "{\\"netAmount\\": 2}"}
]}"""
BODY = f'{{"Message": {RECORDS}}}'.encode()
FORM = {"Content-Type": "application/x-www-form-urlencoded; charset=utf-8"}


@pytest.mark.parametrize(
    ("extra", "body", "headers"),
    [
        pytest.param("", BODY, {}, id="plain"),
        pytest.param("", {"Message": RECORDS}, {}, id="string"),
        pytest.param("", {"Message": b64encode(RECORDS.encode()).decode()}, {}, id="base64"),
        pytest.param("", gzip.compress(BODY), {"content-encoding": "gzip"}, id="gzip"),
        pytest.param("", urlencode({"Message": RECORDS}).encode(), FORM, id="form"),
        pytest.param("decoder: own", BODY, {"x-inbox-item": 0}, id="own decoder and a forwarded index"),
    ],
)
def test_each_item_can_be_decoded_again_from_its_own_delivery(extra, body, headers):
    package = Package(ITEMS_SPEC + extra)
    decoding = package.decoding
    items = decoding.DECODER.items_of(package.delivery(body, headers))
    stored = [decoding.Delivery(item.delivery.body, dict(item.delivery.headers)) for item in items]
    for sources in (items, stored):
        found = [(decoding.key_of(source).event_id, decoding.route_ledger(source).net_amount) for source in sources]
        assert found == [("1", Decimal("1.000000000000000001")), ("b", 2)]


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ({"Event": "test"}, "body.Message is missing (found only Event)"),
        ({"Message": {"Records": {}}}, "body.Message.Records is not a valid list (found an object)"),
        ({"Message": "hello"}, "body.Message is a string that holds no JSON object or list, plain or in base64"),
        (records(1, 2, 3, 4), "body.Message.Records has more than 3 items"),
        (b"\x1f\x8b\x08", "the body is not valid gzip"),
        (b"\0\0\0\0\1{}", "Confluent's wire format"),
    ],
)
def test_delivery_without_a_valid_list(body, expected):
    assert expected in str(Package(ITEMS_SPEC).error("DECODER.items_of", body))


def test_unsplit_delivery_is_not_mistaken_for_its_first_item():
    assert str(Package(ITEMS_SPEC).error("key_of", BODY)) == "the body has 2 items, not one"


@pytest.mark.parametrize("value", [None, True, 1.5e30, "\ud800", {}])
def test_invalid_key(value):
    assert Package(ITEMS_SPEC).error("key_of", records({"id": value})).path == "body.id"


def test_fields_from_metadata_need_no_content():
    package = Package(ITEMS_SPEC)
    delivery = package.delivery(
        records({"type": "deleted"}), {"X-SHOP.tenant": b"a"}, key=b'{"id": 7}', properties={"topic": "t"}
    )
    (item,) = package.decoding.DECODER.items_of(delivery)
    assert package.decoding.route_ledger(item) == package.messages.Deleted(row=7, tenant="a", topic="t")


@pytest.mark.parametrize(
    ("types", "expected"),
    [
        ("ping", True),
        ("paid", False),
        (["ping", "paid"], False),
        (["x", "ping"], True),
        ("a[1]?", True),
        ("a1x", False),
    ],
)
def test_ignored_types(types, expected):
    package = Package(ITEMS_SPEC)
    decoder = package.decoding.DECODER
    item = decoder.item_of(package.delivery(records({"type": types})))
    assert bool(decoder.ignored_types("ledger", item)) is expected


@pytest.mark.parametrize(("types", "expected"), [("refund", "the type refund"), ([], "is empty"), (None, "is null")])
def test_other_types_are_undecodable(types, expected):
    assert expected in str(Package(ITEMS_SPEC).error("route_ledger", records({"type": types})))


def test_decompression_stops_at_the_limit():
    package = Package(ITEMS_SPEC.replace("{items: 3}", "{decompressed: 1KiB}"))
    at_limit = gzip.compress(json.dumps(records()).encode().ljust(1024))
    assert package.decoding.DECODER.items_of(package.delivery(at_limit)) == []
    hundred_megabytes = gzip.compress(b" " * 10**6) * 100
    tracemalloc.start()
    try:
        error = package.error("DECODER.items_of", hundred_megabytes)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert isinstance(error, package.core("decoding.errors").TooLarge)
    assert peak < 20 * 10**6


def test_exceeded_limit_is_stored_under_the_name_that_earlier_releases_stored():
    package = Package(ITEMS_SPEC)
    error = package.error("DECODER.items_of", records({}, {}, {}, {}))
    assert stored_error(error).error_class == f"{package.name}.decoding.errors.TooLarge"
