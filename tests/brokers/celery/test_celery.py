"""Celery's task options, retries and chains. `tests/brokers/contract` covers what all transports share."""

import importlib
import json
import os
import signal
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from urllib.parse import urlsplit
from uuid import UUID

import pytest
from celery.exceptions import Ignore, Reject, Retry
from kombu import Connection, Queue
from sqlalchemy import Engine, text
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.brokers.celery.tasks import read_request
from tests.brokers.transport.celery_worker import SPEC, Tasks, messages, unreachable_backend
from tests.brokers.transport.fault_proxy import FaultProxy
from tests.brokers.transport.frameworks import FrameworkWorker, connections
from tests.brokers.transport.rabbitmq import URL as RABBITMQ
from tests.brokers.transport.work import package
from tests.brokers.transport.workers import TIMEOUT_SECONDS, WorkerLauncher, wait_until
from tests.conftest import missing
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import Change
from tests.support.other_versions import installed
from tests.support.spans import headers_of, record_spans

REDIS = os.environ.get("INBOXGEN_TEST_REDIS_URL", "redis://127.0.0.1:6379/0")


@pytest.fixture(scope="module")
def launcher() -> Iterator[WorkerLauncher]:
    with closing(WorkerLauncher(package(spec=SPEC), "tests.brokers.transport.celery_worker")) as launcher:
        yield launcher


@pytest.fixture
def engine(tmp_path: Path) -> Iterator[Engine]:
    """Provide a SQLite file with the inbox and the shop's tables."""
    with database("sqlite", package(spec=SPEC), tmp_path, "wal") as engine:
        yield engine


@pytest.fixture
def rabbitmq(engine: Engine) -> Iterator[Tasks]:
    yield from _target(RABBITMQ, engine)


@pytest.fixture
def redis(engine: Engine) -> Iterator[Tasks]:
    yield from _target(REDIS, engine)


def _target(url: str, engine: Engine) -> Iterator[Tasks]:
    try:
        Connection(url).connect()
    except Exception as error:
        missing(f"nothing at {url}: {error!r}")
    with messages(url, engine) as target:
        yield target


# Each worker failure, with the option that keeps Celery from acknowledging the message.
RULES = {
    "acknowledged late": ({"dies": True}, '"acks_late": True', '"acks_late": False'),
    "given back if its worker is lost": (
        {"dies": True},
        '"reject_on_worker_lost": True',
        '"reject_on_worker_lost": False',
    ),
    "given back if it takes too long": ({"seconds": 3}, '"acks_on_timeout": False', '"acks_on_timeout": True'),
}


@pytest.mark.parametrize("is_kept", [True, False])
@pytest.mark.parametrize("rule", RULES)
@pytest.mark.combine("rule", "is_kept")
def test_task_is_redelivered_when_its_process_dies(
    rule: str, is_kept: bool, launcher: WorkerLauncher, engine: Engine, redis: Tasks, tmp_path: Path
) -> None:
    """Only the pool process dies; its parent keeps the broker connection."""
    happens, option, broken = RULES[rule]
    made = package(*(() if is_kept else (Change("_core/brokers/celery/tasks", option, broken),)), spec=SPEC).__name__
    redis.send({"id": "m", **happens})
    worker = FrameworkWorker(
        launcher, engine, redis.name, REDIS, tmp_path / "log", "--package", made, "--time-limit", "1"
    )
    if is_kept:
        wait_until(lambda: worker.output().count("[m] received") > 1, "its return")
    else:
        wait_until(lambda: not redis.count(), "its loss")
    worker.end(signal.SIGKILL)


@pytest.mark.parametrize("version", ["5.4.0", "5.6.3"])
def test_older_celery_redelivers_an_interrupted_task(version, pytestconfig, engine, rabbitmq, tmp_path):
    """The worker cannot know at startup that a producer will pass a time limit."""
    folder = installed(pytestconfig, f"celery-{version}", f"celery=={version}")
    with closing(WorkerLauncher(package(spec=SPEC), "tests.brokers.transport.celery_worker", folder)) as launcher:
        rabbitmq.send({"id": "exits", "dies alone": True})
        rabbitmq.send({"id": "hangs", "seconds": 60}, time_limit=1)
        worker = FrameworkWorker(launcher, engine, rabbitmq.name, RABBITMQ, tmp_path / "log")
        wait_until(lambda: worker.output().count("[exits] received") > 1, "the return of the task that exited")
        wait_until(lambda: worker.output().count("[hangs] received") > 1, "the return of the task that timed out")
        assert f"v{version}" in worker.output()
        worker.end(signal.SIGKILL)


