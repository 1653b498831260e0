"""`handles` as a list of messages."""

import importlib
import re
from typing import get_type_hints

import pytest
import yaml
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.repository.handlers import find_mismatch, signatures
from inboxgen.spec import from_normal_form, normal_form, schema_of
from tests.generator.spec.specs import SMALLEST, findings, load_text
from tests.support.generated import generated

MESSAGES = {"Paid": {"order": "int"}, "Refunded": {"order": "int", "version": "int"}}
BOTH = ["Paid", "Refunded"]
CLIENT = {"broker": {"kind": "rabbitmq", "client": "pika"}}
DEAD_LETTERS = {"dead_letters": {"max_failures": 5}}


def spec(handles=BOTH, options=None, **settings):
    consumers = {"credit": {"handles": handles, **(options or {})}}
    return yaml.safe_dump({**SMALLEST, "messages": MESSAGES, "consumers": consumers, **settings})


def printed_settings(diagnostic):
    return yaml.safe_load("\n".join(re.findall(r"`(\w+: [^`]+)`", diagnostic.fix)))


@pytest.mark.parametrize("settings", [{"runtime": "none"}, CLIENT, DEAD_LETTERS, {"options": {"fingerprint": "all"}}])
def test_list_of_one_is_the_message_itself(settings, tmp_path):
    assert load_text(tmp_path, spec(["Paid"], **settings)) == load_text(tmp_path, spec("Paid", **settings))


def test_normal_form_keeps_the_list_but_not_its_order(tmp_path):
    inbox = load_text(tmp_path, spec())
    lines = normal_form(load_text(tmp_path, spec(BOTH[::-1])))
    assert from_normal_form(lines) == inbox
    assert schema_of(lines) == schema_of(normal_form(load_text(tmp_path, spec("Paid"))))


@pytest.mark.parametrize(
    ("handles", "code"), [([], "E211"), (["Paid", "Paid"], "E303"), (["Paid", "Lost"], "E322"), ([1, "Paid"], "E203")]
)
def test_invalid_list(handles, code, tmp_path):
    assert [found.code for found in findings(tmp_path, spec(handles))] == [code]


@pytest.mark.parametrize(
    ("option", "settings"),
    [
        ("producer", {"producer": {"type": "body.type"}}),
        ("ignore", {"options": {"ignore": ["*"]}}),
        ("ignore_older", {"options": {"ignore_older": {"entity": "order", "version": "version", "carries": "state"}}}),
    ],
)
def test_conflicting_option_gets_one_error(option, settings, tmp_path):
    (found,) = findings(tmp_path, spec(**settings))
    assert found.code == "E326"
    assert found.fix.startswith(f"remove `{option}`; or ")


def test_fix_for_a_client_is_accepted(tmp_path):
    options = {"ignore": ["*"]}
    (found,) = findings(tmp_path, spec(options=options, **CLIENT))
    (consumer,) = load_text(tmp_path, spec(options=options, **CLIENT, **printed_settings(found))).consumers
    assert [route.message.name for route in consumer.routes] == BOTH


def test_separate_consumers_do_not_inherit_the_stored_name(tmp_path):
    (found,) = findings(tmp_path, spec(options={"stored_as": "billing"}, **DEAD_LETTERS))
    assert findings(tmp_path, spec(consumers=printed_settings(found), **DEAD_LETTERS)) == ()


@pytest.mark.parametrize("settings", [DEAD_LETTERS, {"options": {"fingerprint": "all"}}])
def test_fix_with_separate_consumers_is_accepted(settings, tmp_path):
    (found,) = findings(tmp_path, spec(**settings))
    inbox = load_text(tmp_path, spec(consumers=printed_settings(found), **settings))
    assert [consumer.handles.name for consumer in inbox.consumers] == BOTH
    assert all(bool(consumer.fingerprint) == ("options" in settings) for consumer in inbox.consumers)


@pytest.mark.parametrize(("runtime", "code"), [("none", "E326"), ("copy", "E374")])
def test_mapping_without_a_client_is_offered_the_list(runtime, code, tmp_path):
    (found,) = findings(tmp_path, spec({"a": "Paid", "b": "Paid", "c": "Refunded"}, runtime=runtime))
    assert found.code == code
    assert found.fix.startswith("write `handles: [Paid, Refunded]`")


@pytest.mark.parametrize(("annotation", "fits"), [("Refunded | Paid", True), ("Paid", False), ("dict", False)])
def test_handler_must_accept_every_message(annotation, fits, tmp_path):
    (expected,) = signatures(normal_form(load_text(tmp_path, spec()))).values()
    handler = f"from ..messages import Paid, Refunded\ndef handle(session, message: {annotation}): ..."
    assert (find_mismatch(handler, expected) is None) == fits


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_messages_share_the_handler_and_the_ids(runtime, tmp_path, monkeypatch):
    package = generated(spec(runtime=runtime, key={"message_id": "string(10)"}))
    handler = importlib.import_module(f"{package.__name__}.handlers.credit")
    assert get_type_hints(handler.handle)["message"] == package.Paid | package.Refunded
    received = []
    monkeypatch.setattr(handler, "handle", lambda session, message: received.append(message))
    engine = create_engine(f"sqlite:///{tmp_path}/shop.db")
    package.Marker.metadata.create_all(engine)
    paid = package.Paid(order=1)
    refunded = package.Refunded(order=1, version=2)
    for message_id, message in (("1", paid), ("1", refunded), ("2", refunded)):
        package.consume_credit(sessionmaker(engine), package.MessageKey(message_id=message_id), message)
    engine.dispose()
    assert received == [paid, refunded]
