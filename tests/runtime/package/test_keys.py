"""A key value that a driver or database would alter is rejected, and the error gives the fix."""

import re
from types import ModuleType
from typing import Any

import pytest

from tests.runtime.package.key_values import UNSTORABLE, VALID, WRONG_TYPE
from tests.support.generated import generated


def package(key: str, more: str = "") -> ModuleType:
    return generated(f"inbox: orders\ndialects: [postgresql, sqlite]\nkey: {key}\nconsumers: [credit]\n{more}")


def pairs(table: dict[str, list[Any]]) -> list[Any]:
    return [pytest.param(kind, value, id=f"{kind}-{value!r}"[:60]) for kind in table for value in table[kind]]


@pytest.mark.parametrize(("kind", "value"), pairs(VALID))
def test_valid_value(kind: str, value: object) -> None:
    columns = package(f"{{id_: {kind}}}").MessageKey(id_=value).columns()
    assert type(columns["id_"]) is (bytes if kind == "digest" else type(value))


@pytest.mark.parametrize(("kind", "value"), pairs(WRONG_TYPE))
def test_wrong_type_is_rejected(kind: str, value: object) -> None:
    with pytest.raises(
        TypeError, match=rf"^id_ must be (a UUID|of type (str|bytes|int)), not {re.escape(repr(value))}"
    ):
        package(f"{{id_: {kind}}}").MessageKey(id_=value)


@pytest.mark.parametrize(("kind", "value"), pairs(UNSTORABLE))
def test_unstorable_value_is_rejected(kind: str, value: object) -> None:
    with pytest.raises(ValueError):
        package(f"{{id_: {kind}}}").MessageKey(id_=value)


INVALID_POSITIONS: list[tuple[str, Any, type[Exception]]] = [
    ("partition", -1, ValueError),
    ("offset", -1, ValueError),
    ("offset", -1001, ValueError),
    ("offset", 2**63, ValueError),
    ("offset", 1.5, TypeError),
    ("partition", True, TypeError),
    ("offset", None, TypeError),
    ("topic", None, TypeError),
    ("topic", "", ValueError),
]


@pytest.mark.parametrize(("name", "value", "error"), INVALID_POSITIONS)
def test_invalid_kafka_position_is_rejected(name: str, value: object, error: type[Exception]) -> None:
    """librdkafka's OFFSET_INVALID is -1001, and OFFSET_END -1."""
    place = {"topic": "orders", "partition": 0, "offset": 0}
    preset = package("kafka")
    assert preset.MessageKey(**place).columns()["epoch"] == "1"
    with pytest.raises(error, match=f"^{name} "):
        preset.MessageKey(**place | {name: value})
    fallback = package("{message_id: string(400)}", "broker: {kind: kafka}\nfallback: kafka\n")
    fallback.KafkaCoordinates(**place)
    with pytest.raises(error, match=f"^{name} "):
        fallback.KafkaCoordinates(**place | {name: value})


def test_missing_key_value_is_rejected() -> None:
    fallback = package("{message_id: string(400)}", "broker: {kind: kafka}\nfallback: kafka\n")
    with pytest.raises(TypeError, match=r"^coordinates must be of type KafkaCoordinates, not None"):
        fallback.MessageKey(message_id="", coordinates=None)
    with pytest.raises(TypeError, match=r"^message_id must be of type str, not None"):
        fallback.MessageKey(message_id=None, coordinates=fallback.KafkaCoordinates(topic="a", partition=0, offset=0))
