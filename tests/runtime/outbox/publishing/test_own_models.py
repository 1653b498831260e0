"""A consumer reads a published Pydantic model unchanged. Anything else raises before a write."""

import json
import re
import traceback
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from decimal import Decimal
from enum import StrEnum
from typing import Annotated, Any, Literal
from uuid import UUID, uuid4

import pytest
from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    Field,
    JsonValue,
    PrivateAttr,
    RootModel,
    SecretStr,
    Strict,
    computed_field,
    create_model,
    model_validator,
)
from pydantic.alias_generators import to_camel

from tests.runtime.outbox.publishing.conftest import assert_rejected, stored
from tests.support.generated import generated

pytestmark = pytest.mark.filterwarnings("error::UserWarning")  # Pydantic's warnings contain values.
ID = UUID(int=7)
SECRET = "secret"


def spec(path, key="", other="{}"):
    return f"""
inbox: orders
dialects: [sqlite]
broker: {{kind: kafka, client: confluent-kafka}}
messages:
  Credited: {__name__}:{path}
  Other: {other}
consumers:
  credit: {{handles: Credited}}
outbox:
  publishes:
    Credited: {{to: credits{key and ", key: "}{key}}}
    Other: {{to: others}}
"""


class Kind(StrEnum):
    GIFT = "gift"


class Opened(BaseModel):
    note: str = ""


class Closed(BaseModel):
    note: str = ""


class Reopened(Opened):
    reason: str = SECRET


class Extensible(BaseModel, extra="allow"):
    pass


class Card(BaseModel):
    type: Literal["card"] = "card"


class Cash(BaseModel):
    type: Literal["cash"] = "cash"


class RepeatedHour(tzinfo):
    def utcoffset(self, value):
        return timedelta(hours=2 - value.fold)


class Credited(BaseModel, alias_generator=to_camel, populate_by_name=True, extra="forbid"):
    account_id: UUID = ID
    from_: Kind = Kind.GIFT
    amount: Decimal = Decimal("0.1234567890123456789012345678901234567890")
    number: int = 10**40
    times: list[datetime] = [datetime(2030, 1, 2), datetime(2030, 1, 2, tzinfo=UTC)]
    payment: Card | Cash = Field(Cash(), discriminator="type")
    event: Opened | None = None
    created: UUID = Field(default_factory=uuid4)
    details: dict[str, Any] = {}
    old: int = Field(0, deprecated=True)
    local: str = Field("", exclude=True)
    _cache: object = PrivateAttr(None)

    @computed_field
    @property
    def route(self) -> str:
        return f"eu-{self.number}"

    @model_validator(mode="before")
    @classmethod
    def consume_input(cls, data):
        return {name: data.pop(name) for name in list(data)}


@dataclass
class Plain:
    note: str


class Imitation:
    def model_dump_json(self):
        return "{}"


INSTANCE = Opened()
SMS = credited = Credited
Numbers = RootModel[list[int]]
Scores = RootModel[dict[str, float]]


def reject_text(value):
    if isinstance(value, str):
        raise ValueError(value)
    return value


@dataclass
class Box:
    content: Any


CHANGES = "Credited.value changes"
FLOAT = "Credited.value has a float that would arrive as a Decimal"
UNREADABLE = {
    "Secret": (SecretStr, SECRET, CHANGES),
    "Nan": (float | None, float("nan"), CHANGES),
    "Subclass": (Opened, Reopened(), CHANGES),
    "Ambiguous": (Opened | Closed, Closed(), CHANGES),
    "Untyped": (dict[str, Any], {SECRET: ID}, CHANGES),
    "Extra": (Extensible, Extensible(reference=ID), CHANGES),
    "Float": (dict[str, Any], {SECRET: [0.1]}, FLOAT),
    "ExtraFloat": (Extensible, Extensible(fee=2.0), FLOAT),
    "FloatInSet": (set[Any], {0.5}, FLOAT),
    "FloatInDataclass": (Box, Box(0.5), FLOAT),
    "FloatOrDecimal": (Decimal | float, 0.5, FLOAT),
    "Doubled": (Annotated[str, AfterValidator(lambda text: text * 2)], SECRET, CHANGES),
    "Renamed": (Annotated[str, Field(serialization_alias="other")], SECRET, "value [missing]"),
    "Strict": (Annotated[datetime, Strict()], datetime(2030, 1, 2), "value [datetime_type]"),
    "Fraction": (JsonValue, {SECRET: 0.5}, "value [invalid-json-value]"),
    "Binary": (bytes, b"\xffsecret", "PydanticSerializationError"),
    "Talkative": (Annotated[bytes, BeforeValidator(reject_text)], b"secret", "value [value_error]"),
}


