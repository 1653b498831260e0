"""The log of an incident: retries, dead letters, repeated tracebacks and outages."""

import logging
import re
import sqlite3
from importlib import import_module
from threading import Event
from time import monotonic
from types import SimpleNamespace
from uuid import uuid4

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.support import repeats
from inboxgen.runtime.support.outages import Outage
from tests.support.databases import database
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
consumers: {booking: {stored_as: credit, batch: each, fast_path: true}}
broker: {kind: rabbitmq, client: pika, max_deliveries: 4}
"""


def refuse_connection():
    raise sqlite3.OperationalError("refused")


UNREACHABLE = sessionmaker(create_engine("sqlite://", creator=refuse_connection))


@pytest.fixture(params=["", "dead_letters: {max_failures: 3}\ntelemetry: true"], ids=["headers", "table and telemetry"])
def inbox(request, tmp_path, monkeypatch, caplog):
    class Bug(Exception):
        """No other test has logged its traceback."""

    def handle(session, message):
        if message["id"].startswith("bad"):
            raise Bug(message["id"])

    def delivery(name):
        return package.decoding.Delivery(b'{"id": "%s"}' % name.encode(), {"message_id": name})

    def lines():
        records = [record for record in caplog.records if record.name == package.__name__]
        texts = [f"{record.levelname} {record.getMessage()}" for record in records]
        texts = [re.sub(r"MessageKey\(message_id='(.*?)'\)", r"\1", text) for text in texts]
        return [re.sub(r"[\d.]+ s\b", "N s", text) for text in texts]

    package = generated(SPEC + request.param)
    dispatcher = import_module(f"{package.__name__}.deliveries").DISPATCHER
    monkeypatch.setattr(f"{package.__name__}.handlers.booking.handle", handle)
    with database("sqlite", package, tmp_path) as engine:
        caplog.set_level(logging.INFO, package.__name__)
        yield SimpleNamespace(dispatcher=dispatcher, sessions=sessionmaker(engine), delivery=delivery, lines=lines)


@pytest.fixture
def log():
    return logging.getLogger(uuid4().hex)


def deliver(inbox, sessions, *names):
    list(inbox.dispatcher.handle_all(sessions, "booking", list(map(inbox.delivery, names))))


def test_each_attempt_has_one_line_and_only_the_first_has_a_traceback(inbox, caplog):
    delivery = inbox.delivery("bad")
    for _ in range(3):
        decision = inbox.dispatcher.handle(inbox.sessions, "booking", delivery)
        delivery = delivery.retried(decision.headers)
    assert inbox.lines() == [
        "ERROR booking, bad: Bug: bad: will be retried in N s (attempt 1 of 3)",
        "ERROR booking, bad: Bug: bad: will be retried in N s (attempt 2 of 3); traceback seen 2 times",
        "ERROR booking, bad: Bug: bad: dead-lettered (attempt 3 of 3); traceback seen 3 times",
    ]
    # A JSON formatter reads `exc_info`.
    assert caplog.text.count("Traceback") == sum(bool(record.exc_info) for record in caplog.records) == 1


def test_a_renamed_consumer_has_one_name(inbox, caplog):
    deliver(inbox, inbox.sessions, "a", "bad", "b")
    assert "batch of 3 failed" in caplog.text
    assert {re.match(r"\w+", text)[0] for text in caplog.messages} == {"booking"}


@pytest.mark.parametrize("next_message", ["good", "bad"])
@pytest.mark.combine("inbox", "next_message")
def test_a_database_outage_has_two_lines(inbox, next_message):
    for name in "abc":
        deliver(inbox, UNREACHABLE, name)
    deliver(inbox, inbox.sessions, next_message)
    assert inbox.lines()[:-1] == [
        "ERROR database outage began: booking, a: OperationalError: refused: will be retried in N s (attempt 1)",
        "WARNING database outage ended after N s",
    ]


def test_each_request_during_an_outage_is_named(inbox):
    for name in "ab":
        inbox.dispatcher.handle(UNREACHABLE, "booking", inbox.delivery(name))
    deliver(inbox, inbox.sessions, "a")
    assert inbox.lines()[1] == "WARNING booking, b: OperationalError: refused: will be retried in N s (attempt 1)"


def stages(caplog):
    return [text.split()[1] for text in caplog.messages]


def test_an_outage_ends_when_its_last_loop_recovers(log, caplog):
    outage = Outage(log, "outage")
    first, second = Event(), Event()
    outage.record_failure("port 1001 refused", loop=first)
    outage.record_failure("port 1002 refused", loop=second)
    outage.record_success(loop=first)
    outage.record_failure("wrong password", loop=second)
    outage.record_success(loop=second)
    assert stages(caplog) == ["began:", "continues", "ended"]


def test_a_slow_attempt_neither_ends_nor_restarts_an_outage(log, caplog):
    outage = Outage(log, "outage")
    earlier = monotonic() - 1
    outage.record_failure("refused")
    outage.record_success(started=earlier)
    assert stages(caplog) == ["began:"]
    outage.record_success()
    outage.record_failure("timed out", started=earlier)
    assert stages(caplog) == ["began:", "ended"]


def has_traceback(log, caplog, error, cause=None):
    repeats.filter_tracebacks(log)
    try:
        raise error from cause
    except Exception:
        log.exception("failed")
    return bool(caplog.records[-1].exc_info)


def test_a_traceback_returns_after_five_minutes(log, caplog, monkeypatch):
    for now, expected in {0: True, 299: False, 300: True, 301: False}.items():
        monkeypatch.setattr(repeats, "monotonic", lambda now=now: now)
        assert has_traceback(log, caplog, KeyError(now)) == expected
    assert caplog.messages[2] == "failed; traceback seen 3 times"


def test_another_class_cause_or_place_is_a_new_traceback(log, caplog):
    for kind in (KeyError, ValueError):
        assert has_traceback(log, caplog, kind())
        assert has_traceback(log, caplog, RuntimeError(), kind())
        assert has_traceback(log, caplog, ExceptionGroup("tasks", [kind()]))
    with pytest.raises(KeyError) as elsewhere:
        raise KeyError
    assert has_traceback(log, caplog, elsewhere.value)
