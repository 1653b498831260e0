"""Metrics, spans and logs agree with the database, and OpenTelemetry is optional."""

import asyncio
import logging
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from random import Random
from types import ModuleType
from typing import Any

import pytest
from sqlalchemy import URL, Engine, create_engine, func, select
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.inbox.shop import ASYNC_DRIVERS
from tests.support import shop
from tests.support.command_line import caller
from tests.support.generated import SYNC, generated

SPEC = SYNC.replace("[credit, email]", "{credit: {stored_as: crediting}, email: {}}") + "telemetry: true\n"
MESSAGES = 40


@pytest.fixture(scope="session")
def reader() -> Any:
    """Provide the metric reader. OpenTelemetry allows only one provider per process."""
    pytest.importorskip("opentelemetry.sdk")
    from opentelemetry import metrics
    from opentelemetry.sdk.metrics import MeterProvider
    from opentelemetry.sdk.metrics.export import InMemoryMetricReader

    reader = InMemoryMetricReader()
    metrics.set_meter_provider(MeterProvider([reader]))
    return reader


def metric_counts(reader: Any, package: ModuleType, metric: str) -> Counter[tuple[str, str]]:
    """Return a metric's counts by consumer and outcome."""
    found: Counter[tuple[str, str]] = Counter()
    data = reader.get_metrics_data()
    for scope in data.resource_metrics[0].scope_metrics if data else ():
        if scope.scope.name == package.__name__:
            for point in (
                point for series in scope.metrics if series.name == metric for point in series.data.data_points
            ):
                count = point.value if hasattr(point, "value") else point.count
                found[point.attributes["consumer"], point.attributes.get("outcome", "")] = count
    return found


def with_handler(package: ModuleType, handle: Any) -> None:
    module: Any = import_module(f"{package.__name__}.handlers.credit")
    module.handle = handle


def with_duplicates(count: int) -> list[str]:
    """Return `count` messages, plus redeliveries that make up 30% of the total."""
    random = Random(16)
    first = [f"m{number}" for number in range(count)]
    deliveries = first + random.choices(first, k=round(count * 3 / 7))
    random.shuffle(deliveries)
    return deliveries


def concurrency(url: URL) -> int:
    """Return the number of concurrent deliveries. SQLite serializes writers, which may time out."""
    return 1 if url.get_backend_name() == "sqlite" else 4


def deliver(package: ModuleType, url: URL, messages: list[str]) -> Counter[str]:
    """Deliver the messages, several at once, and count the outcomes."""
    engine = create_engine(url)
    sessions = sessionmaker(engine)
    with_handler(package, lambda session, message: session.execute(shop.credit(message)) and None)

    def consume(message: str) -> str:
        return str(package.consume_credit(sessions, package.MessageKey(message_id=message), message).outcome.name)

    with ThreadPoolExecutor(concurrency(url)) as pool:
        outcomes = Counter(pool.map(consume, messages))
    engine.dispose()
    return outcomes


def deliver_async(package: ModuleType, url: URL, messages: list[str]) -> Counter[str]:
    """Deliver the messages concurrently with the async runtime, and count the outcomes."""

    async def apply(session: Any, message: str) -> None:
        await session.execute(shop.credit(message))

    async def consume(sessions: Any, message: str, free: asyncio.Semaphore) -> str:
        async with free:
            handled = await package.consume_credit(sessions, package.MessageKey(message_id=message), message)
            return str(handled.outcome.name)

    async def deliver_all() -> Counter[str]:
        engine, free = create_async_engine(url), asyncio.Semaphore(concurrency(url))
        try:
            return Counter(
                await asyncio.gather(*(consume(async_sessionmaker(engine), message, free) for message in messages))
            )
        finally:
            await engine.dispose()

    with_handler(package, apply)
    return asyncio.run(deliver_all())


def ledger(engine: Engine, package: ModuleType) -> tuple[int, int]:
    """Count the effects and markers."""
    with engine.connect() as connection:
        effects = connection.scalar(select(func.count()).select_from(shop.credits))
        markers = connection.scalar(select(func.count()).select_from(package.runtime.INBOX.table))
    return effects or 0, markers or 0


@pytest.mark.parametrize("api", ["sync", "async"])
def test_metrics_match_the_database(engine_url: URL, api: str, reader: Any) -> None:
    kind = engine_url.get_backend_name()
    package = generated(f"{SPEC}api: {api}\n# {engine_url.drivername}")
    engine = create_engine(engine_url)
    with engine.begin() as connection:
        shop.create_tables(connection, package)
    messages = with_duplicates(MESSAGES)
    before = metric_counts(reader, package, "inbox_messages_total")
    if api == "sync":
        outcomes = deliver(package, engine_url, messages)
    else:
        pytest.importorskip(ASYNC_DRIVERS[kind].partition("+")[2])
        outcomes = deliver_async(package, engine_url.set(drivername=ASYNC_DRIVERS[kind]), messages)
    counted = metric_counts(reader, package, "inbox_messages_total") - before
    assert counted == {("crediting", name.lower()): count for name, count in outcomes.items()}
    assert metric_counts(reader, package, "inbox_message_duration_seconds").total() >= counted.total() == len(messages)
    assert ledger(engine, package) == (MESSAGES, MESSAGES)
    assert counted["crediting", "processed"] == MESSAGES
    assert counted["crediting", "duplicate"] == len(messages) - MESSAGES
    engine.dispose()


