"""Deliveries that meet a crashing decoder, a failing table, another worker or the rows of an earlier release."""

import json
import logging
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial

import pytest
from sqlalchemy import delete, update

from inboxgen.runtime.dead_letters.keys import identify
from tests.runtime.dead_letters.identity_specs import SPECS
from tests.runtime.dead_letters.item_service import CLOUDEVENTS, ITEMS_SPEC, NO_TABLE, OWN_DECODER, Crash
from tests.runtime.dead_letters.letter_states import overtake_replay

ONE_MESSAGE = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
producer: {key: {message_id: body.id}}
decoder: own
broker: {kind: azure-service-bus, client: azure-servicebus, sessions: true}
messages: {Paid: {id: string, amount: "int?"}}
consumers:
  mail: {handles: Paid, effect: external, lease: 1m, fingerprint: all}
  retry: {handles: Paid, effect: external, lease: 1m, on_unknown: retry}
dead_letters: {max_failures: 3}
"""
CELERY = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
producer: {key: {message_id: body.id}}
broker: {kind: celery, client: celery}
messages: {Paid: {id: string}}
consumers: {single: {handles: Paid}}
dead_letters: true
"""
ENCODED_IDS = ("decoded_event_ids",)


def execute(service, statement):
    with service.engine.begin() as connection:
        connection.execute(statement)


def crash(body, headers):
    raise Crash


def event(name):
    return {"specversion": "1.0", "id": name, "source": "s", "data": {"id": name}}


def process_as_earlier_release(service, encoded_id, name):
    """Process a binary-mode event, and leave a marker only under its percent-encoded id."""
    package = service.package
    key = package.key.MessageKey(source="s", event_id=encoded_id)
    service.harness.call(package.consumers.consume_single, key, package.messages.Paid(id=name))


def test_replay_finds_the_encoded_marker_of_an_earlier_release(start):
    service = start(CLOUDEVENTS, legacy=ENCODED_IDS)
    service.errors["a 1"] = service.package.runtime.PermanentFailure()
    service.decide("single", service.package.delivery(event("a 1")))
    service.errors.clear()
    process_as_earlier_release(service, "a%201", "a 1")
    assert "already handled" in service.replay().out
    assert (service.effects, service.letters) == (["a 1"], [])


def test_a_stored_batch_of_events_finds_encoded_markers_and_leaves_no_rows(start):
    service = start(CLOUDEVENTS, legacy=ENCODED_IDS)
    process_as_earlier_release(service, "a%201", "a 1")
    headers = {"content_type": "application/cloudevents-batch+json"}
    batch = service.package.delivery([event("a 1"), event("b 1"), event("c")], headers)._replace(lost=1)
    assert service.settle("single", batch) == ["ACKNOWLEDGE"]
    assert (service.effects, service.letters) == (["a 1", "b 1", "c"], [])


def test_a_batch_consumer_finds_encoded_markers(start):
    spec = CLOUDEVENTS.replace("webhook, client: fastapi", "nats, client: nats-py")
    service = start(spec.replace("{single: {", "{single: {batch: each, "), legacy=ENCODED_IDS)
    process_as_earlier_release(service, "a%201", "a 1")
    service.transactions.clear()
    decisions = service.decide("single", *(service.package.delivery(event(name)) for name in ("a 1", "b", "c")))
    assert [decision.action.name for decision in decisions] == ["ACKNOWLEDGE"] * 3
    assert (service.effects, len(service.transactions)) == (["a 1", "b", "c"], 1)


def test_without_a_table_a_decoder_that_crashed_too_often_is_not_run(start, monkeypatch):
    service = start(NO_TABLE + "decoder: own\n")
    monkeypatch.setattr(service.package.decoding.FORMAT.parser, "decode", crash)
    limit = service.package.deliveries.SETTINGS.max_failures
    with pytest.raises(Crash):
        service.decide("single", service.delivery("a")._replace(lost=limit - 1))
    assert service.settle("single", service.delivery("a")._replace(lost=limit)) == ["DEAD_LETTER"]


def test_the_decoder_of_a_single_message_is_counted_while_it_runs(start, monkeypatch):
    service = start(ONE_MESSAGE)
    poison, other = (service.package.delivery({"id": name})._replace(lost=1) for name in "ab")
    is_suspect = service.package.failures.has_unfinished_attempt
    with monkeypatch.context() as patch:
        patch.setattr(service.package.decoding.FORMAT.parser, "decode", crash)
        for _ in range(3):
            with pytest.raises(Crash):
                service.decide("mail", poison)
        assert [service.harness.call(is_suspect, "mail", delivery) for delivery in (poison, other)] == [True, False]
        assert service.settle("mail", poison) == ["ACKNOWLEDGE"]
    assert service.settle("mail", other) == ["ACKNOWLEDGE"]
    assert (service.effects, service.letters) == (["b"], [""])


def test_items_without_a_key_stay_with_the_broker_until_they_can_be_stored(start, caplog):
    caplog.set_level(logging.INFO)
    service = start()
    table = service.package.models.DeadLetter.__table__
    delivery = service.delivery({"type": "paid", "data": 1}, {"type": "paid", "data": 2})
    table.drop(service.engine)
    (decision,) = service.decide("single", delivery)
    assert decision.action.name == "BACK_OFF"
    assert sum(hasattr(record, "outcome") for record in caplog.records) == 1
    table.create(service.engine)
    assert service.settle("single", delivery.retried(decision.headers)) == ["ACKNOWLEDGE"]
    assert service.letters == ["", ""]


