"""Equal field values have the same canonical form, and different values do not."""

import hashlib
from collections import OrderedDict
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal, localcontext
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest

from inboxgen.runtime.inbox.fingerprints import fingerprint_of

NOON = datetime(2026, 7, 1, 12, tzinfo=UTC)
# Markers store these formats: if one changes, increment _SERIALIZATION_VERSION in inboxgen/model/consumer.py.
FORMS: tuple[tuple[str, tuple[Any, ...]], ...] = (
    ("null", (None,)),
    ("true", (True,)),
    ("false", (False,)),
    ("0", (0, -0.0, Decimal("-0.0"), Decimal("0E+7"))),
    ("1", (1, 1.0, Decimal(1), Decimal("1.0"), Decimal("1.00"))),
    ("-1.5", (-1.5, Decimal("-1.50"))),
    ("0.1", (0.1, Decimal("0.1"))),
    ("1E+2", (100, 100.0, Decimal("100"), Decimal("1.0E2"))),
    ("1E-7", (1e-7, Decimal("0.0000001"))),
    ("9223372036854775807", (2**63 - 1,)),
    ("123456789012345678901234567890123456.78", (Decimal("123456789012345678901234567890123456.780"),)),
    ("1E+999999999", (Decimal("1E+999999999"),)),
    ('""', ("",)),
    ('"1"', ("1",)),
    ('" a"', (" a",)),
    (r'"\u00e9"', ("\u00e9",)),
    (r'"e\u0301"', ("e\u0301",)),
    (r'"\ud83d\ude00"', ("\N{GRINNING FACE}",)),
    ('"00000000-0000-0000-0000-0000000000ff"', (UUID(int=255),)),
    ('"2026-07-01"', (date(2026, 7, 1),)),
    (
        '"2026-07-01T12:00:00+00:00"',
        (NOON, NOON.astimezone(timezone(timedelta(hours=-3))), NOON.astimezone(ZoneInfo("Europe/Berlin"))),
    ),
    ('"2026-07-01T12:00:00"', (datetime(2026, 7, 1, 12),)),
    ('"2026-07-01T12:00:00.000001+00:00"', (NOON + timedelta(microseconds=1),)),
    ('"00ff"', (b"\x00\xff",)),
    ("[]", ([], ())),
    ('{"a":[1,{"b":null,"c":2}],"b":{}}', ({"b": {}, "a": [1.0, OrderedDict(c=2, b=None)]},)),
)


def sha256(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


@pytest.mark.parametrize(("form", "values"), FORMS, ids=[form for form, _ in FORMS])
def test_equal_values_have_one_canonical_form(form: str, values: tuple[Any, ...]) -> None:
    assert {fingerprint_of("f", value) for value in values} == {f"f:{sha256(f'[{form}]')}"}


def test_decimal_context_is_ignored() -> None:
    with localcontext(prec=2, capitals=0):
        assert fingerprint_of("f", Decimal("1.2340"), Decimal("1E+2")) == f"f:{sha256('[1.234,1E+2]')}"


@pytest.mark.parametrize("value", [Decimal("NaN"), Decimal("sNaN"), Decimal("-Infinity"), float("nan"), [float("inf")]])
def test_nan_and_infinity_are_rejected(value: object) -> None:
    with pytest.raises(ValueError, match="must be finite"):
        fingerprint_of("f", value)


def test_unsupported_types_are_rejected() -> None:
    with pytest.raises(TypeError, match="set"):
        fingerprint_of("f", {1})