@pytest.fixture
def sessions(sqlite_url: URL) -> Any:
    return sessionmaker(create_engine(sqlite_url))


def prepared(sessions: Any, spec: str = SPEC) -> ModuleType:
    package = generated(spec)
    with sessions.begin() as session:
        shop.create_tables(session.connection(), package)
    return package


def test_outcomes_are_logged_without_opentelemetry(
    sessions: Any, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    for part in ("metrics", "trace"):
        monkeypatch.setitem(sys.modules, f"opentelemetry.{part}", None)
    package = prepared(sessions, f"{SPEC}# without")
    assert package.telemetry.TELEMETRY.metrics is package.telemetry.TELEMETRY.trace is None
    with_handler(package, lambda session, message: None)
    with caplog.at_level(logging.INFO, package.__name__):
        for _ in range(2):
            package.consume_credit(sessions, package.MessageKey(message_id="4711"), {"card": "secret"})
    records: list[Any] = caplog.records
    assert [(record.consumer, record.outcome, record.key) for record in records] == [
        ("crediting", outcome, {"message_id": "4711"}) for outcome in ("processed", "duplicate")
    ]
    assert all(0 < record.seconds < 60 for record in records)
    assert "secret" not in caplog.text and "credit: duplicate in 0." in caplog.text


def test_exceptions_are_counted(sessions: Any, reader: Any, caplog: pytest.LogCaptureFixture) -> None:
    package = prepared(sessions, f"{SPEC}# raises")

    def handle(session: Any, message: BaseException) -> None:
        raise message

    with_handler(package, handle)
    caplog.set_level(logging.INFO, package.__name__)
    errors = (
        (LookupError("secret"), "failed"),
        (asyncio.CancelledError(), "failed"),
        (TimeoutError("QueuePool"), "failed"),
        (package.RefusedWithoutMarker(), "failed"),
    )
    for error, _ in errors:
        with pytest.raises(type(error)):
            package.consume_credit(sessions, package.MessageKey(message_id="a"), error)
    with sessions.begin() as session:
        package.runtime.INBOX.table.drop(session.connection())
    with pytest.raises(Exception, match="no such table"):
        package.consume_credit(sessions, package.MessageKey(message_id="a"), None)
    assert metric_counts(reader, package, "inbox_messages_total") == {
        ("crediting", "failed"): 4,
        ("crediting", "transient"): 1,
    }
    assert metric_counts(reader, package, "inbox_refused_without_marker_total") == {("crediting", ""): 1}
    assert "secret" not in caplog.text


def test_each_delivery_of_a_batch_is_counted(sessions: Any, reader: Any) -> None:
    package = prepared(sessions, SPEC.replace("{stored_as: crediting}", "{stored_as: crediting, batch: each}"))

    def handle(session: Any, message: str) -> None:
        if message == "c":
            raise LookupError

    with_handler(package, handle)
    batch = [(package.MessageKey(message_id=name), name) for name in "abcda"]
    package.consume_credit_batch(sessions, batch)
    ends = {"processed": 3, "duplicate": 1, "failed": 1}
    assert metric_counts(reader, package, "inbox_messages_total") == {
        ("crediting", name): n for name, n in ends.items()
    }
    with sessions.begin() as session:
        package.runtime.INBOX.table.drop(session.connection())
    with pytest.raises(Exception, match="no such table"):
        package.consume_credit_batch(sessions, batch)
    assert metric_counts(reader, package, "inbox_messages_total")["crediting", "transient"] == len(batch)


def test_current_span_gets_the_outcome(sessions: Any) -> None:
    pytest.importorskip("opentelemetry.sdk")
    from opentelemetry.sdk.trace import TracerProvider

    package = prepared(sessions, f"{SPEC}# span")
    with_handler(package, lambda session, message: None)
    with TracerProvider().get_tracer("tests").start_as_current_span("deliver") as span:
        package.consume_credit(sessions, package.MessageKey(message_id="a"), None)
    assert dict(getattr(span, "attributes", {})) == {"inbox.consumer": "crediting", "inbox.outcome": "processed"}


def test_telemetry_is_generated_only_on_request() -> None:
    assert not hasattr(generated(), "telemetry")


def test_stats_for_prometheus(
    sessions: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    letters = "broker: {kind: none, max_deliveries: 5}\nretention: 30d\ndead_letters: true\n"
    package = prepared(sessions, SPEC + letters)
    with_handler(package, lambda session, message: None)
    for message in "ab":
        package.consume_credit(sessions, package.MessageKey(message_id=message), None)
    package.record_failure(sessions, "credit", package.MessageKey(message_id="c"), b"", {}, LookupError())
    result = caller(monkeypatch, capsys)(package, sessions.kw["bind"].url, "stats", "--prometheus")
    assert (result.code, result.out.count("# TYPE")) == (0, 4)
    assert 'inbox_alerts{inbox="orders",consumer="crediting"} 0\n' in result.out
    assert 'inbox_markers{inbox="orders",consumer="crediting"} 2\n' in result.out
    assert 'inbox_dead_letters{inbox="orders",consumer="crediting",state="failing"} 1\n' in result.out