def test_tasks_are_applied_while_the_result_backend_is_down(launcher, engine, rabbitmq, tmp_path):
    rabbitmq.send({"id": "retried", "fails": "once"})
    rabbitmq.send({"id": "plain"})
    with unreachable_backend() as settings:
        options = ("--settings", json.dumps(settings))
        worker = FrameworkWorker(launcher, engine, rabbitmq.name, RABBITMQ, tmp_path / "log", *options)
        wait_until(lambda: shop.count_credits(engine, "plain") == 1, "the plain task")
        wait_until(lambda: shop.count_credits(engine, "retried") == 1, "the retried task")
        worker.end(signal.SIGKILL)


def test_soft_time_limit_in_the_handler_is_retried(launcher, engine, rabbitmq, tmp_path):
    rabbitmq.send({"id": "m", "seconds": 60}, soft_time_limit=1)
    worker = FrameworkWorker(launcher, engine, rabbitmq.name, RABBITMQ, tmp_path / "log")
    wait_until(lambda: worker.output().count("[m] received") > 1, "its return")
    worker.end(signal.SIGKILL)
    assert shop.count_credits(engine, "m") == 0


def take(target: Tasks, engine: Engine, message: dict[str, Any], *changes: Change, **request: Any) -> None:
    """Run the task here, as a worker would."""
    if "orders.credit" not in target.app.tasks:
        made = package(*changes, spec=SPEC).__name__
        importlib.import_module(f"{made}.transport").add_tasks(target.app, sessionmaker(engine))
    task = target.app.tasks["orders.credit"]
    came = {"exchange": "", "routing_key": target.name, "redelivered": False}
    task.push_request(id="m", called_directly=False, delivery_info=came, args=(), kwargs=message, **request)
    try:
        task.run(**message)
    finally:
        task.pop_request()


@pytest.mark.parametrize(("key", "effects"), [("request.id", 1), ("__import__('uuid').uuid4().hex", 2)])
def test_task_id_is_the_key(key: str, effects: int, engine: Engine, redis: Tasks) -> None:
    change = Change("_core/brokers/celery/tasks", '"message_id": request.id', f'"message_id": {key}')
    for _ in range(2):
        take(redis, engine, {"id": "m"}, change)
    assert shop.count_credits(engine, "m") == effects


def test_task_can_run_eagerly(engine: Engine, redis: Tasks) -> None:
    """Applications use `task_always_eager` in their own tests."""
    importlib.import_module(f"{package(spec=SPEC).__name__}.transport").add_tasks(redis.app, sessionmaker(engine))
    redis.app.tasks["orders.credit"].apply(kwargs={"id": "m"}, task_id="m", throw=True)
    assert shop.count_credits(engine, "m") == 1


def test_dead_letter_stops_the_chain(engine: Engine, redis: Tasks) -> None:
    with pytest.raises(Ignore):
        take(redis, engine, {"id": "m", "fails": "always"}, Change("failures", "MAX_FAILURES = 5", "MAX_FAILURES = 1"))
    assert redis.dead() == ["m"]


def test_retry_keeps_the_id_and_does_not_expire(engine: Engine, rabbitmq: Tasks) -> None:
    """It also drops x-death, from which RabbitMQ would infer a dead-letter cycle."""
    came = {"retries": 9, "expires": "2026-01-01T00:00:00+00:00", "headers": {"tenant": "a", "x-death": []}}
    with pytest.raises(Retry):
        take(rabbitmq, engine, {"id": "m", "fails": "always"}, **came)
    (headers,) = rabbitmq.take()
    assert (headers["id"], headers["tenant"], headers["x-inbox-attempts"]) == ("m", "a", 1)
    assert headers["eta"] and not headers["expires"] and "x-death" not in headers


