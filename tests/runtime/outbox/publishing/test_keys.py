"""The text of an ordering key, from which Kafka's partition follows, is the same in every release and for a model."""

from enum import Enum, IntEnum
from uuid import UUID

import pytest
from pydantic import BaseModel

from tests.runtime.outbox.publishing.conftest import stored

SPEC = """\
inbox: orders
dialects: [sqlite]
consumers: [credit]
messages: {{Credited: {message}}}
outbox: {{broker: kafka, publishes: {{Credited: {{to: credits, key: from}}}}}}
"""


class Region(str, Enum):  # noqa: UP042 - Its str() is not its value.
    EU = "eu"


class Level(IntEnum):
    HIGH = 3


class ById(BaseModel):
    from_: UUID


class ByValue(BaseModel):
    from_: int | str


# The texts are those that release 0.12 stores.
KEYS = [
    ("uuid", UUID("0B9A1C52-7F0E-4D36-9A51-3C2E8F6D4B17"), "0b9a1c52-7f0e-4d36-9a51-3c2e8f6d4b17"),
    ("string", " Zoë 東 ", " Zoë 東 "),
    ("string", "", ""),
    ("string", Region.EU, "eu"),
    ("text", "007", "007"),
    ("int", 0, "0"),
    ("int", -7, "-7"),
    ("int", Level.HIGH, "3"),
    ("bigint", 2**63 - 1, "9223372036854775807"),
]


@pytest.mark.parametrize(("kind", "value", "text"), KEYS)
def test_a_declared_key_keeps_its_text(open_shop, kind, value, text):
    shop = open_shop(spec=SPEC.format(message=f"{{from: {kind}}}"))
    assert stored(shop, shop.package.Credited(from_=value)).aggregateid == text


@pytest.mark.parametrize(("kind", "value", "text"), KEYS)
def test_a_model_gives_the_same_text(open_shop, kind, value, text):
    model = ById if kind == "uuid" else ByValue
    shop = open_shop(spec=SPEC.format(message=f"'{__name__}:{model.__name__}'"))
    assert stored(shop, model(from_=value)).aggregateid == text
