"""The spec's `outbox`: its defaults, its diagnostics, and the notes for a change."""

import pytest

from inboxgen.changes import split
from inboxgen.changes.outbox import unsent_message_notes
from inboxgen.diagnostics import RepositoryError, SpecError
from inboxgen.model import OutboxBroker, OutboxRoute, OutboxSettings, OutboxTable
from inboxgen.spec import from_normal_form, normal_form
from tests.generator.spec.specs import codes, load

FIELDS = {"account": "uuid", "from": "string", "amount": "decimal", "note": "text?", "tags": ["string"]}


def outbox(to="credits", key="account", **settings):
    """Return the keys of a spec that publishes one message. None removes a setting."""
    settings = {"broker": "kafka", "publishes": {"Credited": {"to": to, "key": key}}} | settings
    return {
        "dialects": ["postgresql"],
        "messages": {"Credited": FIELDS},
        "outbox": {name: value for name, value in settings.items() if value is not None},
    }


def with_field(field, **others):
    return outbox() | {"messages": {"Credited": FIELDS | {"extra": field}, **others}}


def test_defaults(tmp_path):
    inbox = load(tmp_path, **outbox(key="from", broker=None), broker={"kind": "rabbitmq"})
    assert inbox.outbox == OutboxSettings(
        OutboxTable("orders_outbox", "pk_orders_outbox", "ix_orders_outbox_failed"),
        (OutboxRoute("Credited", "credits", "from_"),),
        OutboxBroker.RABBITMQ,
        max_size=256 * 1024,
    )


@pytest.mark.parametrize(
    "spec",
    [
        outbox(source="https://shop.example/orders?region=eu", max_size="1MB"),
        outbox("shop.tasks.send", broker="celery", celery_app="shop.worker:app"),
        outbox("fanout/", broker="rabbitmq"),
        outbox() | {"messages": {"Credited": "shop:Credited"}},
        outbox("customer's mail", broker="own"),
        with_field(["Line"], Line={"at": "datetime"}) | {"transaction": "caller"},
        outbox() | {"table": {"partition": {"by": "message_id"}}},
    ],
)
def test_valid_settings_survive_the_lock_file(tmp_path, spec):
    inbox = load(tmp_path, **spec)
    assert inbox.outbox
    assert from_normal_form(normal_form(inbox)) == inbox


@pytest.mark.parametrize(
    ("spec", "code", "text"),
    [
        (outbox() | {"outbox": True}, "E203", "outbox: {publishes:"),
        (outbox(publishes=None), "E202", "write `publishes:"),
        (outbox(publishes={}), "E211", "is empty"),
        (outbox(publishes=["Credited"]), "E203", "publishes: {MESSAGE:"),
        (outbox(publishes={"Credited": "credits"}), "E203", "MESSAGE: {to:"),
        (outbox(publishes={"Credited": {}}), "E202", "write `to: DESTINATION`"),
        (outbox(publishes={"Credited": {"to": "a", "keys": "b"}}), "E201", "did you mean `key`"),
        (outbox(max_sise="1MB"), "E201", "did you mean `max_size`"),
        (outbox(max_size=1000), "E203", "followed by B"),
        (outbox(max_size="1GiB"), "E210", "512MiB"),
        (outbox(source="my shop"), "E209", "URI reference"),
        (outbox(broker="sqs"), "E205", "celery or own"),
        (outbox(broker=None), "E202", "the spec has none"),
        (outbox(broker=None) | {"broker": {"kind": "nats"}}, "E202", "no publisher for nats"),
        (outbox(broker=None) | {"broker": {"kind": "kafak"}}, "E205", "did you mean `kafka`"),
        (outbox(celery_app="shop:app"), "E325", "requires `outbox.broker: celery`"),
        (outbox(broker="celery", celery_app="shop.async:app"), "E209", "keyword"),
        (outbox(broker="celery", source="/orders"), "E326", "CloudEvent"),
        (outbox(broker="celery") | {"api": "async"}, "E326", "`broker: own`"),
        (outbox() | {"table": {"schema": "per-tenant"}}, "E326", "per-tenant"),
        (outbox() | {"table": {"distribute": {"by": "message_id"}}}, "E326", "distribute"),
        (outbox() | {"table": "Orders_Outbox"}, "E307", "Orders_Outbox"),
        (outbox() | {"names": {"dedup_key": "ix_orders_outbox_failed"}}, "E307", "already uses"),
        (with_field("int", Paid={}) | {"transaction": "caller"}, "E326", "`Paid` is not published"),
        (with_field("int", publish={}), "E302", "`publish` is reserved"),
        (outbox(publishes={"Credit": {"to": "a"}}) | {"transaction": "caller"}, "E396", "did you mean `Credited`"),
        (outbox(publishes={"A" * 256: {"to": "a"}}) | {"messages": {"A" * 256: {}}}, "E396", "255 characters"),
        (with_field({"type": "int", "from": "data.extra"}), "E396", "`from` path"),
        (with_field("reference"), "E396", "is a reference"),
        (with_field(["Line"], Line={"at": ["datetime(s)"]}), "E396", "`Line.at` is a Unix time"),
        (outbox() | {"messages": {"Credited": {"account": "money"}}}, "E207", "money"),
        (outbox(".."), "E397", "topic"),
        (outbox("a" * 250), "E397", "249"),
        (outbox("/", broker="rabbitmq"), "E397", "neither"),
        (outbox("é" * 128, broker="own"), "E397", "255 bytes"),
        (outbox("task ", broker="celery"), "E397", "space"),
        (outbox(key="acount"), "E398", "did you mean `account`"),
        (outbox(key="amount"), "E398", "cannot be a key"),
        (outbox(key="note"), "E398", "required field"),
        (outbox(key="tags"), "E398", "use account"),
    ],
)
def test_one_mistake_gets_one_diagnostic_with_a_fix(tmp_path, spec, code, text):
    with pytest.raises(SpecError) as raised:
        load(tmp_path, **spec)
    (found,) = raised.value.diagnostics
    assert found.code == code
    assert found.fix
    assert text in f"{found.what} {found.why} {found.fix}"


def test_names_stay_free_without_an_outbox(tmp_path):
    assert codes(tmp_path, messages={"publish": {}}, table="orders_outbox") == []


@pytest.mark.parametrize(
    ("after", "text"),
    [
        (outbox(broker="rabbitmq"), "from kafka to rabbitmq"),
        (outbox("ledger"), "still go to credits"),
        (outbox(key="from"), "the key of Credited changes"),
    ],
)
def test_changed_route_gets_a_note_and_no_revision(tmp_path, after, text):
    old = load(tmp_path, **outbox())
    new = load(tmp_path, **after)
    (note,) = unsent_message_notes(old, new)
    assert text in note
    assert not split(old, new)
    assert not list(unsent_message_notes(new, new))


def test_move_to_another_schema_is_rejected(tmp_path):
    old = load(tmp_path, **outbox())
    new = load(tmp_path, **outbox(), table={"name": "inbox", "was": "inbox", "schema": "messaging"})
    with pytest.raises(RepositoryError) as raised:
        split(old, new)
    assert [found.code for found in raised.value.diagnostics] == ["R619"]
