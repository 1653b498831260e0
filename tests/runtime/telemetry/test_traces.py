"""One trace runs from a message's sender to what its handler publishes."""

import asyncio
import json
from importlib import import_module
from types import SimpleNamespace

import pytest
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.support.command_line import caller
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.spans import headers_of, record_spans, use_x_ray, x_ray_header

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
messages: {Paid: {number: int}}
consumers: {credit: {handles: Paid, batch: each}}
broker: {kind: rabbitmq, client: %s}
api: %s
dead_letters: true
telemetry: true
outbox: {publishes: {Paid: {to: paid}}}
"""


@pytest.fixture(params=[("pika", "sync"), ("faststream", "async")], ids=["sync", "async"])
def inbox(request, tmp_path, monkeypatch):
    package = generated(SPEC % request.param)
    deliveries = import_module(f"{package.__name__}.deliveries")
    publish = import_module(f"{package.__name__}.outbox").publish
    is_async = "async" in request.param
    tracer, spans = record_spans(package, monkeypatch)
    failing = set()

    def check(message):
        if message.number in failing:
            raise package.PermanentFailure("secret")
        return message

    def handle(session, message):
        publish(session, check(message))

    async def handle_async(session, message):
        await publish(session, check(message))

    async def deliver_async(batch):
        sessions = async_sessionmaker(create_async_engine(url, poolclass=NullPool))
        return [decision async for decision in deliveries.handle_all(sessions, "credit", batch)]

    def deliver(*all_headers):
        batch = [
            package.decoding.Delivery(b'{"number": %d}' % number, {"message_id": f"m{number}", **headers})
            for number, headers in enumerate(all_headers, 1)
        ]
        if is_async:
            return asyncio.run(deliver_async(batch))
        return list(deliveries.handle_all(sessionmaker(engine), "credit", batch))

    def published():
        with engine.connect() as connection:
            rows = connection.exec_driver_sql("SELECT headers FROM orders_outbox ORDER BY seq")
            return [json.loads(headers) for headers in rows.scalars()]

    monkeypatch.setattr(f"{package.__name__}.handlers.credit.handle", handle_async if is_async else handle)
    with database("sqlite", package, tmp_path) as engine:
        url = engine.url.set(drivername="sqlite+aiosqlite") if is_async else engine.url
        yield SimpleNamespace(
            package=package,
            url=url,
            tracer=tracer,
            failing=failing,
            deliver=deliver,
            published=published,
            spans=spans,
        )


def test_the_handler_publishes_in_the_trace_of_its_message(inbox):
    inbox.deliver({name.title(): value.encode() for name, value in headers_of(1).items()})
    [span] = inbox.spans()
    assert (span.name, span.kind.name, span.parent.span_id) == ("process credit", "CONSUMER", 7)
    assert dict(span.attributes) == {
        "messaging.system": "rabbitmq",
        "messaging.operation.name": "process",
        "messaging.operation.type": "process",
        "messaging.message.id": "m1",
        "inbox.consumer": "credit",
        "inbox.outcome": "processed",
    }
    assert inbox.published() == [headers_of(1, span.context.span_id)]


@pytest.mark.parametrize("name", ["X-Amzn-Trace-Id", "x-amzn-trace-id"])
def test_a_propagator_finds_its_header_in_any_case(inbox, monkeypatch, name):
    use_x_ray(monkeypatch)
    inbox.deliver({name: x_ray_header(1)})
    [span] = inbox.spans()
    assert (span.context.trace_id, span.parent.span_id) == (1, 7)
    assert inbox.published() == [{"X-Amzn-Trace-Id": x_ray_header(1, span.context.span_id)}]


def test_a_batch_keeps_the_traces_apart(inbox):
    inbox.deliver(headers_of(1), headers_of(2), {})
    first, second, untraced, batch = inbox.spans()
    *traced, last = inbox.published()
    assert traced == [headers_of(1, first.context.span_id), headers_of(2, second.context.span_id)]
    assert "baggage" not in last
    assert untraced.parent == batch.context
    assert [link.context.trace_id for link in batch.links] == [1, 2]
    assert batch.attributes["messaging.batch.message_count"] == 3


def test_the_span_of_an_instrumented_framework_is_the_parent(inbox):
    with inbox.tracer.start_as_current_span("request") as request:
        inbox.deliver(headers_of(request.context.trace_id))
    assert inbox.spans()[0].parent == request.context
    assert request.attributes["inbox.outcome"] == "processed"


def test_a_replay_continues_the_trace_of_the_failure(inbox, monkeypatch, capsys):
    inbox.failing.add(1)
    inbox.deliver(headers_of(1))
    inbox.failing.clear()
    result = caller(monkeypatch, capsys)(inbox.package, inbox.url, "dead-letters", "replay", "1")
    assert result.code == 0, result
    failed, replayed = inbox.spans()
    assert (failed.status.is_ok, failed.attributes["error.type"]) == (False, "PermanentFailure")
    assert "secret" not in failed.to_json()
    assert inbox.published() == [headers_of(1, replayed.context.span_id)]


def test_malformed_headers_are_ignored(inbox):
    values = ["", "00-zz", 5, None, [1], {"a": 1}, b"\xff", "a=\ud800", "a=\0", "a=" + "b" * 20_000]
    inbox.deliver(*(dict.fromkeys(["traceparent", "tracestate", "baggage"], value) for value in values))
    assert [list(headers) for headers in inbox.published()] == [["traceparent"]] * len(values)


def test_a_propagator_that_raises_fails_no_delivery(inbox, monkeypatch, caplog):
    monkeypatch.setattr("opentelemetry.propagate.extract", lambda headers, *_: int(headers["traceparent"]))
    inbox.deliver(headers_of(1))
    assert len(inbox.published()) == 1
    assert "ignoring unreadable trace headers: ValueError" in caplog.messages
