"""What the guide says about a Pydantic model that several services share."""

import json
from datetime import datetime
from decimal import Decimal
from typing import Any
from uuid import UUID, uuid4

import pytest
from pydantic import BaseModel, Field, JsonValue, computed_field

from tests.runtime.decoding.support import KAFKA
from tests.runtime.outbox.publishing.conftest import assert_rejected, stored
from tests.support.generated import generated
from tests.support.repositories import Repository

JSON_MODE = ".model_validate_json"


class Untyped(BaseModel, extra="allow"):
    details: dict[str, Any]


class Fraction(BaseModel):
    value: JsonValue = 0.5


class Strict(BaseModel, strict=True):
    value: datetime = datetime(2030, 1, 2)


class SMS(BaseModel):  # Its name looks like a constant's.
    event_id: UUID = Field(default_factory=uuid4)


class Computed(BaseModel):
    @computed_field
    @property
    def kind(self) -> str:
        return "Ordinary"


class Ordinary(BaseModel):
    kind: str = "Ordinary"


class Enclosing(BaseModel):
    meta: Computed = Field(Computed(), alias="metaData")


class Original(BaseModel):
    amount: int


class Closed(Original, extra="forbid"):
    pass


class WithDefault(Original):
    note: str = ""


class WithRequired(Original):
    note: str


class Aliased(BaseModel):
    cents: int = Field(alias="amount")


class Renamed(BaseModel):
    cents: int


class Overriding(Original):
    @classmethod
    def model_validate_json(cls, fields):
        return cls(**fields)


MODELS = (Untyped, Fraction, Strict, SMS, Computed, Ordinary)
VERSIONS = (Original, Closed, WithDefault, WithRequired, Aliased, Renamed)


def spec(suffix="", models=MODELS + VERSIONS):
    names = {model.__name__: model.__name__ for model in models}
    paths = {name: f"{__name__}:{name}{suffix}" for name in names}
    routes = {name: {"to": "events"} for name in names}
    return KAFKA + f"""
producer: {{key: {{message_id: header.message_id}}, type: header.type}}
messages: {paths}
consumers:
  ledger: {{handles: {names}}}
outbox:
  publishes: {routes}
"""


@pytest.fixture(params=["", JSON_MODE], ids=["default", "json mode"])
def shop(open_shop, request):
    return open_shop(spec=spec(request.param))


def received(shop, message, model=None):
    """Publish a message, and read it as a consumer of `model` does."""
    decoding = shop.module("decoding")
    headers = {"type": (model or type(message)).__name__}
    return decoding.route_ledger(decoding.Delivery(body=stored(shop, message).payload.encode(), headers=headers))


def test_untyped_float_is_rejected_and_arrives_in_json_mode(open_shop):
    message = Untyped(details={"fee": 19.99}, extra=19.99)
    assert_rejected(generated(spec()), ValueError, f"append `{JSON_MODE}` to the message's path", message)
    assert repr(received(open_shop(spec=spec(JSON_MODE)), message)) == repr(message)


def test_celery_task_gets_an_untyped_float(open_shop):
    celery = spec(models=[Untyped]).replace("outbox:\n", "outbox:\n  broker: celery\n  celery_app: shop.tasks:app\n")
    shop = open_shop(spec=celery)
    stored(shop, Untyped(details={"fee": 19.99}))
    sent = []
    shop.package.outbox.relay_once(shop.sessions, sent.append)
    assert [message.fields() for message in sent] == [{"details": {"fee": 19.99}}]


@pytest.mark.parametrize("model", [Fraction, Strict])
def test_model_that_passes_only_in_json_mode(open_shop, model):
    assert_rejected(generated(spec()), ValueError, "read back: value", model())
    assert received(open_shop(spec=spec(JSON_MODE)), model()) == model()


@pytest.mark.parametrize("value", [datetime(2030, 1, 2), UUID(int=7), Decimal("0.5")])
@pytest.mark.combine("shop", "value")
def test_untyped_value_that_json_lacks_is_rejected(shop, value):
    assert_rejected(shop.package, ValueError, "Untyped.details changes", Untyped(details={"value": value}))


