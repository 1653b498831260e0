"""Routing, ignored types and deliveries with several items, from the delivery to its replay."""

import json
import logging
from datetime import UTC, datetime

import pytest
from sqlalchemy import update
from sqlalchemy.exc import TimeoutError as PoolTimeout

from tests.runtime.dead_letters.item_service import CLOUDEVENTS, ITEMS_SPEC, NO_TABLE, OWN_DECODER, Crash

CONSUMERS = ("single", "bulk", "mail")
both_decoders = pytest.mark.parametrize("spec", [ITEMS_SPEC, OWN_DECODER], ids=["json", "own"])
on_servers = pytest.mark.parametrize("on", ["sqlite", "postgresql", "mariadb"])


@both_decoders
@pytest.mark.parametrize("consumer", CONSUMERS)
@pytest.mark.combine("spec", "consumer")
def test_items_are_routed_or_ignored_and_applied_once(start, spec, consumer, caplog):
    caplog.set_level(logging.INFO)
    service = start(spec)
    delivery = service.delivery("a", {"type": "customer.created"}, {"id": "b", "type": "refunded"}, group="0")
    for redelivery in (delivery, delivery._replace(lost=1), service.delivery()):
        assert service.settle(consumer, redelivery) == ["ACKNOWLEDGE"]
    assert [type(message).__name__ for message in service.seen] == ["Paid", "Refunded"]
    assert len(service.transactions) == (1 if consumer == "bulk" else 2)
    assert service.effects == sorted(service.read(service.package.models.Marker.message_id)) == ["a", "b"]
    assert service.letters == []
    outcomes = [record.outcome for record in caplog.records if hasattr(record, "outcome")]
    assert sorted(outcomes) == sorted(["processed", "ignored", "duplicate"] * 2)


@both_decoders
@pytest.mark.parametrize("consumer", ["single", "bulk"])
@pytest.mark.combine("spec", "consumer")
def test_each_failed_item_has_one_letter(start, spec, consumer):
    service = start(spec)
    service.errors["b"] = LookupError()
    delivery = service.delivery({"type": "paid"}, "a", "b", {"id": "c", "type": "typo"}, {"id": "d"}, "e")
    assert service.settle(consumer, delivery) == ["RETRY", "RETRY", "ACKNOWLEDGE"]
    assert (service.effects, service.letters) == (["a", "e"], ["", "b", "c", "d"])
    service.errors.clear()
    assert service.replay().code == 1
    assert (service.effects, service.letters) == (["a", "b", "e"], ["", "c", "d"])


def test_a_failed_external_item_is_replayed_alone(start):
    service = start()
    service.errors["b"] = service.package.runtime.PermanentFailure()
    assert service.settle("mail", service.delivery("a", "b", "c")) == ["ACKNOWLEDGE"]
    assert (service.effects, service.letters) == (["a", "c"], ["b"])
    service.errors.clear()
    assert service.replay("--not-done").code == 0
    assert (service.effects, service.letters) == (["a", "b", "c"], [])


@pytest.mark.parametrize("spec", [ITEMS_SPEC, NO_TABLE], ids=["table", "broker"])
@pytest.mark.parametrize("consumer", ["single", "bulk"])
@pytest.mark.combine("spec", "consumer")
def test_a_retried_item_is_not_overtaken_in_its_group(start, spec, consumer):
    service = start(spec)
    service.errors["b"] = LookupError()
    groups = [("abc", "0"), ("de", "0"), ("fg", "1")]
    first, second, third = service.decide(consumer, *(service.delivery(*ids, group=group) for ids, group in groups))
    assert (first.action.name, third.action.name) == ("RETRY", "ACKNOWLEDGE")
    assert second is service.package._core.deliveries.decisions.NOT_ATTEMPTED
    assert service.effects == ["a", "f", "g"]


@pytest.mark.parametrize("consumer", ["single", "bulk"])
def test_without_a_table_a_failed_item_fails_the_delivery(start, consumer):
    service = start(NO_TABLE)
    assert service.settle(consumer, service.delivery({"id": "x", "type": "typo"}, "a")) == ["DEAD_LETTER"]
    service.errors["b"] = LookupError()
    retries = service.package.deliveries.SETTINGS.max_failures - 1
    assert service.settle(consumer, service.delivery("b", "c")) == ["RETRY"] * retries + ["DEAD_LETTER"]
    assert service.effects == ["a", "c"]


def test_an_outage_stops_the_delivery(start):
    service = start()
    service.errors |= {"a": LookupError(), "b": PoolTimeout()}
    (decision,) = service.decide("single", service.delivery("a", "b", "c"))
    assert (decision.action.name, decision.is_outage, service.effects) == ("BACK_OFF", True, [])


def test_a_crash_counts_only_for_its_item(start):
    service = start()
    service.errors["b"] = Crash()
    delivery = service.delivery("a", "b", "c")._replace(lost=1)
    for _ in range(3):
        with pytest.raises(Crash):
            service.decide("single", delivery)
    assert service.settle("single", delivery) == ["ACKNOWLEDGE"]
    assert (service.effects, service.letters) == (["a", "c"], ["b"])