def test_a_body_that_cannot_be_deleted_is_left_for_the_next_replay(start, caplog):
    service = start(OWN_DECODER)
    letter = service.package.models.DeadLetter
    with service.engine.begin() as connection:
        connection.exec_driver_sql(
            f"CREATE TRIGGER keep BEFORE DELETE ON {letter.__table__.name} WHEN old.state = 'shared' "
            "BEGIN SELECT RAISE(ABORT, 'refused'); END"
        )
    assert service.settle("single", service.delivery("a", "b")._replace(lost=1)) == ["ACKNOWLEDGE"]
    assert "a stored body is left" in caplog.text
    assert (service.effects, service.read(letter.state)) == (["a", "b"], ["shared"])
    with service.engine.begin() as connection:
        connection.exec_driver_sql("DROP TRIGGER keep")
    assert (service.replay().code, service.read(letter.state)) == (0, [])


def test_a_framework_retries_a_message_that_the_table_cannot_hold(start, monkeypatch):
    service = start(CELERY)
    delivery = service.package.delivery({"id": "a"})
    service.errors["a"] = service.package.runtime.PermanentFailure()
    with monkeypatch.context() as patch:
        patch.setattr(service.package.core("dead_letters.writing"), "_MAX_STATEMENT_SIZE", 1)
        (decision,) = service.decide("single", delivery)
    assert decision.action.name == "RETRY"
    assert decision.delay > 0
    assert service.settle("single", delivery.retried(decision.headers)) == ["DEAD_LETTER"]
    assert service.letters == ["a"]


def test_a_letter_has_the_metadata_of_the_acknowledged_delivery(start):
    service = start()
    service.errors["a"] = LookupError()
    assert service.decide("single", service.delivery("a", key=b"first"))[0].is_retry
    assert service.settle("single", service.delivery("a", key=b"second")) == ["RETRY", "ACKNOWLEDGE"]
    service.errors.clear()
    assert service.replay().code == 0
    assert service.seen[-1].customer == "second"


def test_other_metadata_does_not_take_over_the_dead_letter_of_an_earlier_release(start):
    service = start()
    service.errors["a"] = service.package.runtime.PermanentFailure()
    service.settle("single", service.delivery("a", key=b"first"))
    execute(service, update(service.package.models.DeadLetter).values(identity=identify("first", {"message_id": "a"})))
    service.settle("single", service.delivery("a", key=b"second"))
    service.seen.clear()
    service.replay()
    assert [message.customer for message in service.seen] == ["first", "second"]


def test_a_count_survives_a_longer_key_and_a_changed_counter_in_the_body(start, monkeypatch):
    narrow = start(SPECS["counter"])
    wide = start(
        SPECS["counter"]
        .replace("{event_id: string(100)}", "{event_id: string(100), account: string(100)}")
        .replace("producer: stripe", "producer: {preset: stripe, key: {event_id: body.id, account: body.account}}")
    )
    letters = wide.package.dead_letters.LETTERS
    monkeypatch.setattr(letters, "keys", replace(letters.keys, former_columns=(("event_id",),)))
    for pending, (service, more) in enumerate([(narrow, {}), (wide, {"account": "x"})]):
        key = service.package.key.MessageKey(event_id="a", **more)
        body = json.dumps({"id": "a", "account": "x", "pending_webhooks": pending}).encode()
        service.harness.call(service.package.failures.record_failure, "credit", key, body, {}, LookupError())
    assert wide.read(wide.package.models.DeadLetter.attempts) == [2]


@pytest.mark.parametrize(("has_finished", "letters"), [(True, []), (False, ["a"])])
def test_a_replaced_worker_keeps_the_row_until_its_successor_has_finished(start, has_finished, letters):
    service = start(ONE_MESSAGE)
    package = service.package
    delivery = package.delivery({"id": "a"})

    def work(message, claim):
        if claim.attempt == 1:
            execute(service, update(package.models.Marker).values(leased_until=datetime(2020, 1, 1, tzinfo=UTC)))
            with suppress(Crash):
                service.decide("retry", delivery)
        elif not has_finished:
            raise Crash

    service.harness.set_handler("retry", work)
    key = package.key.MessageKey(message_id="a")
    noted = service.harness.call(package.failures.note_delivery, "retry", key, delivery.body, {})
    consume = partial(service.harness.call, package.consumers.consume_retry, key, package.messages.Paid(id="a"), noted)
    if has_finished:
        ending = consume()
    else:
        with pytest.raises(package.consumers.Unfinished) as raised:
            consume()
        ending = raised.value
    assert (ending.outcome.name, service.letters) == ("LEASE_LOST", letters)


def test_not_done_does_not_release_the_claim_of_other_content(start):
    service = start(ONE_MESSAGE)
    package = service.package
    keyless = (None, b'{"id": "a", "amount": 2}', {}, package.runtime.PermanentFailure())
    service.harness.call(package.failures.record_failure, "mail", *keyless)
    service.errors["a"] = TimeoutError()
    assert service.settle("mail", package.delivery({"id": "a", "amount": 1}))[-1] == "ACKNOWLEDGE"
    service.errors.clear()
    result = service.call(service.harness.package, service.engine.url, "dead-letters", "replay", "1", "--not-done")
    assert "different content" in result.out
    service.settle("mail", package.delivery({"id": "a", "amount": 1}))
    assert (len(service.seen), service.read(package.models.Marker.state)) == (1, ["parked"])


def test_a_delivery_that_is_dropped_during_its_replay_is_not_split(start, monkeypatch):
    wrong = start(ITEMS_SPEC.replace("body.events", "body.records"))
    wrong.settle("single", wrong.delivery("a", "b"))
    service = start()
    drop = delete(service.package.models.DeadLetter)
    overtake_replay(monkeypatch, service.harness.package, lambda: execute(service, drop))
    result = service.replay()
    assert "not found" in result.out
    assert (result.code, service.effects, service.letters) == (0, [], [])
