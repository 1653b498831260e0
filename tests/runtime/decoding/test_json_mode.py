"""A message whose path ends in `.model_validate_json`."""

from decimal import Decimal
from functools import wraps
from types import MappingProxyType

import pytest
from pydantic import BaseModel, JsonValue, RootModel

from tests.runtime.decoding.support import KAFKA, Package
from tests.support.command_line import caller
from tests.support.generated import generated

LONG = "12345678901234567.891"
NAMES = ("Paid", "Payments", "Overriding", "Inheriting", "Wrapping", "Imitation")
PATHS = {name: f"{__name__}:{name}.model_validate_json" for name in NAMES}
ROUTES = {name: name for name in NAMES}
SPEC = KAFKA + f"""
producer: {{type: header.type}}
messages: {PATHS}
consumers:
  ledger: {{handles: {ROUTES}}}
"""


class Paid(BaseModel):
    amount: Decimal
    signature: bytes = b""
    rate: JsonValue = None


Payments = RootModel[list[Paid]]


class Overriding(Paid):
    @classmethod
    def model_validate_json(cls, fields):
        return cls(**fields)


class Inheriting(Overriding):
    pass


class Wrapping(Paid):
    @classmethod
    @wraps(BaseModel.model_validate_json)
    def model_validate_json(cls, data):
        return cls(**data) if isinstance(data, dict) else super().model_validate_json(data)


class Imitation:
    @staticmethod
    def model_validate_json(fields):
        return Paid(**fields)


def read(name, body, spec=SPEC):
    package = Package(spec)
    return package.decoding.route_ledger(package.delivery(body.encode(), {"type": name}))


def read_decoded(name, content, monkeypatch):
    spec = SPEC + "decoder: own\n"
    monkeypatch.setattr(Package(spec).decoding.PARSER, "decode", lambda _body, _headers: content)
    return read(name, "\0", spec)


def test_long_number_is_rounded_unless_it_is_a_string():
    assert read("Paid", f'{{"amount": {LONG}}}').amount == Decimal("12345678901234568")
    assert read("Paid", f'{{"amount": "{LONG}"}}').amount == Decimal(LONG)


@pytest.mark.parametrize("name", ["Overriding", "Inheriting", "Wrapping", "Imitation"])
def test_override_receives_the_parsed_content(name):
    assert read(name, f'{{"amount": {LONG}}}').amount == Decimal(LONG)


def test_error_names_the_field_and_not_its_value():
    error = str(Package(SPEC).error("route_ledger", {"amount": "secret"}, {"type": "Paid"}))
    assert "amount" in error
    assert "secret" not in error


def test_decoder_can_return_a_list_and_any_mapping(monkeypatch):
    assert read_decoded("Payments", [MappingProxyType({"amount": 1})], monkeypatch).root == [Paid(amount=1)]


def test_bytes_from_a_decoder_raise_instead_of_changing(monkeypatch):
    with pytest.raises(TypeError, match=r"type bytes, which JSON lacks.*remove `\.model_validate_json`"):
        read_decoded("Paid", {"amount": 1, "signature": b"\xff"}, monkeypatch)


def test_switch_keeps_fingerprints_and_dead_letters(tmp_path, monkeypatch, capsys):
    old_spec = KAFKA + f"""
key: {{message_id: string(10)}}
producer: {{key: {{message_id: body.id}}}}
messages:
  Paid: {__name__}:Paid
  Order: {{total: decimal, paid: Paid}}
consumers:
  ledger: {{handles: Order, fingerprint: [total]}}
dead_letters: {{max_failures: 1}}
"""
    new_spec = old_spec.replace(":Paid", ":Paid.model_validate_json")
    old, new = Package(old_spec), Package(new_spec)
    handled = []
    for package in (old, new):
        handlers = getattr(package, "handlers.ledger")
        monkeypatch.setattr(handlers, "handle", lambda _session, order: handled.append(order.paid))

    with old.sessions(tmp_path) as sessions:

        def deliver(package, message_id, total, rate=1):
            body = {"id": message_id, "total": total, "paid": {"amount": 1, "rate": rate}}
            return package.handle(sessions, "ledger", package.delivery(body))

        assert deliver(old, "a", 0.1) == "processed"
        assert deliver(old, "b", 0.1, rate=0.5).startswith("Undecodable")
        replay = caller(monkeypatch, capsys)(
            generated(new_spec), sessions.kw["bind"].url, "dead-letters", "replay", "1"
        )
        assert replay.code == 0, replay
        assert deliver(new, "a", 0.1) == "duplicate"
        assert deliver(new, "a", 0.2) == "mismatch"
    assert [paid.rate for paid in handled] == [1, 0.5]
