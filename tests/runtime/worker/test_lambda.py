"""The Lambda handler's responses and errors. The contract suite covers redeliveries and crashes."""

import json
import sqlite3
from contextlib import closing
from functools import partial
from types import SimpleNamespace

import pytest
from sqlalchemy import Pool, event, exc

from inboxgen.runtime.brokers.aws_lambda.events import Outages, read_event
from inboxgen.runtime.deliveries.counters import ATTEMPTS_HEADER
from inboxgen.runtime.deliveries.decisions import Action, Decision
from inboxgen.runtime.deliveries.sequences import combine
from inboxgen.runtime.deliveries.settings import DeliverySettings
from tests.runtime.decoding.support import Package
from tests.support.generated import Change, package_sources
from tests.support.spans import record_spans, use_x_ray, x_ray_header
from tests.support.stand_ins.aws_lambda import event_of
from tests.support.stand_ins.sqs import Stored

SPEC = """
inbox: orders
dialects: [sqlite]
broker: {kind: sqs, client: lambda}
producer: eventbridge
dead_letters: true
consumers: {single: {}, batched: {batch: each}, upsert: {effect: natural}}
"""
HANDLER = """
from sqlalchemy.exc import TimeoutError

{prefix}def handle(session, message):
    if message["id"] == "fail":
        raise ValueError("no such account")
    if message["id"] == "outage":
        raise TimeoutError("no connection is available")
"""
NO_TIME = SimpleNamespace(get_remaining_time_in_millis=lambda: 0)
either_consumer = pytest.mark.parametrize("consumer", ["single", "batched"])


def message(name, group=None, receives=1, **fields):
    body = "{" if name == "undecodable" else json.dumps({"id": name, "detail": {"id": name}})
    return Stored(body, {}, group, id=name, receives=receives, **fields).response()


def returned(handler, messages, queue="orders", context=None):
    response = handler(event_of(messages, queue), context)
    return [failure["itemIdentifier"] for failure in response["batchItemFailures"]]


def raised(handler, messages, queue="orders", context=None):
    with pytest.raises(Exception, match="SQS will redeliver the event") as caught:
        handler(event_of(messages, queue), context)
    assert caught.typename == "EventNotFinished"
    return str(caught.value)


def redelivered(names, receives=2):
    return [message(name, receives=receives) for name in names]


@pytest.fixture(params=["sync", "async"])
def create_default_handler(request, tmp_path):
    spec = f"{SPEC}api: {request.param}\n"
    code = HANDLER.format(prefix="async " if request.param == "async" else "")
    modules = ("handlers/single", "handlers/batched", "handlers/upsert")
    package = Package(spec, changes=tuple(Change(name, package_sources(spec)[f"{name}.py"], code) for name in modules))
    with package.sessions(tmp_path) as sessions:
        yield partial(package.transport.sqs_handler, sessions=sessions)


@pytest.fixture
def create_handler(create_default_handler):
    return partial(create_default_handler, report_batch_item_failures=True)


@pytest.fixture
def execute(tmp_path):
    def run(statement):
        with closing(sqlite3.connect(tmp_path / "inbox.db")) as connection:
            return connection.execute(statement).fetchall()

    return run


@pytest.fixture
def applied(execute):
    return lambda: {row[0] for row in execute("SELECT event_id FROM inbox")}


@either_consumer
@pytest.mark.parametrize(("queue", "held_back"), [("orders", []), ("orders.fifo", ["a2"])])
@pytest.mark.combine("consumer", "queue")
def test_failure_stops_only_a_fifo_group(create_handler, applied, consumer, queue, held_back):
    groups = {"a1": "a", "fail": "a", "b1": "b", "undecodable": "b", "a2": "a", "b2": "b"}
    messages = [message(name, group) for name, group in groups.items()]
    assert returned(create_handler(consumer), messages, queue) == ["fail", *held_back]
    assert applied() == {"a1", "a2", "b1", "b2"} - set(held_back)


