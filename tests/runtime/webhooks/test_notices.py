"""Requests that are not the event that a handler expects: Shopify's stubs, and Slack's notices."""

import json
from dataclasses import dataclass

import pytest
from pydantic import BaseModel, Field, HttpUrl

from tests.runtime.decoding.support import KAFKA, Package
from tests.runtime.webhooks.verification import SECRET, import_verify
from tests.support.typed_producers import mapping_consumers

URL = "https://storage.example/payloads/1?signature=secret"
STUB = {"topic": "Product", "action": "update", "payload_url": URL, "payload_size_bytes": 6_000_000, "expires_at": "x"}
HEADERS = {"Shopify-Webhook-Id": "w1", "Shopify-Topic": "Product"}
SHOPIFY = "producer: shopify\ndead_letters: true\nconsumers: {credit: {handles: {Product: Product}}}\n"
NOTICE = {"token": "secret", "type": "app_rate_limited", "team_id": "T1", "minute_rate_limited": 1518467820}
SSL_CHECK = b"ssl_check=1&token=secret"


class Model(BaseModel):
    data: dict | None = None


class Aliased(Model):
    link: HttpUrl | None = Field(None, alias="payload_url")


class Extensible(Model, extra="allow"):
    pass


@dataclass
class Plain:
    data: dict | None = None


# Each message, and whether it can see the link.
MESSAGES = {
    "Optional": ({"data": "json?"}, False),
    "Renamed": ({"link": {"type": "string?", "from": "payload_url"}}, True),
    "Nested": ({"inner": {"type": "Renamed", "from": "body"}}, True),
    "Untyped": ("builtins:dict", True),
    "Model": (f"{__name__}:Model", False),
    "Aliased": (f"{__name__}:Aliased", True),
    "Extensible": (f"{__name__}:Extensible", True),
    "Plain": (f"{__name__}:Plain", False),
}


def admit(request):
    return True


def test_a_stub_is_a_dead_letter_until_the_message_declares_its_link(deploy):
    site = deploy(SHOPIFY + 'messages: {Product: {data: "json?"}}').mount(verify=admit)
    assert site.post(STUB, HEADERS) == 204
    (letter,) = site.letters()
    assert (letter["state"], site.received, site.rows("inbox")) == ("dead", [], [])
    assert "`payload_url: string?`" in letter["error"]
    assert "secret" not in letter["error"]

    fixed = deploy(SHOPIFY + 'messages: {Product: {data: "json?", payload_url: "string?"}}').mount(verify=admit)
    assert fixed.post(STUB, HEADERS) == 204
    assert ([product.payload_url for product in fixed.received], fixed.letters()) == ([URL], [])


@pytest.mark.parametrize("name", MESSAGES)
def test_a_stub_is_decoded_only_as_a_message_that_has_its_link(name):
    messages = {name: fields for name, (fields, _) in MESSAGES.items()}
    consumers = {"credit": {"handles": {name: name for name in MESSAGES}}}
    package = Package(f"{KAFKA}producer: shopify\nmessages: {messages}\nconsumers: {consumers}\n")
    headers = {"Shopify-Topic": name}
    read = package.decoding.route_credit
    assert read(package.delivery({"data": {"payload_url": URL}}, headers)) is not None
    if MESSAGES[name][1]:
        assert URL in repr(read(package.delivery(STUB, headers)))
    else:
        assert "too large" in str(package.error("route_credit", STUB, headers))


def test_a_wrapped_stub_is_found_and_a_body_that_is_no_object_is_not_one():
    messages = 'messages: {Product: {data: "json?"}, Text: {xml: {type: string, from: body}}}\n'
    consumers = "consumers: {credit: {handles: {Product: Product, Text: Text}}}\n"
    package = Package(f"{KAFKA}producer: {{preset: shopify, content: body.detail.payload}}\n{messages}{consumers}")
    assert "too large" in str(package.error("route_credit", {"detail": {"payload": STUB}}, HEADERS))
    delivery = package.delivery(b"<product/>", {"Shopify-Topic": "Text", "content-type": "application/xml"})
    assert package.decoding.route_credit(delivery).xml == "<product/>"


@pytest.mark.parametrize("content", ["body.detail", "body.detail.payload", "body.detail.payload.data"])
def test_a_stub_is_found_in_an_eventbridge_event(content):
    spec = f"{KAFKA}producer: {{preset: eventbridge, content: {content}}}\n"
    package = Package(spec + 'messages: {Product: {id: "int?"}}\nconsumers: {credit: {handles: {shop: Product}}}\n')
    event = {"id": "1", "detail-type": "shop"}
    assert "too large" in str(package.error("route_credit", event | {"detail": {"payload": STUB | {"data": {}}}}, {}))
    whole = event | {"detail": {"payload": {"data": {}}}}
    assert package.decoding.route_credit(package.delivery(whole)) == package.messages.Product(id=None)


@pytest.mark.parametrize(("framework", "options"), [("fastapi-async", ""), ("flask-sync", ", worker: true")])
def test_slack_notices_are_acknowledged(deploy, monkeypatch, caplog, framework, options):
    site = deploy("producer: slack\ndead_letters: true", framework, options=options).mount(verify=admit)
    assert [site.post(body) for body in (SSL_CHECK, b"token=secret&ssl_check=1")] == [200, 200]
    assert "ERROR" not in caplog.text
    assert site.post(NOTICE) == 200
    (error,) = (record.getMessage() for record in caplog.records if record.levelname == "ERROR")
    assert "dropping events of the workspace T1" in error
    assert "secret" not in error
    assert site.is_untouched()

    pytest.importorskip("slack_sdk")
    monkeypatch.setenv("SLACK_SIGNING_SECRET", SECRET)
    site.mount(verify=import_verify(site))
    assert [site.post(body) for body in (SSL_CHECK, b"ssl_check=10&token=secret", NOTICE)] == [200, 401, 401]
    assert site.is_untouched()


def test_a_chat_message_that_quotes_a_notice_is_an_event(deploy):
    site = deploy("producer: slack\ndead_letters: true").mount(verify=admit)
    event = {"type": "message", "text": f"a=b&ssl_check=1&{json.dumps(NOTICE)}"}
    assert site.post({"type": "event_callback", "event_id": "e", "event": event}) == 204
    assert site.received == [event]


def test_a_consumer_can_handle_the_rate_limit_by_its_outer_type(deploy):
    producer = "{preset: slack, key: {event_id: body.minute_rate_limited}, type: body.type, content: body}"
    consumers = mapping_consumers("credit").replace('"*"', "app_rate_limited")
    site = deploy(f"producer: {producer}\n{consumers}").mount(verify=admit)
    assert (site.post(NOTICE), site.received) == (204, [NOTICE])
