"""A message's identity is stored, so a change to how it is hashed would orphan the rows of running instances."""

from base64 import b64encode

import pytest

from tests.runtime.dead_letters.identity_specs import SPECS
from tests.support.generated import generated

BODY = b'{"id": "a", "pending_webhooks": 2}'
HEADERS = {"kind": b"paid", "x-shop": "s", "x-request-id": "7", "x-inbox-attempts": 3, "Authorization": "confidential"}
CASES = [
    ("plain", "a", {}, "Z8ujr6CAh//Hoi+vGplgGeowXspg4b5xBGpyhsCv2I8="),
    ("plain", None, {}, "GJ1z3M9fCR0cBahXfobUrF8qnTpbGJkePxuR14xuflw="),
    ("counter", "a", {}, "KtMfvHDTudN6eC/fWt9s1FNc2b0dV9Ss2VHeOSWd74E="),
    ("each", None, {}, "HwSD6qnJaSj7kM6Ebl/JHpiNBzXzanLeOk6pfsasHRo="),
    ("own decoder", None, {}, "Jb060y8KId7uxZIBuk3GH70128xj6kfCnKnt5yra+UM="),
    ("own decoder", None, {"x-inbox-unread": ["events"]}, "HwSD6qnJaSj7kM6Ebl/JHpiNBzXzanLeOk6pfsasHRo="),
    ("own decoder", "a", {"x-inbox-item": 1}, "qShML2N1ypMxWt7ffIg4plDYeKVMRH8bdsrWaVH5Rgo="),
    ("own decoder", None, {"x-inbox-item": 1}, "qShML2N1ypMxWt7ffIg4plDYeKUvbajMmQhCL/ULCKQ="),
]


@pytest.mark.parametrize(("spec", "event_id", "more_headers", "identity"), CASES)
def test_identity_is_unchanged(spec, event_id, more_headers, identity):
    package = generated(SPECS[spec])
    key = package.MessageKey(event_id=event_id) if event_id else None
    letter = package.dead_letters.LETTERS.build("credit", key, BODY, HEADERS | more_headers)
    assert b64encode(letter.identity).decode() == identity