def test_consumer_reads_what_was_published(open_shop):
    shop = open_shop(spec=spec("Credited", "account_id"))
    message = Credited(event=Opened(note="é\0"))
    row = stored(shop, message)
    decoding = shop.module("decoding")
    assert decoding.read_credited(decoding.Delivery(body=row.payload.encode(), headers={})) == message
    assert f'"accountId":"{ID}"' in row.payload
    assert (row.type, row.aggregateid) == ("Credited", str(ID))


def test_differences_that_lose_nothing_are_accepted(open_shop):
    message = Credited(details={"a": (1,)}, local=SECRET, times=[datetime(2030, 10, 27, 2, tzinfo=RepeatedHour())])
    message._cache = SECRET
    assert SECRET not in stored(open_shop(spec=spec("Credited", "account_id")), message).payload


@pytest.mark.parametrize(
    ("path", "key", "text"), [("SMS", "from", "gift"), ("credited", "route", "eu-7"), ("Credited", "number", "7")]
)
def test_any_spelling_and_kind_of_key(open_shop, path, key, text):
    assert stored(open_shop(spec=spec(path, key)), Credited(number=7)).aggregateid == text


def test_model_inside_a_declared_message(open_shop):
    shop = open_shop(spec=spec("Opened", other="{events: [Credited]}"))
    assert stored(shop, shop.package.Other(events=[Opened()])).payload == '{"events":[{"note":""}]}'
    assert_rejected(shop.package, TypeError, "Other.events[0] must be", shop.package.Other(events=[Reopened()]))


@pytest.mark.parametrize(("annotation", "value", "text"), UNREADABLE.values(), ids=UNREADABLE)
def test_value_that_would_not_arrive_is_rejected(annotation, value, text):
    model = create_model("Credited", value=(annotation, ...))
    own_classes = generated(spec("Credited", "account_id"))._core.outbox.own_classes
    with pytest.raises(ValueError, match=re.escape(text)) as raised:
        own_classes.model_encoder(model, "Credited")(model(value=value), "Credited")
    assert SECRET not in "".join(traceback.format_exception(raised.value))
    assert raised.value.__context__ is None


@pytest.mark.parametrize(
    ("annotation", "value"),
    [(float, 0.1), (dict[str, str | float], {"a": 0.1}), (int | float, 2.0), (Decimal, 0.1), (Decimal, 0)],
)
def test_number_with_a_type_is_published_even_if_it_was_not_validated(annotation, value):
    model = create_model("Credited", value=(annotation, ...))
    own_classes = generated(spec("Credited", "account_id"))._core.outbox.own_classes
    body = own_classes.model_encoder(model, "Credited")(model.model_construct(value=value), "Credited")
    assert json.dumps(body, default=float) == json.dumps({"value": value})


@pytest.mark.parametrize(
    ("path", "key", "message", "error", "text"),
    [
        ("Credited", "amount", Credited(), TypeError, "must be of type str, int or UUID, got Decimal"),
        ("Credited", "account_id", Credited.model_construct(number=SECRET), ValueError, "number [int_parsing]"),
        ("Opened", "", Reopened(), TypeError, "cannot publish"),
        ("Numbers", "", Numbers([1]), TypeError, "JSON object"),
        ("Scores", "", Scores({SECRET: float("nan")}), ValueError, "[float_type]"),
    ],
)
def test_publish_raises_before_it_writes(path, key, message, error, text):
    assert_rejected(generated(spec(path, key)), error, text, message)


@pytest.mark.parametrize(
    ("source", "text"),
    [
        (spec("Plain"), "must name a Pydantic 2 model"),
        (spec("Imitation"), "must name a Pydantic 2 model"),
        (spec("INSTANCE"), "must name a Pydantic 2 model"),
        (spec("reject_text"), "must name a Pydantic 2 model"),
        (spec("Credited.model_validate"), "must name a Pydantic 2 model"),
        (spec("Credited", "accountId"), "no such attribute"),
        (spec("Credited", other=f"{__name__}:SMS"), "the same class"),
    ],
    ids=["dataclass", "imitation", "instance", "function", "class method", "alias as key", "two names"],
)
def test_import_fails(source, text):
    with pytest.raises(TypeError, match=text):
        generated(source)
