"""Dramatiq's limits, callbacks and pipelines. `tests/brokers/contract` covers what all transports share."""

import importlib
import logging
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, date, datetime, time
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock
from uuid import UUID

import pytest
from dramatiq import PickleEncoder, actor, pipeline
from dramatiq.brokers.rabbitmq import RabbitmqBroker
from dramatiq.brokers.stub import StubBroker
from dramatiq.middleware import Pipelines, TimeLimitExceeded
from sqlalchemy import Engine, NullPool
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.brokers.dramatiq.messages import track_delivery
from tests.brokers.transport.blocking import async_url
from tests.brokers.transport.dramatiq_worker import SPEC, Queue, application, messages, working
from tests.brokers.transport.rabbitmq import URL
from tests.brokers.transport.work import package
from tests.brokers.transport.workers import wait_until
from tests.conftest import missing
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import Change, environment

pytestmark = pytest.mark.filterwarnings("ignore:BlockingConnection is deprecated")


@pytest.fixture
def engine(tmp_path: Path) -> Iterator[Engine]:
    """Provide a SQLite file with the inbox and the shop's tables."""
    with database("sqlite", package(spec=SPEC), tmp_path, "wal") as engine:
        yield engine


@pytest.fixture
def target(engine: Engine) -> Iterator[Queue]:
    try:
        RabbitmqBroker(url=URL).connection.close()
    except Exception as error:
        missing(f"no RabbitMQ at {URL}: {error!r}")
    with messages(URL, engine) as target:
        yield target


def broker(target: Queue, engine: Engine, *changes: Change, **limits: float) -> Any:
    return application(URL, target.name, package(*changes, spec=SPEC).__name__, sessionmaker(engine), **limits)


# Dramatiq moves an expired message to its dead-letter queue, which `count` includes.
KEEPS_AGE_LIMIT = Change("_core/brokers/dramatiq/actors", '"max_age", ', "")


@pytest.mark.parametrize(("change", "effects"), [((), 1), ((KEEPS_AGE_LIMIT,), 0)])
def test_age_limit_is_disabled(change: tuple[Change, ...], effects: int, engine: Engine, target: Queue) -> None:
    target.send({"id": "m"})
    with working(broker(target, engine, *change)):
        wait_until(lambda: target.count() if not effects else shop.count_credits(engine, "m"), "its end")
    assert (shop.count_credits(engine, "m"), target.count()) == (effects, 1 - effects)


def test_failed_enqueue_keeps_the_callback(engine: Engine, target: Queue, monkeypatch: pytest.MonkeyPatch) -> None:
    """The success callback runs only after the retry has been applied."""
    made = broker(target, engine)
    enqueue, errors = made.enqueue, [OSError("no more connections")]

    def fail_once(*arguments: Any, **options: Any) -> Any:
        if errors:
            raise errors.pop()
        return enqueue(*arguments, **options)

    monkeypatch.setattr(made, "enqueue", fail_once)
    followed: list[int] = []
    follow = actor(broker=made, actor_name="next", queue_name=target.name, max_age=None)
    follow(lambda *_: followed.append(shop.count_credits(engine, "kept")))
    target.send({"id": "kept", "fails": "once"}, on_success="next")
    with working(made):
        wait_until(lambda: followed, "what follows")
        target.send({"fails": "always"}, None, on_success="next")
        wait_until(target.dead, "a dead letter")
        wait_until(target.is_empty, "an empty queue")
    assert not errors and followed == [1]


@pytest.mark.parametrize("error", [OSError, TimeLimitExceeded])
def test_a_message_that_cannot_be_enqueued_is_retried_in_place(engine, target, monkeypatch, error):
    def reject(*_, **__):
        raise error

    rejecting = broker(target, engine)
    monkeypatch.setattr(rejecting, "enqueue", reject)
    target.send({"id": f"in-place-{error.__name__}", "fails": "once"})
    with working(rejecting):
        wait_until(lambda: shop.count_credits(engine, f"in-place-{error.__name__}"), "the second attempt")
    assert (target.count(), target.dead()) == (0, [])


def test_time_limit_counts_as_a_failure(engine: Engine, target: Queue) -> None:
    target.send({"id": "m", "seconds": 60})
    with working(broker(target, engine, Change("failures", "MAX_FAILURES = 5", "MAX_FAILURES = 1"), time_limit=1)):
        wait_until(target.dead, "a dead letter")
    assert_time_limit_is_recorded(engine)


def test_time_limit_cancels_an_async_handler(engine, target):
    generated = package(Change("failures", "MAX_FAILURES = 5", "MAX_FAILURES = 1"), spec=SPEC + "api: async\n")
    sessions = async_sessionmaker(create_async_engine(async_url(engine.url), poolclass=NullPool))
    target.send({"id": "m", "seconds": 600})
    with working(application(URL, target.name, generated.__name__, sessions, time_limit=1)):
        wait_until(target.dead, "a dead letter")
    assert_time_limit_is_recorded(engine)


def assert_time_limit_is_recorded(engine):
    assert not shop.count_credits(engine, "m")
    with engine.connect() as connection:
        row = connection.exec_driver_sql("SELECT attempts, reason, error FROM orders_dead_letters").one()
    assert row == (1, "failed", "Dramatiq's time limit was exceeded\ncaused by TimeLimitExceeded")


def test_publisher_confirms_are_required(engine: Engine) -> None:
    transport = importlib.import_module(f"{package(spec=SPEC).__name__}.transport")
    with pytest.raises(ValueError, match="confirm_delivery=True"):
        transport.add_actors(RabbitmqBroker(url=URL), sessionmaker(engine))


