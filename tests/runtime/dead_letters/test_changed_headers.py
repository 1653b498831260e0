"""Deliveries that have the same key and body, but different headers."""

from importlib import import_module

import pytest

from inboxgen.runtime.dead_letters.headers import stored_headers
from tests.runtime.dead_letters.harness import SPEC, Harness, fail
from tests.support.databases import database
from tests.support.generated import Change, generated

WORKER = SPEC.replace("kind: none", "kind: rabbitmq, client: pika, lock_duration: 5m")
READS_HEADER = Change(
    "decoder",
    "json.loads(body, parse_constant=_reject)",
    'json.loads(body, parse_constant=_reject) | {"amount": int(headers["amount"])}',
)


@pytest.fixture(params=["sqlite", "postgresql", "mariadb"])
def harness(request, harness_on):
    harness = harness_on(request.param)
    harness.package = generated(WORKER + "decoder: own\n", changes=(READS_HEADER,))
    harness.set_handler("credit", fail)
    return harness


def deliver(harness, **headers):
    """Redeliver the message, and return whether it was acknowledged."""
    deliveries = import_module(f"{harness.package.__name__}.deliveries")
    delivery = harness.package.decoding.Delivery(harness.body, {"message_id": harness.id, **headers}, lost=1)
    return harness.call(deliveries.handle, "credit", delivery).action.name == "ACKNOWLEDGE"


def stored(harness, name):
    return [stored_headers(vars(letter))[name] for letter in harness.letters]


def test_a_corrected_header_has_its_own_row_and_count(harness, call):
    assert deliver(harness, amount="seven")
    assert [deliver(harness, amount="7", trace=trace) for trace in range(5)] == [False, False, True, True, True]
    assert deliver(harness, amount="seven", trace=9)
    assert stored(harness, "amount") == ["seven", "7"]
    amounts = []
    harness.set_handler("credit", lambda session, message: amounts.append(message.amount))
    assert call(harness.package, harness.engine.url, "dead-letters", "replay", str(harness.letters[1].id)).code == 0
    assert (amounts, stored(harness, "amount")) == ([7], ["seven"])


def test_a_decoded_header_that_always_changes_does_not_reset_the_count(harness):
    assert [deliver(harness, amount=amount) for amount in range(6)] == [False, False, True] * 2
    assert stored(harness, "amount") == [2, 5]
    harness.set_handler("credit", harness.apply)
    assert deliver(harness, amount=2)
    assert harness.effects == 0
    assert deliver(harness, amount=6)
    assert (harness.effects, stored(harness, "amount")) == (1, [2, 5])


def test_headers_that_crashed_a_worker_are_not_decoded_again(harness, monkeypatch):
    monkeypatch.setattr(
        harness.package.decoding.FORMAT.parser, "decode", lambda body, headers: pytest.fail("it was decoded")
    )
    notes = [
        harness.call(harness.package.note_delivery, "credit", harness.key, harness.body, {"amount": n})
        for n in range(5)
    ]
    assert [noted.dead for noted in notes] == [False, False, False, True, False]


def test_a_row_has_the_headers_of_the_acknowledged_delivery(harness_on):
    harness = harness_on("sqlite", "async")
    for trace in range(5):
        harness.call(
            harness.package.record_failure, "credit", harness.key, harness.body, {"trace": trace}, ValueError()
        )
    assert stored(harness, "trace") == [2]


def test_the_content_type_of_a_cloud_event_is_kept(tmp_path):
    spec = WORKER.replace("key: {message_id: string(100)}", "producer: cloudevents")
    package = generated(spec.replace("handles: Credit", 'handles: {"*": Credit}'))
    key = package.MessageKey(source="shop", event_id="first")
    content_types = ["application/json", "application/cloudevents+json"]
    with database("sqlite", package, tmp_path) as engine:
        harness = Harness(package, engine, id="first")
        for trace, content_type in enumerate(content_types * 2):
            headers = {"content_type": content_type, "trace": trace}
            harness.call(package.record_failure, "credit", key, harness.body, headers, package.PermanentFailure())
        assert stored(harness, "content_type") == content_types