@either_consumer
def test_by_default_an_unfinished_message_fails_the_invocation(create_default_handler, applied, consumer):
    """A mapping without ReportBatchItemFailures deletes every message of an invocation that returns."""
    handler = create_default_handler(consumer)
    messages = [message(name, group) for name, group in {"fail": "a", "a1": "a", "b1": "b"}.items()]
    error = raised(handler, messages, "orders.fifo")
    assert "2 of 3 messages unfinished" in error and "report_batch_item_failures=True" in error
    assert applied() == {"b1"}
    assert returned(handler, [message("a1"), message("b1", receives=2), message("undecodable")]) == []
    assert applied() == {"a1", "b1"}


def test_by_default_a_failing_event_ends_once_its_message_is_a_dead_letter(create_default_handler, applied, execute):
    handler = create_default_handler("single")
    for receives in range(1, 9):
        raised(handler, redelivered(["a", "fail", "b"], receives))
    assert returned(handler, redelivered(["a", "fail", "b"], receives=9)) == []
    assert applied() == {"a", "b"}
    assert execute("SELECT state, attempts FROM orders_dead_letters") == [("dead", 9)]


def test_by_default_a_natural_consumer_raises_when_out_of_time(create_default_handler):
    error = raised(create_default_handler("upsert"), map(message, "abc"), context=NO_TIME)
    assert "2 of 3 messages unfinished: out of time" in error


@either_consumer
def test_the_log_names_the_visibility_timeout_as_the_delay(create_handler, caplog, consumer):
    returned(create_handler(consumer), [message("fail")])
    assert "no such account: will be retried after the visibility timeout (attempt 1 of 9)" in caplog.text


def test_event_larger_than_a_batch(create_handler, applied):
    ids = [f"m{number}" for number in range(102)]
    assert returned(create_handler("batched"), map(message, [*ids, "fail"])) == ["fail"]
    assert applied() == set(ids)


@pytest.mark.parametrize("queue", ["orders", "orders.fifo"])
def test_outage_fails_the_invocation(create_handler, applied, queue):
    messages = [message(name, group=name) for name in ("a", "outage", "b")]
    for consumer in ("single", "upsert", "batched"):
        error = raised(create_handler(consumer), messages, queue)
        assert "2 of 3 messages unfinished: the database is unavailable (TimeoutError: no connection" in error
        if consumer == "single":
            assert applied() == {"a"}


@either_consumer
def test_failure_that_cannot_be_stored_fails_the_invocation(create_handler, applied, execute, consumer):
    execute("CREATE TRIGGER t BEFORE INSERT ON orders_dead_letters BEGIN SELECT RAISE(ABORT, 'unknown'); END")
    error = raised(create_handler(consumer), map(message, ["a", "fail", "b"]))
    assert "1 of 3 messages unfinished: a message could not be stored (ValueError: no such account" in error
    assert applied() == {"a", "b"}


def test_outage_is_not_counted_behind_another_message(create_handler, execute):
    """The outage begins after the count in advance, and ends the next invocation before it reaches that message."""

    def fail_once_counted(*_):
        if execute("SELECT attempts FROM orders_dead_letters"):
            raise exc.TimeoutError("no connection is available")

    handler = create_handler("single")
    event.listen(Pool, "checkout", fail_once_counted)
    try:
        raised(handler, redelivered(["a", "b"]))
        assert execute("SELECT attempts FROM orders_dead_letters") == [(1,)]
        raised(handler, redelivered(["b", "a"], receives=3))
    finally:
        event.remove(Pool, "checkout", fail_once_counted)
    execute("CREATE TRIGGER t BEFORE INSERT ON inbox BEGIN SELECT RAISE(ABORT, 'a real failure'); END")
    assert returned(handler, redelivered(["a"], receives=4)) == ["a"]
    assert execute("SELECT attempts FROM orders_dead_letters") == [(1,)]


