"""CloudEvents, as the official SDK encodes them."""

from unittest.mock import AsyncMock

import pytest
from cloudevents.core.bindings import http, kafka
from cloudevents.core.formats.json import JSONFormat
from cloudevents.core.v1.event import CloudEvent

from tests.runtime.decoding.specs import CLOUDEVENTS, CLOUDEVENTS_WEBHOOK
from tests.runtime.decoding.support import KAFKA, Package

LEGACY = ("decoded_event_ids",)
MODES = ("to_binary", "to_structured")


def encode(binding, mode, event_id="order 17", data=None, content_type="application/json"):
    attributes = {"id": event_id, "source": "/shop", "type": "paid", "subject": "ü 1", "datacontenttype": content_type}
    message = getattr(binding, mode)(CloudEvent(attributes, data), JSONFormat())
    if binding is http:
        return message.body, message.headers
    return message.value, {name: value.decode() for name, value in message.headers.items()}


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("binding", [http, kafka], ids=["http", "kafka"])
@pytest.mark.parametrize(
    ("data", "content_type", "expected"),
    [
        ({"a": 1}, "application/json", {"a": 1}),
        (b'{"a": 1}', "application/json", {"a": 1}),
        (None, "application/json", {}),
        ("<paid/>", "application/xml", "<paid/>"),
        ("17", "text/plain", "17"),
    ],
)
@pytest.mark.combine("binding", "mode", "data")
def test_every_mode_gives_the_same_key_and_message(binding, mode, data, content_type, expected):
    package = Package(CLOUDEVENTS_WEBHOOK if binding is http else KAFKA + CLOUDEVENTS)
    delivery = package.delivery(*encode(binding, mode, 'é "%20', data, content_type))
    assert package.decoding.key_of(delivery) == package.key.MessageKey(source="/shop", event_id='é "%20')
    assert package.decoding.route_ledger(delivery) == package.messages.Event(subject="ü 1", data=expected)


def test_structured_event_without_a_content_type():
    package = Package(KAFKA + CLOUDEVENTS)
    body, _ = encode(kafka, "to_structured")
    assert package.decoding.key_of(package.delivery(body)).event_id == "order 17"
    assert package.decoding.key_of(package.delivery(body, {"ce_id": "outer", "ce_source": "s"})).event_id == "outer"


def test_batch():
    package = Package(CLOUDEVENTS_WEBHOOK)
    events = b",".join(encode(http, "to_structured", event_id)[0] for event_id in "ab")
    delivery = package.delivery(b"[%s]" % events, {"content-type": "application/cloudevents-batch+json"})
    assert [
        package.decoding.key_of(item.delivery).event_id for item in package.decoding.DECODER.items_of(delivery)
    ] == [
        "a",
        "b",
    ]


def test_text_data_goes_to_the_decoder(monkeypatch):
    package = Package(KAFKA + CLOUDEVENTS + "decoder: own\n")
    monkeypatch.setattr(package.decoding.PARSER, "decode", lambda body, _headers: body.decode().split(";"))
    delivery = package.delivery(*encode(kafka, "to_structured", data="a;b", content_type="text/csv"))
    assert package.decoding.route_ledger(delivery).data == ["a", "b"]


@pytest.mark.parametrize("legacy", [(), LEGACY])
@pytest.mark.parametrize("modes", [MODES, MODES[::-1]])
@pytest.mark.combine("legacy", "modes")
def test_event_is_applied_once_across_modes(legacy, modes, tmp_path, monkeypatch):
    package = Package(CLOUDEVENTS_WEBHOOK, legacy=legacy)
    handler = AsyncMock(return_value=None)
    monkeypatch.setattr(f"{package.name}.handlers.ledger.handle", handler)
    with package.sessions(tmp_path) as sessions:
        for mode in modes:
            package.handle(sessions, "ledger", package.delivery(*encode(http, mode)))
        assert handler.await_count == 1
        package.handle(sessions, "ledger", package.delivery(*encode(http, "to_binary", "order%2017")))
        assert handler.await_count == 2


def test_existing_inbox_stores_the_same_key_as_the_previous_release():
    package = Package(CLOUDEVENTS_WEBHOOK, legacy=LEGACY)
    body, headers = encode(http, "to_binary")
    key = package.decoding.key_of(package.delivery(body, headers))
    assert (key.source, key.event_id) == (headers["ce-source"], "order%2017")
