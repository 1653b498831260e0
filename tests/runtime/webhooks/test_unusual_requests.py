"""Requests that are incomplete, ambiguous, or resemble a handshake."""

import asyncio
import json

import pytest

from inboxgen.runtime.decoding.delivery import Delivery
from inboxgen.runtime.deliveries.decisions import Action, Decision
from inboxgen.runtime.webhooks.outages import OutageMemory

PLAIN = "key: {message_id: string(100)}\ndead_letters: true\nlimits: {body: 1KiB}"
LIMITS = "dead_letters: true\nlimits: {items: 3, decompressed: 1KiB}\n"
EVENT_ID = "6f1b3a52-6f0c-4f3e-9a53-0a6a4f1f3f11"


def admit(_request):
    return True


def test_body_is_not_processed_if_the_sender_disconnects(deploy):
    site = deploy(PLAIN).mount()
    scope = {
        "type": "http",
        "method": "POST",
        "path": "/credit",
        "query_string": b"",
        "headers": [(b"message-id", b"m")],
    }
    incoming = [{"type": "http.request", "body": b"{}", "more_body": True}, {"type": "http.disconnect"}]
    sent = []

    async def receive():
        return incoming.pop(0)

    async def send(message):
        sent.append(message)

    asyncio.run(site.app(scope, receive, send))
    assert sent[0]["status"] == 400
    assert site.is_untouched()


def test_ids_differ_if_only_one_is_valid(deploy):
    site = deploy("key: {message_id: uuid, number: bigint, tenant: string(9)}").mount()
    for in_body, in_header in ((EVENT_ID, "other"), ("other", EVENT_ID)):
        assert site.post({"message_id": in_body, "number": 7, "tenant": "a"}, {"message-id": in_header}) == 503
    assert not site.received


def test_key_of_a_stored_request_is_not_guessed_from_ids_that_differ(deploy):
    package = deploy(PLAIN).package
    item = package.decoding.DECODER.item_of(package.delivery({"message_id": "a"}, {"message-id": "b"}))
    with pytest.raises(package.decoding.Undecodable, match="header message-id and the body field message_id differ"):
        package.decoding.key_of_request(item)


def test_slack_event_that_mentions_the_handshake_is_processed(deploy):
    site = deploy(f"producer: slack\n{LIMITS}").mount(verify=admit)
    event = {"type": "event_callback", "event_id": "e", "event": {"type": "message", "text": "url_verification"}}
    assert site.post(event) == 204
    assert site.received == [event["event"]]


def test_sns_confirmation_without_a_url_is_rejected(deploy):
    site = deploy("producer: sns\ndead_letters: true", "flask-sync").mount(verify=admit)
    assert site.post({"MessageId": "m", "Message": "{}"}, {"x-amz-sns-message-type": "SubscriptionConfirmation"}) == 400
    assert site.is_untouched()


def test_items_are_counted_if_the_list_is_in_a_string(deploy):
    site = deploy(f"producer: event-grid\n{LIMITS}").mount(verify=admit)
    events = [{"id": str(number), "data": {"number": number}} for number in range(4)]
    assert site.post(json.dumps(events)) == 413
    assert site.is_untouched()
    assert site.post(json.dumps(events[:3])) == 204
    assert len(site.received) == 3


def test_request_without_the_list_is_stored_as_a_dead_letter(deploy):
    site = deploy(f"producer: event-grid\n{LIMITS}").mount(verify=admit)
    assert site.post({"id": "e"}) == 204
    assert [json.loads(letter["body"]) for letter in site.letters()] == [{"id": "e"}]


def test_cloudevent_ids_that_are_not_utf8_stay_distinct(deploy):
    site = deploy(f"producer: cloudevents\n{LIMITS}", "flask-sync").mount(verify=admit)
    for event_id in ("%FE", "%FF", "%FE"):
        assert site.post({"id": event_id}, {"ce-id": event_id, "ce-source": "shop"}) == 204
    assert site.received == [{"id": "%FE"}, {"id": "%FF"}]


def test_long_outage_forgets_the_oldest_event_first():
    memory = OutageMemory(lambda delivery: delivery.body)
    deliveries = [Delivery(b"%d" % number, {}) for number in range(10_001)]
    counters = {"attempts": 1}
    for delivery in deliveries:
        memory.record("credit", delivery, Decision(Action.BACK_OFF, 0, counters, is_outage=True))
    restored = [dict(memory.restore("credit", deliveries[index]).headers) for index in (0, 1, -1)]
    assert restored == [{}, counters, counters]


def test_joined_chunks_are_not_acknowledged_if_a_hook_has_cached_an_empty_body(deploy):
    flask = pytest.importorskip("flask")
    site = deploy(PLAIN, "flask-sync").mount()
    site.app.url_value_preprocessor(lambda *_: flask.request.values.get("language"))
    headers = {"message-id": "m", "content-type": "application/json"}
    # As nginx passes a chunked request to uWSGI.
    joined = {"HTTP_TRANSFER_ENCODING": "chunked", "CONTENT_LENGTH": "13"}
    response = site.app.test_client().post("/credit", data='{"amount": 5}', headers=headers, environ_overrides=joined)
    assert response.status_code == 400
    assert site.is_untouched()