def test_stops_before_the_timeout(create_handler, applied):
    context = SimpleNamespace(get_remaining_time_in_millis=lambda: 8000 - 2000 * len(applied()))
    handler = create_handler("single", reserve_seconds=5)
    assert "2 of 4 messages unfinished: out of time" in raised(handler, map(message, "abcd"), context=context)
    assert applied() == {"a", "b"}


def test_each_redelivery_advances_however_short_the_time(create_handler, applied):
    handler = create_handler("single")
    raised(handler, map(message, "abc"), context=NO_TIME)
    raised(handler, redelivered("abc"), context=NO_TIME)
    assert applied() == {"a", "b"}
    assert returned(handler, redelivered("abc", receives=3), context=NO_TIME) == []


def test_stops_at_a_finished_redelivery_that_follows_a_new_message(create_handler, applied):
    handler = create_handler("single", reserve_seconds=5)
    assert returned(handler, [message("finished")]) == []
    remaining = iter([8000])  # There is time after the first message only.
    context = SimpleNamespace(get_remaining_time_in_millis=lambda: next(remaining, 0))
    messages = [message("new"), message("finished", receives=2), message("last")]
    assert "1 of 3 messages unfinished: out of time" in raised(handler, messages, context=context)
    assert applied() == {"finished", "new"}


def test_natural_consumer_returns_the_rest_when_out_of_time(create_handler):
    assert returned(create_handler("upsert"), map(message, "abc"), context=NO_TIME) == ["b", "c"]


def test_the_items_of_a_delivery_keep_their_flags():
    settings = DeliverySettings(consumers=(), max_failures=5, has_table=True)
    duplicate, failed = Decision(Action.ACKNOWLEDGE, 0, {}), Decision(Action.RETRY, 1, {})
    assert combine([duplicate, duplicate._replace(is_applied=True)], settings).is_applied
    assert not combine([duplicate, duplicate], settings).is_applied
    assert combine([failed, Decision(Action.BACK_OFF, 0, {}, is_unstored=True)], settings).is_unstored


def test_x_ray_trace_continues_from_the_system_attribute(tmp_path, monkeypatch):
    package = Package(f"{SPEC}telemetry: true\n")
    _, spans = record_spans(package, monkeypatch)
    use_x_ray(monkeypatch)
    monkeypatch.setattr(f"{package.name}.handlers.single.handle", lambda session, message: None)
    traced = message("a")
    traced["Attributes"]["AWSTraceHeader"] = x_ray_header(1)
    with package.sessions(tmp_path) as sessions:
        assert returned(package.transport.sqs_handler("single", sessions), [traced]) == []
    assert [(span.context.trace_id, span.parent.span_id) for span in spans()] == [(1, 7)]


@pytest.mark.parametrize("backfill", [False, True])
def test_message_older_than_the_retention_needs_backfill(create_handler, applied, backfill):
    assert returned(create_handler("single", backfill=backfill), [message("old", sent_at=0)]) == []
    assert applied() == ({"old"} if backfill else set())


def test_wiring_mistakes(create_handler, applied):
    with pytest.raises(ValueError, match=r"Use one of: .*single"):
        create_handler("singel")
    records = event_of([message("a")], "orders")["Records"]
    for other in (None, {}, [], {"Records": ["a"]}, {"Records": [*records, {"EventSource": "aws:sns"}]}):
        with pytest.raises(ValueError, match="not an SQS event"):
            create_handler("single")(other, None)
    assert not applied()


def test_only_the_latest_outages_are_remembered():
    def deliveries(receives):
        stored = [Stored("{}", {}, None, id=f"m{number}", receives=receives) for number in range(1001)]
        return read_event(event_of([item.response() for item in stored], "orders"))

    outages = Outages()
    for delivery in deliveries(1):
        outages.remember(delivery, Decision(Action.BACK_OFF, 0, {ATTEMPTS_HEADER: 7}))
    counters = [outages.with_counters(delivery).headers.get(ATTEMPTS_HEADER) for delivery in deliveries(2)]
    assert counters == [None] + [7] * 1000