def test_model_that_overrides_json_mode_is_published_by_its_plain_path(open_shop):
    with pytest.raises(TypeError, match="cannot publish Overriding: its model overrides `model_validate_json`"):
        generated(spec(JSON_MODE, [Overriding]))
    assert received(open_shop(spec=spec("", [Overriding])), Overriding(amount=5)) == Overriding(amount=5)


@pytest.mark.parametrize(("passes_id", "calls"), [(True, 1), (False, 2)])
def test_event_published_twice_is_processed_once_only_with_its_own_id(shop, passes_id, calls):
    event = SMS()
    handled = []
    shop.set_handler("ledger", lambda _session, message: handled.append(message))
    decoding = shop.module("decoding")

    def deliver(sent):
        delivery = decoding.Delivery(body=sent.body, headers={"message_id": str(sent.id), "type": "SMS"})
        shop.package.consume_ledger(shop.sessions, decoding.key_of(delivery), decoding.route_ledger(delivery))

    for _ in range(2):
        stored(shop, event, message_id=event.event_id if passes_id else None)
    messages = []
    shop.package.outbox.relay_once(shop.sessions, messages.append)
    assert len(messages) == 2
    for message in messages:
        deliver(message)
    assert handled == [event] * calls


def test_computed_field_is_not_sent_but_a_default_is(shop):
    assert json.loads(stored(shop, Computed()).payload) == {}
    assert json.loads(stored(shop, Ordinary()).payload) == {"kind": "Ordinary"}


def test_computed_field_that_the_spec_reads_is_rejected(open_shop):
    source = spec(models=[Computed, Ordinary, Enclosing, Original]).replace("header.message_id", "body.metaData.kind")
    shop = open_shop(spec=source.replace("header.type", "body.kind"))
    assert_rejected(shop.package, ValueError, "Computed.kind is a computed field", Computed())
    assert_rejected(shop.package, ValueError, "Enclosing.metaData.kind is a computed field", Enclosing())
    assert received(shop, Ordinary()) == Ordinary()
    assert json.loads(stored(shop, Original(amount=5)).payload) == {"amount": 5}


def test_computed_field_inside_a_declared_message_is_rejected():
    package = generated(KAFKA + f"""
producer: {{type: body.meta.kind}}
messages: {{Meta: "{__name__}:Computed", Paid: {{meta: Meta}}}}
consumers: [ledger]
outbox: {{publishes: {{Paid: {{to: events}}}}}}
""")
    assert_rejected(package, ValueError, "Paid.meta.kind is a computed field", package.Paid(meta=Computed()))


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (Original(amount=5), WithDefault(amount=5)),
        (WithRequired(amount=5, note="a"), WithDefault(amount=5, note="a")),
        (Original(amount=5), Aliased(amount=5)),
    ],
    ids=["add or remove a field with a default", "give a field a default", "rename with an alias"],
)
@pytest.mark.combine("shop", "new")
def test_versions_read_each_other_after_an_advised_change(shop, old, new):
    assert received(shop, old, type(new)) == new
    assert received(shop, new, type(old)) == old


@pytest.mark.parametrize(
    ("message", "model", "field"),
    [
        (Original(amount=5), WithRequired, "note"),
        (Original(amount=5), Renamed, "cents"),
        (WithDefault(amount=5), Closed, "note"),
    ],
    ids=["no default", "no alias", "extra fields forbidden"],
)
@pytest.mark.combine("shop", "model")
def test_other_changes_make_a_message_undecodable(shop, message, model, field):
    with pytest.raises(shop.module("decoding").Undecodable, match=field):
        received(shop, message, model)


def test_check_does_not_notice_a_changed_model(tmp_path):
    contracts = tmp_path / "contracts.py"
    contracts.write_text("from pydantic import BaseModel\n\nclass Original(BaseModel):\n    amount: int\n")
    repository = Repository(tmp_path)
    assert repository.new(spec(models=[Original]).replace(__name__, "contracts") + "migrations: none\n").code == 0
    before = repository.inboxgen("check")
    contracts.write_text(contracts.read_text().replace("amount", "cents"))
    assert repository.inboxgen("check") == before
    assert before.code == 0