@on_servers
def test_replay_splits_a_delivery_and_keeps_what_is_not_applied(start):
    wrong = start(ITEMS_SPEC.replace("body.events", "body.records"))
    delivery = wrong.delivery("a", "b", {"id": "c", "type": "customer.created"}, {"type": "paid"})
    assert wrong.settle("single", delivery) == ["ACKNOWLEDGE"]
    assert "body.records is missing" in wrong.replay().out
    with wrong.engine.begin() as connection:
        connection.execute(update(wrong.package.models.DeadLetter).values(first_at=datetime(2020, 1, 1, tzinfo=UTC)))
    service = start()
    service.errors["b"] = LookupError()
    assert "handled 1 of 4 items" in service.replay("--yes").out
    assert (service.effects, service.letters) == (["a"], ["", "b", "c"])
    service.errors.clear()
    assert service.replay().out.count("older than the retention period") == 3
    assert "kept, because its type matches `ignore`" in service.replay("--yes").out
    assert (service.effects, service.letters) == (["a", "b"], ["", "c"])


def test_the_decoder_runs_once_and_its_failures_are_counted(start, monkeypatch):
    service = start(OWN_DECODER)
    errors = [ConnectionError(), None, None, Crash(), Crash(), Crash()]

    def decode(body, headers):
        if error := errors.pop(0):
            raise error
        return json.loads(body)

    with monkeypatch.context() as patch:
        patch.setattr(service.package.decoding.FORMAT.parser, "decode", decode)
        assert service.settle("single", service.delivery("a", "b")) == ["RETRY", "ACKNOWLEDGE"]
        assert service.settle("bulk", service.delivery("c", "d")) == ["ACKNOWLEDGE"]
        assert (len(errors), service.letters) == (3, [])
        poison = service.delivery("e", "f", headers={"x-inbox-item": 0})._replace(lost=1)
        for _ in range(3):
            with pytest.raises(Crash):
                service.decide("single", poison)
        assert (service.settle("single", poison), service.letters) == (["ACKNOWLEDGE"], [""])
    assert service.replay().code == 0
    assert (service.effects, service.letters) == (list("abcdef"), [])


@pytest.mark.parametrize("consumer", ["single", "bulk"])
def test_the_body_is_stored_once_until_its_last_item_is_applied(start, consumer):
    service = start(OWN_DECODER)
    bodies = service.package.models.DeadLetter.body
    service.errors = dict.fromkeys("ab", LookupError())
    delivery = service.delivery("a", "b", "c")
    for id in "ab":
        (decision,) = service.decide(consumer, delivery)
        assert [body for body in service.read(bodies) if body] == [delivery.body]
        del service.errors[id]
        delivery = delivery.retried(decision.headers)
    assert service.settle(consumer, delivery) == ["ACKNOWLEDGE"]
    assert (service.effects, service.read(bodies)) == (["a", "b", "c"], [])


@both_decoders
def test_items_with_one_key_do_not_share_a_letter(start, spec):
    service = start(spec)
    delivery = service.delivery({"id": "a", "type": "typo"}, "a")._replace(lost=1)
    assert service.settle("bulk", delivery) == ["ACKNOWLEDGE"]
    assert (service.effects, service.letters) == (["a"], ["a"])


@both_decoders
def test_metadata_that_a_path_reads_gets_its_own_letter(start, spec):
    service = start(spec)
    service.errors["a"] = service.package.runtime.PermanentFailure()
    read = [{}, {"headers": {"x-shop-TOKEN": "s"}}, {"properties": {"topic": "t"}}, {"key": b"k"}]
    unread = [{"headers": {"trace": "1"}}, {"properties": {"offset": 7}}]
    for metadata in read + unread + read:
        assert service.settle("single", service.delivery("a", **metadata)) == ["ACKNOWLEDGE"]
    service.seen.clear()
    service.replay()
    replayed = [(message.shop, message.topic, message.customer) for message in service.seen]
    assert replayed == [(None, None, None), ("s", None, None), (None, "t", None), (None, None, "k")]


@on_servers
def test_both_cloudevents_modes_at_once_are_applied_once(start):
    service = start(CLOUDEVENTS, legacy=("decoded_event_ids",))
    package = service.package
    call = service.harness.call
    for name, order in (("a", 1), ("b", -1)):
        structured = package.delivery({"specversion": "1.0", "id": f"{name} 1", "source": "s", "data": {"id": name}})
        binary = package.delivery({"id": name}, {"ce-id": f"{name}%201", "ce-source": "s"})
        first, second = (structured, binary)[::order]
        # The second delivery looks for a marker before the first has committed one.
        key = call(package.encoded_ids.marked_key, "single", package.decoding.DECODER.item_of(second))
        call(package.deliveries.handle, "single", first)
        handled = call(package.consumers.attempt_single, key, package.messages.Paid(id=name))
        assert handled.outcome.name == {"a": "IN_PROGRESS", "b": "DUPLICATE"}[name]
        assert call(package.deliveries.handle, "single", second).headers["x-inbox-reason"] == "duplicate"
    assert (service.effects, service.letters) == (["a", "b"], [])
    # The previous release looks only for the spelling that it receives.
    assert sorted(service.read(package.models.Marker.event_id)) == ["a 1", "b 1", "b%201"]


def test_replay_finds_the_marker_of_a_percent_encoded_id(start):
    service = start(CLOUDEVENTS, legacy=("decoded_event_ids",))
    package = service.package
    structured = package.delivery({"specversion": "1.0", "id": "a 1", "source": "s", "data": {"id": "a"}})
    binary = package.delivery({"id": "a"}, {"ce-id": "a%201", "ce-source": "s"})
    service.errors["a"] = package.runtime.PermanentFailure()
    service.harness.call(package.deliveries.handle, "single", structured)
    service.errors.clear()
    service.harness.call(package.deliveries.handle, "single", binary)
    assert "already handled" in service.replay().out
    assert (service.effects, service.letters) == (["a"], [])
