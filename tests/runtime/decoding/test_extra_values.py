"""Deliveries fill the marker's extra columns, and are otherwise handled as without them."""

import json
from datetime import UTC, datetime
from decimal import Decimal
from enum import Enum
from uuid import UUID

import pytest
from sqlalchemy import select

from inboxgen.runtime.decoding.delivery import Delivery
from inboxgen.runtime.decoding.extra_values import ExtraValues
from inboxgen.runtime.decoding.items import Format
from inboxgen.runtime.decoding.values import Value
from tests.runtime.decoding.support import KAFKA, Package
from tests.support.command_line import caller
from tests.support.generated import Change, generated, package_sources

PLAIN = KAFKA + """
key: {message_id: string(300)}
fallback: kafka
messages: {Paid: {is_late: "bool?"}}
consumers: {credit: {handles: Paid, fingerprint: all}}
"""
PLAIN_COLUMNS = """
extra_columns:
  event_type: {type: string(20), from: body.meta.type}
  region: string(20)
  tenant: {type: string(20), from: header.X-Tenant}
"""
OWN = KAFKA + """
key: {event_id: string(50)}
producer: {key: {event_id: header.id}, type: header.type, content: body.data, case: camel}
decoder: own
dead_letters: {max_failures: 3}
messages:
  Paid: {amount: int}
  Ping: {topic: {type: string, from: property.topic}}
consumers: {credit: {handles: {paid: Paid, ping: Ping}, ignore: [other], tombstones: Ping}}
extra_columns:
  customer: {type: string(20), from: key.id}
  sales_region: string(20)
"""
DECODER = """
import json

calls = []

def decode(body, headers):
    calls.append(body)
    if body == b"outage":
        raise ConnectionError("the registry is down")
    return json.loads(body)

def decode_key(key):
    return {"id": int.from_bytes(key)}
"""


class Kind(Enum):
    PAID = "paid"


def with_modules(spec, **sources):
    """Generate a package with other modules, and a handler that does nothing."""
    sources["handlers/credit"] = "def handle(session, message): pass\n"
    original = package_sources(spec)
    return Package(spec, changes=tuple(Change(name, original[f"{name}.py"], text) for name, text in sources.items()))


def stored(package, sessions, *columns):
    marker = package.models.Marker
    with sessions() as session:
        return session.execute(select(*(getattr(marker, name) for name in columns)).order_by(marker.id)).all()


@pytest.mark.parametrize(
    ("raw", "expected"),
    [
        ("Zürich", "Zürich"),
        ("", ""),
        ("Zürich".encode(), "Zürich"),
        (False, "false"),
        (0, "0"),
        (1.5, "1.5"),
        (Decimal("1.10"), "1.10"),
        (Decimal("1e999999999"), "1E+999999999"),
        (UUID(int=1), "00000000-0000-0000-0000-000000000001"),
        (datetime(2026, 1, 2, tzinfo=UTC), "2026-01-02T00:00:00+00:00"),
        (Kind.PAID, "paid"),
        (None, None),
        (b"\xff", None),
        ({"a": 1}, None),
        (["a"], None),
        pytest.param(10**5000, None, id="enormous"),
    ],
)
def test_a_single_value_becomes_text(raw, expected):
    extra = ExtraValues(Format().item_of, {"column": lambda item: Value(raw, "path")})
    values, errors = extra.read(Format().item_of(Delivery(b"", {})))
    assert (values.get("column"), "column" in errors) == (expected, expected is None)


def test_values_are_stored_and_the_first_copy_wins(tmp_path):
    package = with_modules(PLAIN + PLAIN_COLUMNS)
    position = {"topic": "orders", "partition": 0, "offset": 7}
    deliveries = [
        ({"meta": {"type": "paid"}, "region": 7}, {"message_id": "a", "x-tenant": b"acme"}, {}),
        ({"meta": {"type": "other"}}, {"message_id": "a", "x-tenant": "other"}, {}),
        ({"meta": 5, "region": {}}, {"message_id": "b", "x-tenant": b"\xff"}, {}),
        ({"region": "no id"}, {}, {"epoch": "0"}),
    ]
    with package.sessions(tmp_path) as sessions:
        reasons = [
            package.handle(sessions, "credit", package.delivery(body, position | headers, properties=properties))
            for body, headers, properties in deliveries
        ]
        assert reasons == ["processed", "duplicate", "processed", "processed"]
        assert stored(package, sessions, "message_id", "event_type", "region", "tenant") == [
            ("a", "paid", "7", "acme"),
            ("b", None, None, None),
            ("kafka:0/orders/0/7", None, "no id", None),
        ]


