"""The worker's decision for each row of `inboxgen explain outcomes`."""

import importlib
import logging
import sqlite3
from datetime import timedelta
from types import ModuleType
from typing import Any

import pytest
from sqlalchemy.exc import OperationalError

from inboxgen.brokers import DELIVERY_RESULTS
from inboxgen.brokers.page import page
from inboxgen.runtime.decoding.delivery import Delivery
from tests.support.generated import generated
from tests.support.golden import Golden

pytestmark = pytest.mark.tier("local")

# Enables every feature that adds an outcome.
SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
messages:
  Order: {id: string, version: bigint}
consumers:
  credit: {handles: {"*": Order}, fingerprint: all}
  erp: {handles: {"*": Order}, ignore_older: {entity: id, version: version, carries: state}}
  mail: {handles: {"*": Order}, effect: external, lease: 1m}
  audit: {handles: {"*": Order}, ignore: [ping]}
producer: {type: header.type}
broker: {kind: rabbitmq, client: pika, lock_duration: 30m, max_deliveries: 5}
"""


@pytest.fixture
def deliveries() -> ModuleType:
    return importlib.import_module(f"{generated(SPEC).__name__}.deliveries")


@pytest.fixture
def package() -> ModuleType:
    return generated(SPEC)


def decide(deliveries: ModuleType, end: object, monkeypatch: pytest.MonkeyPatch, **headers: object) -> Any:
    """Return the decision after the consumer has returned or raised `end`."""

    def consume(*_: object) -> Any:
        if isinstance(end, Exception):
            raise end
        return end

    monkeypatch.setitem(deliveries.CONSUMERS, "credit", consume)
    return deliveries.handle(None, "credit", Delivery(b"{}", {"message_id": "m"} | headers))


def test_the_outcomes_page(golden: Golden) -> None:
    golden.check("explained", {"outcomes.md": page()})


def test_each_outcome_has_its_documented_action(package, deliveries, monkeypatch):
    decisions = {outcome: decide(deliveries, package.Handled(outcome), monkeypatch) for outcome in package.Outcome}
    assert {outcome.name: decision.action.name for outcome, decision in decisions.items()} == {
        end.name: end.action.name for end in DELIVERY_RESULTS if end.name.isupper()
    }


def test_waiting_for_another_worker_is_no_retry_where_the_broker_would_count_it(monkeypatch):
    spec = """
