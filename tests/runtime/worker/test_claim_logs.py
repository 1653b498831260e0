"""The log promises to retry an external effect only if the next delivery runs its handler."""

import logging
import re
import sys
from asyncio import CancelledError
from dataclasses import dataclass
from importlib import import_module
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from sqlalchemy import exc
from sqlalchemy.orm import sessionmaker

from tests.support.databases import database
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
consumers:
  card: {effect: external, lease: 1m, stored_as: charge}
  failing: {effect: external, lease: 1m, on_unknown: fail}
  retrying: {effect: external, lease: 1m, on_unknown: retry, idempotency_window: 24h}
  credit: {}
broker: {kind: rabbitmq, client: pika, lock_duration: 30m}
"""
STATES = {"card": "parked", "failing": "failed"}
EXTERNAL = [*STATES, "retrying"]
RETRIED = "will be retried in N s"


@dataclass(frozen=True)
class FrozenError(Exception):
    """Rejects the assignment of attributes."""


@pytest.fixture(params=["", "dead_letters: true"], ids=["headers", "table"])
def inbox(request, tmp_path, monkeypatch, caplog):
    def deliver(consumer):
        """Deliver the message, or redeliver it, and return the result in its log line."""
        caplog.clear()
        decision = dispatcher.handle(inbox.sessions, consumer, inbox.delivery)
        inbox.delivery = inbox.delivery.retried(decision.headers)
        *_, record = (record for record in caplog.records if f"{consumer}, MessageKey" in record.getMessage())
        assert record.name == package.__name__
        result = record.getMessage().rpartition(": ")[2].partition(" (attempt")[0]
        return re.sub(r"[\d.]+ s\b", "N s", result)

    package = generated(SPEC + request.param)
    dispatcher = import_module(f"{package.__name__}.deliveries").DISPATCHER
    handle = Mock(return_value=None)
    for name in (*EXTERNAL, "credit"):
        monkeypatch.setattr(f"{package.__name__}.handlers.{name}.handle", handle)
    caplog.set_level(logging.INFO, package.__name__)
    with database("sqlite", package, tmp_path) as engine:
        inbox = SimpleNamespace(package=package, engine=engine, handle=handle, deliver=deliver)
        inbox.sessions = sessionmaker(engine)
        inbox.delivery = package.decoding.Delivery(b"{}", {"message_id": "a"})
        yield inbox


@pytest.mark.parametrize("consumer", STATES)
@pytest.mark.parametrize("error", [TimeoutError, exc.TimeoutError], ids=["counted", "transient"])
@pytest.mark.combine("inbox", "consumer", "error")
def test_an_unknown_result_promises_no_retry(inbox, consumer, error):
    inbox.handle.side_effect = error
    assert inbox.deliver(consumer) == (
        f"the claim is marked as {STATES[consumer]}, so the next delivery is dead-lettered without running the "
        "handler; will be redelivered in N s"
    )
    assert inbox.deliver(consumer) == "dead-lettered"
    assert inbox.handle.call_count == 1


def test_the_line_has_the_consumer_key_error_and_state(inbox, caplog):
    inbox.handle.side_effect = TimeoutError("no reply")
    inbox.deliver("card")
    assert caplog.records[-1].args[:3] == ("card", "MessageKey(message_id='a')", "TimeoutError: no reply")
    assert caplog.messages[-1].partition(" in ")[0] == (
        "card, MessageKey(message_id='a'): TimeoutError: no reply: the claim is marked as parked, so the next delivery "
        "is dead-lettered without running the handler; will be redelivered"
    )


def test_on_unknown_retry_runs_the_handler_again(inbox):
    inbox.handle.side_effect = [TimeoutError, None]
    assert [inbox.deliver("retrying") for _ in range(2)] == [RETRIED, "acknowledged"]
    assert inbox.handle.call_count == 2


@pytest.mark.parametrize("consumer", EXTERNAL)
def test_not_applied_runs_the_handler_again(inbox, consumer):
    inbox.handle.side_effect = [inbox.package.NotApplied, None]
    assert [inbox.deliver(consumer) for _ in range(2)] == [RETRIED, "acknowledged"]
    assert inbox.handle.call_count == 2


@pytest.mark.parametrize("consumer", EXTERNAL)
def test_a_permanent_failure_is_dead_lettered(inbox, consumer):
    inbox.handle.side_effect = inbox.package.PermanentFailure
    assert inbox.deliver(consumer) == "dead-lettered"


@pytest.mark.parametrize("consumer", EXTERNAL)
def test_an_import_error_is_retried(inbox, consumer, monkeypatch):
    with monkeypatch.context() as patch:
        patch.delattr(f"{inbox.package.__name__}.handlers.{consumer}")
        patch.setitem(sys.modules, f"{inbox.package.__name__}.handlers.{consumer}", None)
        assert inbox.deliver(consumer) == RETRIED
    assert inbox.deliver(consumer) == "acknowledged"
    assert inbox.handle.call_count == 1


@pytest.mark.parametrize("ending", ["not applied", "returns", "cancelled"])
@pytest.mark.combine("inbox", "ending")
def test_a_claim_that_stays_open_promises_no_retry(inbox, ending):
    def handle(message, claim):
        if ending == "cancelled":
            raise CancelledError
        with inbox.engine.begin() as connection:
            connection.exec_driver_sql("CREATE TRIGGER t BEFORE UPDATE ON inbox BEGIN SELECT RAISE(ABORT, 'no'); END")
        if ending == "not applied":
            raise inbox.package.NotApplied
        claim.lease.remaining = lambda: None  # or the completion would be repeated for a minute

    inbox.handle.side_effect = handle
    assert inbox.deliver("card") == (
        "the claim was not released, so it may be marked as parked instead of retried; will be redelivered in N s"
    )


def test_another_consumers_claim_does_not_change_the_line(inbox):
    error = TimeoutError()
    inbox.handle.side_effect = error
    inbox.deliver("card")
    assert inbox.deliver("credit") == RETRIED


def test_an_error_that_rejects_attributes_gets_its_note(inbox):
    notes = import_module(f"{inbox.package.__name__}._core.external_effects.claim_notes")
    error, log = FrozenError(), logging.getLogger(__name__)
    notes.set_claim_note(error, log, "card", "parked")
    assert notes.claim_note(error, log, "card") == "parked"