def test_actors_log_under_the_transport_module(engine: Engine) -> None:
    transport = importlib.import_module(f"{package(spec=SPEC).__name__}.transport")
    transport.add_actors(stub := StubBroker(), sessionmaker(engine))
    assert stub.get_actor("orders.credit").logger.name == f"{transport.__name__}.orders.credit"


def test_no_two_processes_share_a_connection(tmp_path: Path) -> None:
    """Each `dramatiq` process imports the application, and so creates its own engine."""
    with database("postgresql", package(spec=SPEC), tmp_path) as engine:
        (tmp_path / "app.py").write_text(f"""
import os
from dramatiq.brokers.stub import StubBroker
from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker
from {package(spec=SPEC).__name__}.transport import add_actors

sessions = sessionmaker(create_engine({engine.url.render_as_string(hide_password=False)!r}))
add_actors(broker := StubBroker(), sessions)
with sessions() as session:
    print("connection", session.scalar(text("SELECT pg_backend_pid()")), flush=True)
""")
        command = [sys.executable, "-m", "dramatiq", "app:broker", "--processes", "2", "--threads", "1"]
        log = tmp_path / "log"
        with (
            log.open("w") as output,
            subprocess.Popen(command, cwd=tmp_path, env=environment(tmp_path), stdout=output, stderr=output) as process,
        ):
            wait_until(lambda: log.read_text().count("ready for action") == 2, "two processes")
            process.terminate()
        connection_lines = {line for line in log.read_text().splitlines() if "connection" in line}
        assert len(connection_lines) == 2


def test_a_pipeline_keeps_its_fields(engine, target):
    made = broker(target, engine)
    made.add_middleware(Pipelines())
    second = made.get_actor("orders.credit").message(id="second")
    target.send({"id": "first"}, pipe_target=second.asdict())
    with working(made):
        wait_until(lambda: target.dead() or shop.count_credits(engine, "second"), "the second step")
    assert (shop.count_credits(engine, "second"), target.dead()) == (1, [])


def test_a_pipeline_is_applied_once_each_time_that_it_is_built(engine, target):
    """Its messages get their ids when they are built, so running it again is a resend."""
    made = broker(target, engine)
    made.add_middleware(Pipelines())
    credit = made.get_actor("orders.credit")
    with working(made):
        for _ in range(2):
            pipeline([credit.message(id="first"), credit.message(id="second")], broker=made).run().run()
        credit.send(id="end")
        wait_until(lambda: shop.count_credits(engine, "end"), "the first steps")
        credit.send(id="very end")
        wait_until(lambda: shop.count_credits(engine, "very end"), "the second steps")
    assert [shop.count_credits(engine, step) for step in ("first", "second")] == [2, 2]


TYPED_SPEC = SPEC.replace("[credit, email]", "{credit: {handles: Credit}, email: {handles: Credit}}") + """
messages:
  Credit: {account: uuid, day: date, sent: datetime, local: datetime, opens: text, amounts: [decimal], seal: bytes}
"""


@pytest.fixture
def pickled(monkeypatch):
    """Use an encoder that restores objects. Dramatiq's default one rejects them when they are sent."""
    monkeypatch.setattr("dramatiq.message.global_encoder", PickleEncoder())


def test_restored_values_reach_the_handler(engine, target, pickled, monkeypatch):
    fields = {
        "account": UUID("407f3fae-fc59-499e-84cb-552fc3c933bc"),
        "day": date(2024, 2, 29),
        "sent": datetime(2024, 2, 29, 23, 59, 59, 123456, UTC),
        "local": datetime(2024, 2, 29, 12),
        "opens": time(8, 30, 0, 1),
        "amounts": [Decimal("12345678901234567890.01"), Decimal("1E-30")],
        "seal": bytes(range(256)),
    }
    name, received = package(spec=TYPED_SPEC).__name__, []
    monkeypatch.setattr(f"{name}.handlers.credit.handle", lambda session, message: received.append(message))
    target.send(fields, "m")
    with working(application(URL, target.name, name, sessionmaker(engine))):
        wait_until(lambda: received, "the handler")
    (message,) = received
    values = {field: getattr(message, field) for field in fields}
    assert values | {"opens": time.fromisoformat(message.opens)} == fields  # A spec has no type for a time.
    assert (target.count(), target.dead()) == (0, [])


@pytest.mark.parametrize("value", [SimpleNamespace(amount=1), {1, 2}], ids=["object", "set"])
def test_any_other_object_stays_in_the_broker(engine, target, pickled, caplog, value):
    target.send({"id": "m", "orders": [value]})
    with working(broker(target, engine)):
        wait_until(lambda: f"type {type(value).__name__} has no JSON form" in caplog.text, "the error")
    wait_until(lambda: target.count() == 1, "the message's return")
    assert (shop.count_credits(engine, "m"), target.dead()) == (0, [])


def test_calling_an_actor_directly_is_an_error(engine):
    transport = importlib.import_module(f"{package(spec=SPEC).__name__}.transport")
    transport.add_actors(stub := StubBroker(), sessionmaker(engine))
    with pytest.raises(RuntimeError, match=r"Use send\(\)"):
        stub.get_actor("orders.credit")(id="m")


def test_full_redis_server_does_not_stop_a_message(caplog):
    full = Mock()
    full.client.set.side_effect = OSError("OOM command not allowed")
    message = SimpleNamespace(options={"redis_message_id": "copy"})
    with track_delivery(full, message, logging.getLogger(__name__)) as is_redelivered:
        assert is_redelivered is None
    assert "cannot detect a redelivery" in caplog.text