def test_absolute_paths_do_not_change_how_a_body_is_parsed():
    package = with_modules(PLAIN + PLAIN_COLUMNS)
    assert "is not a valid boolean" in str(package.error("read_paid", {"is_late": "true"}))
    form = (b"is_late=true", {"content-type": "application/x-www-form-urlencoded"})
    assert "is not valid JSON" in str(package.error("read_paid", *form))


def test_own_decoder_runs_once_and_fails_only_the_messages_that_need_it(tmp_path):
    package = with_modules(OWN, decoder=DECODER)
    paid = json.dumps({"data": {"amount": 1, "salesRegion": "eu"}}).encode()
    with package.sessions(tmp_path) as sessions:

        def deliver(event_id, type_, body, **headers):
            package.decoder.calls.clear()
            headers |= {"id": event_id, "type": type_}
            delivery = package.delivery(body, headers, key=b"\x01\x00", properties={"topic": "orders"})
            return package.handle(sessions, "credit", delivery), len(package.decoder.calls)

        assert deliver("a", "paid", paid) == ("processed", 1)
        assert deliver("b", "other", b"outage") == ("ignored", 0)
        assert deliver("c", "paid", b"outage") == ("ConnectionError: the registry is down", 1)
        assert deliver("d", "ping", b"outage") == ("processed", 1)
        assert deliver("e", None, None, **{"x-inbox-tombstone": True})[0] == "processed"
        assert stored(package, sessions, "event_id", "customer", "sales_region") == [
            ("a", "256", "eu"),
            ("d", "256", None),
            ("e", "256", None),
        ]


def test_own_decoder_does_not_run_for_a_message_that_has_crashed_too_often(tmp_path):
    package = with_modules(OWN, decoder=DECODER)
    delivery = package.delivery(b"{}", {"id": "a", "type": "ping"}, properties={"topic": "orders"})._replace(lost=1)
    with package.sessions(tmp_path) as sessions:
        key = package.decoding.key_of(delivery)
        for _ in range(3):
            package.failures.note_delivery(sessions, "credit", key, delivery.body, delivery.headers)
        package.decoder.calls.clear()
        package.deliveries.handle(sessions, "credit", delivery)
        assert (package.decoder.calls, stored(package, sessions, "event_id")) == ([], [])


def without_type(content):
    del content["type"]
    return content


def test_own_class_cannot_remove_a_value(tmp_path):
    lines = f"""
key: {{message_id: string(100)}}
messages: {{Paid: "tests.runtime.decoding.test_extra_values:{without_type.__name__}"}}
consumers: {{credit: {{handles: Paid}}}}
extra_columns: {{type: string(20)}}
"""
    package = with_modules(KAFKA + lines)
    with package.sessions(tmp_path) as sessions:
        package.handle(sessions, "credit", package.delivery({"type": "paid"}, {"message_id": "a"}))
        assert stored(package, sessions, "type") == [("paid",)]


def test_a_property_does_not_stand_in_for_a_header(tmp_path):
    lines = "key: kafka\nconsumers: [credit]\nextra_columns: {origin: {type: string(20), from: header.topic}}\n"
    package = with_modules(KAFKA + lines)
    delivery = package.delivery({}).with_headers({"topic": "orders", "partition": 0, "offset": 1})
    with package.sessions(tmp_path) as sessions:
        package.handle(sessions, "credit", delivery)
        assert stored(package, sessions, "topic", "origin") == [("orders", None)]


def test_decode_shows_each_value_or_why_it_is_null(tmp_path, monkeypatch, capsys):
    sample = tmp_path / "sample.json"
    sample.write_text('{"meta": {"kind": "paid"}, "region": ["eu"]}', encoding="utf-8")
    package = generated(PLAIN + PLAIN_COLUMNS)
    headers = ["--header", "message_id=a", "--header", "x-tenant=acme"]
    result = caller(monkeypatch, capsys)(package, None, "decode", str(sample), "--json", *headers)
    [report] = result.data
    assert (result.code, list(report["key"])) == (0, ["message_id", "coordinates"])
    assert report["extra_columns"] == {"event_type": None, "region": None, "tenant": "acme"}
    assert report["null_reasons"] == {
        "event_type": "meta.type is missing (found only kind)",
        "region": "region is not a valid string (found a list)",
    }