def test_task_is_requeued_if_its_retry_is_rejected(engine: Engine, rabbitmq: Tasks, caplog) -> None:
    full = Queue(rabbitmq.name, queue_arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
    rabbitmq.app.conf.task_queues = [full]
    rabbitmq.send({"id": "another"})
    with pytest.raises(Reject) as raised:
        take(rabbitmq, engine, {"id": "m", "fails": "always"})
    assert raised.value.requeue
    assert "credit, m: requeued: " in caplog.text


class LosesFirstPublish(FaultProxy):
    """Discards the first message, so that its publisher waits for the confirmation."""

    BASIC_PUBLISH = bytes([0, 60, 0, 40])
    has_discarded = False

    def rewrite(self, data: bytes, to_client: bool) -> bytes:
        if to_client or self.has_discarded or self.BASIC_PUBLISH not in data:
            return data
        self.has_discarded = True
        return b""


class SilentAtFirstPublish(LosesFirstPublish):
    """Also discards all later data of that connection."""

    def rewrite(self, data: bytes, to_client: bool) -> bytes:
        if not (forwarded := super().rewrite(data, to_client)):
            self.silence()
        return forwarded


def test_retry_replaces_a_silent_connection(engine: Engine, rabbitmq: Tasks, monkeypatch) -> None:
    monkeypatch.setattr(f"{package(spec=SPEC).__name__}._core.brokers.celery.tasks.CONFIRM_SECONDS", 1)
    server = urlsplit(RABBITMQ)
    with ThreadPoolExecutor(1) as threads, closing(SilentAtFirstPublish(server.hostname, server.port)) as proxy:
        rabbitmq.app.conf.broker_write_url = proxy.over(RABBITMQ)
        attempt = threads.submit(take, rabbitmq, engine, {"id": "m", "fails": "always"})
        assert isinstance(attempt.exception(TIMEOUT_SECONDS), Retry)
    assert proxy.has_discarded
    assert {headers["id"] for headers in rabbitmq.take()} == {"m"}


def test_soft_time_limit_during_a_retry_requeues_the_task(launcher, engine, rabbitmq, tmp_path):
    rabbitmq.send({"id": "m", "fails": "once"}, soft_time_limit=2)
    server = urlsplit(RABBITMQ)
    with closing(LosesFirstPublish(server.hostname, server.port)) as proxy:
        options = ("--settings", json.dumps({"broker_write_url": proxy.over(RABBITMQ)}))
        worker = FrameworkWorker(launcher, engine, rabbitmq.name, RABBITMQ, tmp_path / "log", *options)
        wait_until(lambda: shop.count_credits(engine, "m") == 1, "the second attempt")
        worker.end(signal.SIGKILL)
    assert "Soft time limit" in worker.output()
    assert "credit, m: requeued: " in worker.output()


def test_no_two_processes_share_a_connection(rabbitmq: Tasks, tmp_path: Path) -> None:
    """This holds even if the parent connected before the fork."""
    with database("postgresql", package(spec=SPEC), tmp_path) as engine:
        sessions = sessionmaker(engine)
        importlib.import_module(f"{package(spec=SPEC).__name__}.transport").add_tasks(rabbitmq.app, sessions)
        before, child, after = connections(sessions)
        assert before == after != child


def test_a_chain_keeps_its_fields(engine, redis):
    importlib.import_module(f"{package(spec=SPEC).__name__}.transport").add_tasks(redis.app, sessionmaker(engine))
    task = redis.app.tasks["orders.credit"]
    (task.s(id="first") | task.s(id="second")).apply()
    assert shop.count_credits(engine, "second") == 1
    task.apply(args=[0], kwargs={"id": "third"})
    with engine.connect() as connection:
        assert json.loads(connection.scalar(text("SELECT body FROM orders_dead_letters"))) == [[0], {"id": "third"}]


def test_deserialized_arguments_become_json_text():
    request = SimpleNamespace(id="m", headers=None, delivery_info={})
    delivery = read_request(request, {"order": UUID(int=1), "amount": Decimal("1.10"), "scan": b"\xff"})
    assert json.loads(delivery.body) == {"order": str(UUID(int=1)), "amount": "1.10", "scan": "/w=="}


def test_a_task_continues_its_trace(engine, redis, monkeypatch):
    traced = package(spec=f"{SPEC}\ntelemetry: true\n")
    _, spans = record_spans(traced, monkeypatch)
    importlib.import_module(f"{traced.__name__}.transport").add_tasks(redis.app, sessionmaker(engine))
    take(redis, engine, {"id": "m"}, headers=headers_of(1))
    [span] = spans()
    assert (span.context.trace_id, span.attributes["inbox.outcome"]) == (1, "processed")
    assert span.attributes["messaging.destination.name"] == redis.name