inbox: orders
dialects: [sqlite]
key: {event_id: string(100)}
consumers: [credit]
producer: {key: {event_id: header.message_id}}
broker: {kind: sqs, client: boto3}
"""
    package = generated(spec)
    deliveries = importlib.import_module(f"{package.__name__}.deliveries")
    decision = decide(deliveries, package.Handled(package.Outcome.IN_PROGRESS), monkeypatch)
    assert decision.action.name == "BACK_OFF"


def test_retry_is_delayed_until_the_lease_expires(package, deliveries, monkeypatch):
    handled, outcome = package.Handled, package.Outcome
    for end in (outcome.IN_PROGRESS, outcome.LEASE_LOST):
        decision = decide(deliveries, handled(end, retry_after=timedelta(minutes=5)), monkeypatch)
        assert (decision.action.name, decision.delay) == ("RETRY", 300)


def test_each_error_has_its_documented_action(package, deliveries, monkeypatch):
    with pytest.raises(sqlite3.OperationalError) as unavailable:
        sqlite3.connect("/nowhere/shop.db")
    rows = {
        "TRANSIENT, by `classify`": [OperationalError("INSERT", {"iban": "DE1"}, unavailable.value)],
        "`NotApplied`": [package.external.NotApplied()],
        "`AtomicityError` with `misconfigured` set": [package.AtomicityError(misconfigured=True)],
        "Any other `AtomicityError`": [package.AtomicityError()],
        "`RefusedWithoutMarker`": [package.RefusedWithoutMarker()],
        "`Undecodable`": [package.decoding.Undecodable("amount is missing")],
        "`PermanentFailure`": [package.PermanentFailure("no such mailbox")],
        "`PoisonMessage`": [package._core.deliveries.header_attempts_sync.PoisonMessage()],
        "Any other error": [ValueError("no such account"), TimeoutError()],
    }
    assert list(rows) == [end.name for end in DELIVERY_RESULTS if not end.name.isupper()]
    for end in DELIVERY_RESULTS:
        for error in rows.get(end.name, []):
            decision = decide(deliveries, error, monkeypatch)
            assert decision.action.name == end.action.name, end.name
            assert decision.headers["x-inbox-failures"] == (end.name == "Any other error")
            assert "DE1" not in decision.headers["x-inbox-reason"]


def test_failures_are_counted_up_to_the_limit(deliveries: ModuleType, monkeypatch: pytest.MonkeyPatch) -> None:
    """The backoff grows with each attempt, up to a minute."""
    decisions = [decide(deliveries, ValueError(), monkeypatch)]
    while decisions[-1].action.name == "RETRY":
        decisions.append(decide(deliveries, ValueError(), monkeypatch, **decisions[-1].headers))
    assert [decision.headers["x-inbox-failures"] for decision in decisions] == [1, 2, 3, 0]  # max_deliveries is 5
    assert decisions[-1].action.name == "DEAD_LETTER"
    assert all(2**number <= decision.delay * 2 <= 2 ** (number + 1) for number, decision in enumerate(decisions, 1))
    late = decide(deliveries, ValueError(), monkeypatch, **{"x-inbox-attempts": 10**6})
    assert 30 <= late.delay <= 60


def test_a_dead_letter_has_its_counters_reset(deliveries: ModuleType, monkeypatch: pytest.MonkeyPatch) -> None:
    letter = decide(deliveries, ValueError(), monkeypatch, **{"x-inbox-failures": 3})
    assert letter.action.name == "DEAD_LETTER"
    assert decide(deliveries, ValueError(), monkeypatch, **letter.headers).action.name == "RETRY"


def test_a_message_that_crashes_workers_is_reported_as_poison(package, deliveries):
    delivery = Delivery(b"{}", {"message_id": "m"}, lost=deliveries.SETTINGS.max_failures)
    decision = deliveries.handle(None, "credit", delivery)
    assert decision.action.name == "DEAD_LETTER"
    assert decision.headers["x-inbox-reason"].startswith("PoisonMessage: 4 ")
    assert issubclass(package._core.deliveries.header_attempts_sync.PoisonMessage, package.decoding.Undecodable)


def test_the_log_has_a_line_for_each_delivery(package, deliveries, monkeypatch, caplog):
    class UnknownAccount(Exception):
        """No other test has logged its traceback."""

    caplog.set_level(logging.INFO)
    decide(deliveries, package.Handled(package.Outcome.PROCESSED), monkeypatch)
    delay = decide(deliveries, UnknownAccount("7"), monkeypatch).delay
    assert caplog.messages == [
        "credit, MessageKey(message_id='m'): processed: acknowledged",
        f"credit, MessageKey(message_id='m'): UnknownAccount: 7: will be retried in {delay:.1f} s (attempt 1 of 4)",
    ]
    assert [bool(record.exc_info) for record in caplog.records] == [False, True]


def test_uncounted_failures_have_an_age_limit_unless_the_database_is_down(package, deliveries, monkeypatch):
    headers = {"x-inbox-attempts": 20}
    for _ in range(2):
        decision = decide(deliveries, package.external.NotApplied(), monkeypatch, **headers)
        assert decision.action.name == "BACK_OFF"
        headers = decision.headers
    headers["x-inbox-first-failure"] -= deliveries.DISPATCHER.attempts.max_retry_age + 1
    outage = OperationalError("SELECT 1", {}, OSError(), connection_invalidated=True)
    assert decide(deliveries, outage, monkeypatch, **headers).action.name == "BACK_OFF"
    expired = decide(deliveries, package.external.NotApplied(), monkeypatch, **headers)
    assert (expired.action.name, expired.headers["x-inbox-first-failure"]) == ("DEAD_LETTER", 0)


def test_error_text_is_escaped_and_truncated_in_headers_and_logs(deliveries, monkeypatch, caplog):
    class LongError(Exception):
        """No other test has logged its traceback."""

    error = LongError("\x1b[31m\nsecond line" + "x" * 200_000)
    reason = decide(deliveries, error, monkeypatch).headers["x-inbox-reason"]
    assert reason.startswith(r"LongError: \x1b[31m\nsecond line")
    assert len(reason) == 1000
    logged = logging.Formatter().format(caplog.records[-1])
    assert "Traceback" in logged
    assert "\x1b" not in logged
    assert "\nsecond line" not in logged
    assert len(logged) < 5000
