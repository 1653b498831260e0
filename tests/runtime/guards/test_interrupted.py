"""Exceptions that a signal handler raises inside a driver call, such as a task queue's soft time limit."""

import gc
import random
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from time import perf_counter
from types import FrameType
from uuid import uuid4

import pytest
from sqlalchemy import Engine, ExceptionContext, create_engine, event, select, text
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.pool import QueuePool

from tests.runtime.guards.conftest import SYNC_DRIVERS, DriverCase
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, apply, rolled_back
from tests.support.generated import SYNC, generated
from tests.support.library import runtime_module

MESSAGES, MAX_ATTEMPTS = 40, 50
DONE = {"PROCESSED", "DUPLICATE"}


class TimeLimit(Exception):
    """An ordinary exception, which a handler may catch."""


def _raise(number: int, frame: FrameType | None) -> None:
    raise TimeLimit


@pytest.fixture
def signals(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    # The signal can arrive during a finalizer, or while pytest's own hook formats a finalizer's exception.
    monkeypatch.setattr(sys, "unraisablehook", sys.__unraisablehook__)
    before = signal.signal(signal.SIGALRM, _raise)
    yield
    signal.signal(signal.SIGALRM, before)


@contextmanager
def limit(seconds: float) -> Iterator[None]:
    """Raise TimeLimit inside the block when the time is up."""
    signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


def handle(session: Session, message: str) -> None:
    """Handle a message, catching TimeLimit and continuing."""
    apply(session, message)
    with suppress(TimeLimit), session.begin_nested():
        assert session.scalar(select(text("1"))) == 1
    assert session.scalar(select(text("2"))) == 2


def deliver_with_limit(counter: Counter, sessions: sessionmaker[Session], seconds: float) -> str:
    """Deliver once with a time limit, and return the name of the outcome or exception."""
    try:
        with limit(seconds):
            consume = counter.package.runtime.consume
            return str(consume(sessions, "credit", counter.key, counter.message, handle).outcome.name)
    except Exception as error:
        return type(error).__name__


def delivery_seconds(counter: Counter, sessions: sessionmaker[Session]) -> float:
    """Measure an uninterrupted delivery."""
    started = perf_counter()
    assert deliver_with_limit(replace(counter, message=uuid4().hex), sessions, 60) == "PROCESSED"
    return perf_counter() - started


# The state after an interruption depends on the driver, so one server for each driver is enough.
@pytest.mark.parametrize("driver_case", [name for name in SYNC_DRIVERS if not name.endswith("-mysql")], indirect=True)
@pytest.mark.usefixtures("signals")
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: SIGALRM")
@pytest.mark.filterwarnings("ignore:nested transaction already deassociated:sqlalchemy.exc.SAWarning")
def test_interruption_at_any_step_preserves_atomicity(driver_case: DriverCase) -> None:
    """Connections are pooled, so leftover state would reach the next delivery.

    The pool may overflow, because SQLAlchemy loses track of a connection when its own code is interrupted.
    """
    counter, drivername = driver_case
    url = counter.engine.url.set(drivername=drivername)
    # SQLAlchemy swallows exceptions while closing a cursor, and this driver then waits for rows forever.
    arguments = {"read_timeout": 2} if drivername.endswith("mysqlconnector") else {}
    engine = create_engine(url, connect_args=arguments, poolclass=QueuePool, pool_size=2, max_overflow=-1)
    sessions, moments = sessionmaker(engine), random.Random(drivername)
    replace(counter, message=uuid4().hex).deliver(sessions=sessions)  # the first one connects
    usual, statuses = min(delivery_seconds(counter, sessions) for _ in range(5)), []
    for _ in range(MESSAGES):
        mine = replace(counter, message=uuid4().hex)
        for attempt in range(1, MAX_ATTEMPTS):
            # Allow more time on each attempt, because it may have to reconnect.
            statuses.append(deliver_with_limit(mine, sessions, max(1e-5, moments.uniform(0, attempt * usual))))
            gc.collect(1)  # a connection that is in a cycle with the traceback keeps its locks
            if statuses[-1] in DONE:
                assert mine.result(statuses[-1]) in (PROCESSED, DUPLICATE), statuses
                break
        last = mine.deliver(sessions=sessions)
        if last.error and counter.package.classify(last.error).name == "TRANSIENT":
            last = mine.deliver(sessions=sessions)  # the pool may still hold the broken connection
        # The last interrupted attempt may have committed.
        assert last == DUPLICATE or (last == PROCESSED and statuses[-1] not in DONE), (last.error, statuses)
    # Some drivers wrap the exception in their own class.
    assert sum(status not in DONE for status in statuses) > MESSAGES / 4, statuses
    engine.dispose()


def _translate(context: ExceptionContext) -> None:
    raise LookupError from context.original_exception


@pytest.fixture(params=["behind ours", "ahead of ours"])
def translating(request: pytest.FixtureRequest, counter: Counter) -> Iterator[Counter]:
    """Install an application listener that translates every error, so that later listeners are not called."""
    event.listen(Engine, "handle_error", _translate)
    ahead = request.param == "ahead of ours"  # the package is imported after it
    yield replace(counter, package=generated(f"{SYNC}# {uuid4()}\n")) if ahead else counter
    event.remove(Engine, "handle_error", _translate)


@pytest.mark.parametrize("where", ["SELECT 1", "commit"])
def test_interrupted_connection_is_discarded(translating: Counter, where: str) -> None:
    """The driver's state is unknown, even if a listener translates the exception."""
    engine, discarded = create_engine(translating.engine.url), []

    @event.listens_for(engine, "do_execute")
    def interrupt(_: object, sql: str, *__: object) -> None:
        if sql == where:
            raise TimeLimit

    def commit() -> None:
        raise TimeLimit

    event.listen(engine, "invalidate", lambda driver, *_: discarded.append(driver))

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(text("SELECT 1"))
        hold = runtime_module(translating.package, "claims.hold").hold_of(session.connection())
        vars(hold)["_commit"] = commit  # A driver that is written in C cannot be patched.

    assert translating.deliver(handle, sessions=sessionmaker(engine)) == rolled_back("LookupError")
    assert len(discarded) == 1
    translating.assert_intact()
    engine.dispose()
