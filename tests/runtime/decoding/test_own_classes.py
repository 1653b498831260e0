"""Messages that are pydantic models, msgspec Structs or dataclasses."""

from decimal import Decimal

import pytest

from tests.runtime.decoding import events
from tests.runtime.decoding.specs import CLASSES, ID, OWN_CLASSES_SPEC
from tests.runtime.decoding.support import KAFKA, Package

FIELDS = {"id": ID, "amount": Decimal("1234567890123456.78"), "rate": 0.1}


@pytest.mark.parametrize("name", CLASSES)
def test_class_gets_exact_values_and_rejects_invalid_ones(name):
    package = Package(OWN_CLASSES_SPEC)
    body = f'{{"id": "{ID}", "amount": 1234567890123456.78, "rate": 0.1, "new": 1}}'.encode()
    assert package.decoding.route_ledger(package.delivery(body, {"type": name})) == CLASSES[name](**FIELDS)
    error = str(package.error("route_ledger", {"id": str(ID), "amount": "secret", "rate": 1}, {"type": name}))
    assert "amount" in error
    assert "secret" not in error
    assert "\n" not in error


def test_dataclass_is_converted_recursively():
    package = Package(OWN_CLASSES_SPEC)
    part = {name: str(value) for name, value in FIELDS.items()}
    body = part | {"parts": [part], "totals": {"eur": ["1.5", "net"]}}
    totals = {events.Currency.EUR: (Decimal("1.5"), "net")}
    expected = events.Plain(**FIELDS, parts=[events.Plain(**FIELDS)], totals=totals)
    assert package.decoding.route_ledger(package.delivery(body, {"type": "plain"})) == expected
    assert package.error("route_ledger", part | {"parts": [{}]}, {"type": "plain"}).path == "body.parts.0.id"


@pytest.mark.parametrize("name", ["model", "method", "struct", "plain"])
def test_decoder_returns_an_instance_that_holds_the_key(name, monkeypatch):
    package = Package(OWN_CLASSES_SPEC + "decoder: own\n")
    instance = CLASSES[name](**FIELDS)
    monkeypatch.setattr(package.decoding.PARSER, "decode", lambda _body, _headers: instance)
    delivery = package.delivery(b"\0", {"type": name})
    assert package.decoding.key_of(delivery).event_id == ID
    assert package.decoding.route_ledger(delivery) is instance


PARSER = """
from {package}.decoding import Undecodable

def parse(fields):
    raise Undecodable("the parser rejects it")
"""


def test_a_parser_can_import_undecodable(tmp_path, monkeypatch):
    package = Package(KAFKA + "messages: {Paid: 'rejecting_parser:parse'}\nconsumers: {ledger: {handles: Paid}}\n")
    (tmp_path / "rejecting_parser.py").write_text(PARSER.format(package=package.name))
    monkeypatch.syspath_prepend(tmp_path)
    assert str(package.error("read_paid", {})) == "the parser rejects it"
