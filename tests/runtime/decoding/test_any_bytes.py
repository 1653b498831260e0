"""Any delivery gives a key and a message, or raises Undecodable."""

import gzip
import json
from contextlib import suppress

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.runtime.decoding.specs import (
    CLASSES,
    CLOUDEVENTS_WEBHOOK,
    ID,
    ITEMS_SPEC,
    OWN_CLASSES_SPEC,
    TYPES,
    WITH_PRODUCER,
    records,
)
from tests.runtime.decoding.support import Package

VALUE_FIELDS = ("id", "small", "money", "float", "seconds", "at", "day", "raw", "more", "list", "lines")
VALUE_BODIES = [{name: "?"} for name in VALUE_FIELDS]
ITEM_BODIES = [{"Message": "?"}, records({"id": "?", "type": "paid", "data": {"netAmount": "?"}})]
EVENT = {"specversion": "1.0", "id": "a", "source": "s", "type": "paid", "subject": "s"}
EVENT_BODIES = [["?"], *(EVENT | {name: "?"} for name in ("id", "type", "data", "data_base64"))]
OWN = {"id": str(ID), "amount": 1, "rate": 1}
# Each spec with its reader, and bodies in which "?" is replaced, so that the input gets past the JSON parser.
CASES = {
    "plain": (TYPES, "read_values", VALUE_BODIES),
    "producer": (WITH_PRODUCER, "read_values", VALUE_BODIES),
    "each": (ITEMS_SPEC, "route_ledger", ITEM_BODIES),
    "own decoder": (ITEMS_SPEC + "decoder: own", "route_ledger", ITEM_BODIES),
    "cloudevents": (CLOUDEVENTS_WEBHOOK, "route_ledger", EVENT_BODIES),
    "own classes": (OWN_CLASSES_SPEC, "route_ledger", [OWN | {name: "?"} for name in (*OWN, "parts", "totals")]),
}
EXTREMES = [
    *(b"", b"NaN", b'"sNaN"', b'"\\ud800"', b"1e999", b"1e9999999999999999999", b"9" * 400, b"9" * 5000),
    *(b"[" * depth + b"]" * depth for depth in (600, 100_000)),
]
CONTENT_TYPES = ["", "text/plain", "application/x-www-form-urlencoded", "application/cloudevents-batch+json"]
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.sampled_from(["data", "price", "Records"]), inner),
    max_leaves=4,
)


@pytest.mark.parametrize("case", CASES)
def test_decoding_raises_only_undecodable(case):
    spec, reader, templates = CASES[case]
    package = Package(spec)
    decoding = package.decoding
    decoded = []

    def decode(body, headers):
        with suppress(decoding.Undecodable):
            for item in decoding.DECODER.items_of(package.delivery(body, headers)):
                with suppress(decoding.Undecodable):
                    assert isinstance(decoding.key_of(item), package.key.MessageKey)
                decoded.append(getattr(decoding, reader)(item))

    def check(data, content_type, type_name):
        bodies = [json.dumps(template).encode().replace(b'"?"', data) for template in templates]
        for body in (data, gzip.compress(data), b"\x1f\x8b" + data, *bodies):
            decode(body, {"content-type": content_type, "type": type_name})

    for data in EXTREMES:
        for content_type, type_name in zip(CONTENT_TYPES, ("model", "struct", "plain", "function"), strict=True):
            check(data, content_type, type_name)
    inputs = given(
        st.binary() | JSON.map(json.dumps).map(str.encode),
        st.sampled_from(CONTENT_TYPES),
        st.sampled_from(list(CLASSES)),
    )
    settings(max_examples=60, derandomize=True, database=None, deadline=None, suppress_health_check=list(HealthCheck))(
        inputs(check)
    )()
    assert decoded
