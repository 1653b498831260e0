# MIT License
#
# Copyright (c) 2026 The inboxgen authors
#
# Permission is hereby granted, free of charge, to any person obtaining a copy
# of this software and associated documentation files (the "Software"), to deal
# in the Software without restriction, including without limitation the rights
# to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
# copies of the Software, and to permit persons to whom the Software is
# furnished to do so, subject to the following conditions:
#
# The above copyright notice and this permission notice shall be included in all
# copies or substantial portions of the Software.
#
# THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
# IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
# FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
# AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
# LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
# OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
# SOFTWARE.
"""Tests that an application applies a message once, whatever happens to its delivery.

This module imports only SQLAlchemy and the standard library, so it can be copied into a project. The guide is
docs/route-test.md in inboxgen's repository.

A *step* is a statement or a commit. A *schedule* delivers a new message with one fault at one step, redelivers it as a
sender would, and compares the effects with those of a clean delivery.
"""

# This file must also run on Python releases without type parameters.
# ruff: noqa: UP046, UP047, RUF100

from __future__ import annotations

import asyncio
import contextvars
import copy
import inspect
import linecache
import math
import queue
import re
import sysconfig
import threading
import time
import traceback
from collections.abc import (
    Awaitable,
    Callable,
    Collection,
    Generator,
    Iterable,
    Mapping,
)
from concurrent.futures import Future, wait
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import partial
from numbers import Number
from pathlib import Path
from typing import Any, Generic, TypeVar
from weakref import WeakKeyDictionary

from sqlalchemy import (
    Connection,
    Engine,
    ExceptionContext,
    SingletonThreadPool,
    StaticPool,
    event,
    exc,
)

__all__ = ["CannotTest", "assert_applied_once", "assert_applied_once_async"]

_Message = TypeVar("_Message")

# After this many redeliveries without an acknowledgment, a message is stuck.
_REDELIVERIES = 3
# The second copy of a race is taken to be waiting for the first after this long in one statement, or outside any.
_BLOCKED_SECONDS = 0.25
_SILENT_SECONDS = 2.5
# If it does not reach the database within this time, something in the process keeps copies apart.
_ARRIVAL_SECONDS = 10
_POLL_SECONDS = 0.005

_COMMIT = "COMMIT"
# Each fails on the server, so the driver raises its own exception and the transaction is affected as usual.
_MYSQL_FAILURE = "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205, MESSAGE_TEXT = 'injected failure'"  # lock timeout
_FAILING_SQL = {
    "postgresql": "DO $$ BEGIN RAISE 'injected failure' USING ERRCODE = '57014'; END $$",  # statement timeout
    "mysql": _MYSQL_FAILURE,
    "mariadb": _MYSQL_FAILURE,
    "mssql": "THROW 50000, 'injected failure', 1",
}
_OTHER_FAILING_SQL = "SELECT * FROM injected_failure"
_LEADING_COMMENTS = re.compile(r"(\s|/\*.*?\*/|--[^\n]*)*", re.DOTALL)
# These are not steps, unless they only introduce a batch, as MariaDB's BEGIN NOT ATOMIC does.
_TRANSACTION_CONTROL = re.compile(
    r"(?is)(BEGIN|SAVE|SAVEPOINT|RELEASE|ROLLBACK|IF @@TRANCOUNT)\b(?!.*\b(INSERT|UPDATE|DELETE|MERGE|EXEC|CALL)\b)"
)
_READ = re.compile(r"(?i)(SELECT|SHOW|PRAGMA)\b")
# For the module of a test client, the option that stops it from raising the server's exceptions.
_RAISING_CLIENTS = {r"starlette\.testclient": "raise_server_exceptions", r"httpx\w*\..*asgi": "raise_app_exceptions"}
# A report names no line in these. `_core` is the runtime of a generated package.
_LIBRARY_FOLDERS = {"site-packages", "dist-packages", "sqlalchemy", "_core", "inboxgen_runtime"}
_NO_OVERLAP = (
    "No second copy reached the database while the first was paused. If an `async def` route has a sync session, use "
    "TestClient(app) without `with`, so that each request has its own event loop. Otherwise, disable the lock or "
    "enlarge the pool that keeps the copies apart. Pass skip=['race'] only if that also works across processes."
)
_RUNNING = threading.Lock()


class CannotTest(Exception):  # noqa: N818, RUF100
    """The test is set up so that passing would mean nothing. The message names the fix."""


class InjectedFailure(Exception):  # noqa: N818, RUF100
    """Raised inside the application, in place of a crash or of a failed call to another service."""


def assert_applied_once(
    *,
    new_message: Callable[[], _Message],
    deliver: Callable[[_Message], bool],
    effects: Callable[[_Message], object],
    skip: Collection[str] = (),
    timeout: float = 20,
) -> int:
    """Fail unless every fault leaves the same effects as a clean delivery. Return the number of schedules.

    The three functions run in other threads, and the deliveries really commit. Use a test database.

    Args:
        new_message: Commits any rows that a message needs, and returns a message with a new id.
        deliver: Calls the application, and returns True if it acknowledged the message. An exception counts as False.
        effects: Reads what that message has changed, as plain values without ids or times.
        skip: The faults to leave out: "twice", "race", "error", "exception", "crash" or "late crash".
        timeout: The limit for each call of those functions, in seconds.

    Raises:
        AssertionError: A message was lost, repeated or stuck.
        CannotTest: Passing would mean nothing, as under a fixture that rolls back.
    """
    __tracebackhide__ = True
    faults = _select_faults(skip)
    if not 0 < timeout < math.inf:
        raise ValueError(f"timeout must be a positive number of seconds, got {timeout!r}")
    with _intercepting() as listeners, closing(_Worker()) as helper:
        application = _Application(new_message, deliver, effects, timeout, listeners, helper)
        baseline = _measure_baseline(application)
        targets = [_Target(fault, index) for fault in faults for index in fault.indexes(baseline.steps)]
        if not targets:
            raise CannotTest("None of the remaining faults applies to this delivery. Skip fewer faults.")
        results = _run_schedules(application, baseline, targets)
    if results.failures:
        raise AssertionError(_report(results, len(targets), baseline))
    if not results.can_race:
        raise CannotTest(_NO_OVERLAP)
    return len(targets)


async def assert_applied_once_async(
    *,
    new_message: Callable[[], Awaitable[_Message]] | Callable[[], _Message],
    deliver: Callable[[_Message], Awaitable[bool]],
    effects: Callable[[_Message], object],
    skip: Collection[str] = (),
    timeout: float = 20,
) -> int:
    """Do the same as `assert_applied_once`, and await the functions' results on the caller's event loop."""
    __tracebackhide__ = True
    bridge = _LoopBridge(asyncio.get_running_loop())
    test = asyncio.create_task(
        asyncio.to_thread(
            assert_applied_once,
            new_message=partial(bridge.call, new_message),
            deliver=partial(bridge.call, deliver),
            effects=partial(bridge.call, effects),
            skip=skip,
            timeout=timeout,
        )
    )
    try:
        return await asyncio.shield(test)
    finally:
        # If this task was canceled, the thread must still end and remove its listeners.
        bridge.close()
        await asyncio.gather(test, return_exceptions=True)


# The faults. Each function delivers the schedule's message, and returns the last answer that a sender would get.


def _lose_acknowledgment(schedule: _Schedule) -> _Answer:
    worker = schedule.new_worker()
    schedule.deliver(worker)
    return schedule.redeliver(worker)


def _race_second_copy(schedule: _Schedule) -> _Answer:
    watch, worker = schedule.watch, schedule.new_worker()
    watch.strike_with(_State.PAUSED)
    first = schedule.start(worker)
    schedule.wait_until(first, lambda: watch.state is _State.PAUSED)
    watch.last_activity = time.monotonic()
    second = schedule.start(schedule.new_worker())
    schedule.wait_until(second, watch.is_second_copy_waiting)
    watch.state = _State.PASSING
    answers = [schedule.answer_of(first), schedule.answer_of(second)]
    return _ACKNOWLEDGED if all(answer.is_acknowledged for answer in answers) else schedule.redeliver(worker)


def _fail_step(schedule: _Schedule) -> _Answer:
    worker = schedule.new_worker()
    schedule.watch.strike_with(_State.FAILING)
    answer = schedule.deliver(worker)
    return answer if answer.is_acknowledged else schedule.redeliver(worker)


def _raise_after_write(schedule: _Schedule) -> _Answer:
    worker = schedule.new_worker()
    schedule.watch.strike_with(_State.RAISING)
    answer = schedule.deliver(worker)
    # The next message's commit stores whatever the failed delivery has left in a thread's session.
    schedule.answer_of(worker.start(schedule.application.deliver, schedule.next_message))
    return answer if answer.is_acknowledged else schedule.redeliver(worker)


def _crash_before_step(schedule: _Schedule) -> _Answer:
    return _crash(schedule, _State.DEAD)


def _crash_after_commit(schedule: _Schedule) -> _Answer:
    return _crash(schedule, _State.DYING_AFTER_COMMIT)


def _crash(schedule: _Schedule, state: _State) -> _Answer:
    schedule.watch.strike_with(state)
    schedule.deliver(schedule.new_worker())  # A dead process cannot answer.
    schedule.watch.drop_open_transactions()
    return schedule.redeliver(schedule.new_worker())


@dataclass(frozen=True)
class _Fault:
    """A way in which a delivery goes wrong. It is tried at each step whose SQL `applies_to` accepts."""

    name: str
    description: str
    play: Callable[[_Schedule], _Answer]
    applies_to: Callable[[str], bool] | None

    def indexes(self, steps: Iterable[str]) -> range:
        """Return the positions at which to try it, among the steps that it applies to."""
        return range(sum(map(self.applies_to, steps)) if self.applies_to else 1)


def _is_any_step(_sql: str) -> bool:
    return True


def _is_commit(sql: str) -> bool:
    return sql == _COMMIT


def _is_write(sql: str) -> bool:
    return not (_is_commit(sql) or _READ.match(sql))


_FAULTS = (
    _Fault("twice", "the acknowledgment is lost", _lose_acknowledgment, None),
    _Fault("race", "a second copy arrives before", _race_second_copy, _is_any_step),
    _Fault("error", "the database fails", _fail_step, _is_any_step),
    _Fault("exception", "the application raises after", _raise_after_write, _is_write),
    _Fault("crash", "the process dies before", _crash_before_step, _is_any_step),
    _Fault("late crash", "the process dies just after", _crash_after_commit, _is_commit),
)


def _select_faults(skip: Collection[str]) -> list[_Fault]:
    names = [fault.name for fault in _FAULTS]
    if not set(skip) < set(names):
        raise ValueError(f"skip must be a list of some, but not all, of {names}, got {skip!r}")
    return [fault for fault in _FAULTS if fault.name not in skip]


@dataclass(frozen=True)
class _Target:
    """A fault, and its position among the steps that it applies to."""

    fault: _Fault
    index: int


# Intercepting the application's statements


class _State(Enum):
    """What happens to the next step."""

    COUNTING = auto()  # It is recorded, and the fault strikes if it is the target.
    PAUSED = auto()  # The first copy waits at the target, and the steps of the second pass.
    FAILING = auto()  # It fails on the server.
    RAISING = auto()  # It succeeds, and then an exception is raised.
    DYING_AFTER_COMMIT = auto()  # It commits, and then the state is DEAD.
    DEAD = auto()  # It fails and its connection is closed, and so do all later ones.
    PASSING = auto()  # The fault is over.


@dataclass(frozen=True)
class _Step:
    """A step's number in its delivery, and the application's lines that led to it."""

    number: int
    sql: str
    location: str


class _Watch:
    """Follows the steps of one schedule, and injects its fault."""

    def __init__(self, target: _Target | None) -> None:
        self.state = _State.COUNTING
        self.steps: list[str] = []
        self.struck: _Step | None = None
        self.earlier_commit: _Step | None = None  # The last one before `struck`.
        self.has_overlapped = False
        self.last_activity = 0.0
        # Whether each connection is in a statement. A strong reference would keep an abandoned transaction open.
        self.is_executing: WeakKeyDictionary[Connection, bool] = WeakKeyDictionary()
        self._target = target
        self._state_at_target: _State | None = None
        self._paused_driver: object = None

    def strike_with(self, state: _State) -> None:
        """Choose the state that begins at the target."""
        self._state_at_target = state

    def before_step(self, connection: Connection, sql: str) -> bool:
        """Record a step, and pause if it is a race's target. Return whether it must fail."""
        self.last_activity = time.monotonic()
        self.is_executing[connection] = False
        if self.state is _State.PAUSED:
            self._note_second_copy(connection)
        elif self.state is _State.COUNTING and not _TRANSACTION_CONTROL.match(sql):
            self._count(connection, sql)
        if self.state is _State.FAILING:
            self.state = _State.PASSING
            return True
        if self.state is _State.DYING_AFTER_COMMIT:
            self.state = _State.DEAD
            connection.connection.commit()
        return self.state is _State.DEAD

    def is_second_copy_waiting(self) -> bool:
        """Guess whether the second copy of a race is waiting for the first. A wrong guess can only hide a race."""
        limit = _BLOCKED_SECONDS if any(self.is_executing.copy().values()) else _SILENT_SECONDS
        return time.monotonic() - self.last_activity > (limit if self.has_overlapped else _ARRIVAL_SECONDS)

    def drop_open_transactions(self) -> None:
        """Close the connections that deliveries have left in a transaction, as the end of a process would."""
        for connection, is_executing in self.is_executing.copy().items():
            # Only its event loop can close an async connection.
            if connection.in_transaction() and not (is_executing or connection.dialect.is_async):
                _roll_back(connection)
                connection.invalidate()

    def _count(self, connection: Connection, sql: str) -> None:
        self.steps.append(sql)
        if self._state_at_target and self._has_reached_target():
            self.struck = _Step(len(self.steps), sql, _locate(connection))
            self._paused_driver = connection.connection.dbapi_connection
            self.state = self._state_at_target
            while self.state is _State.PAUSED:
                _sleep(connection)
        elif _is_commit(sql):
            self.earlier_commit = _Step(len(self.steps), sql, _locate(connection))

    def _has_reached_target(self) -> bool:
        # Only steps of the fault's own kind count, because a new connection can add statements to a delivery.
        return self._target is not None and self._target.index in self._target.fault.indexes(self.steps)

    def _note_second_copy(self, connection: Connection) -> None:
        self.has_overlapped = True
        if connection.connection.dbapi_connection is self._paused_driver:
            raise CannotTest("Two deliveries shared one connection. Give each delivery its own session.")


def _roll_back(connection: Connection) -> None:
    """End the server's transaction. Closing is not enough: SQLite keeps its locks while any cursor is referenced."""
    with suppress(Exception):  # The connection may be broken already.
        connection.connection.rollback()


def _sleep(connection: Connection) -> None:
    """Wait briefly, without blocking the event loop of an async connection."""
    driver: Any = connection.connection.dbapi_connection

    async def sleep_on_loop(_: object) -> None:
        await asyncio.sleep(_POLL_SECONDS)

    if connection.dialect.is_async:
        driver.run_async(sleep_on_loop)
    else:
        time.sleep(_POLL_SECONDS)


class _Listeners:
    """Passes the events of every engine to the current watch. Each public method has its event's name."""

    def __init__(self) -> None:
        self.watch: _Watch | None = None
        # This is kept because the application can catch the exception.
        self.refusal: CannotTest | None = None

    def before_cursor_execute(
        self, conn: Connection, cursor: object, statement: str, parameters: object, context: object, executemany: bool
    ) -> tuple[str, object]:
        """Replace a statement that must fail."""
        watch = self.watch
        if self._must_fail(conn, _LEADING_COMMENTS.sub("", statement, count=1)):
            statement = _FAILING_SQL.get(conn.dialect.name, _OTHER_FAILING_SQL)
            parameters = [()] if executemany and isinstance(parameters, list) else ()
        if watch:
            watch.is_executing[conn] = True
        return statement, parameters

    def after_cursor_execute(self, conn: Connection, cursor: Any, *_: object) -> None:
        """Raise the exception that follows a successful write."""
        if watch := self.watch:
            watch.is_executing[conn] = False
            if watch.state is _State.RAISING:
                watch.state = _State.PASSING
                if cursor.description:  # Unread rows would block the connection on some drivers.
                    cursor.fetchall()
                raise InjectedFailure("a call to another service has failed")

    def commit(self, conn: Connection) -> None:
        """Undo the transaction of a commit that must fail."""
        watch = self.watch
        if conn.invalidated or not self._must_fail(conn, _COMMIT):
            return
        _roll_back(conn)  # SQLAlchemy sends no ROLLBACK after a failed commit.
        if watch and watch.state is _State.DEAD:
            conn.invalidate()
        raise exc.OperationalError(_COMMIT, None, InjectedFailure("injected failure"))

    def handle_error(self, context: ExceptionContext) -> None:
        """Have SQLAlchemy close the connection of a dead process, which releases its locks."""
        watch = self.watch
        if watch and context.connection is not None:
            watch.is_executing[context.connection] = False
            if watch.state is _State.DEAD:
                _roll_back(context.connection)
                # These are documented as writable, but SQLAlchemy 2.0 declares empty __slots__.
                writable: Any = context
                writable.is_disconnect = True
                writable.invalidate_pool_on_disconnect = False

    def _must_fail(self, connection: Connection, sql: str) -> bool:
        watch = self.watch
        try:
            _require_own_connections(connection.engine)
            return watch is not None and watch.before_step(connection, sql)
        except CannotTest as refusal:
            self.refusal = self.refusal or CannotTest(*refusal.args)
            raise


def _require_own_connections(engine: Engine) -> None:
    url = engine.url
    is_in_memory = url.database in (None, "", ":memory:") or url.query.get("mode") == "memory"
    if engine.dialect.name == "sqlite" and is_in_memory:
        raise CannotTest("An in-memory SQLite database cannot serve two deliveries at once. Use a file.")
    if isinstance(engine.pool, StaticPool | SingletonThreadPool):
        pool = type(engine.pool).__name__
        raise CannotTest(f"{pool} cannot give each delivery its own connection. Use the engine's default pool.")


@contextmanager
def _intercepting() -> Generator[_Listeners]:
    """Listen on the Engine class, so that no engine can be missed."""
    listeners = _Listeners()
    with ExitStack() as cleanup:
        if not _RUNNING.acquire(blocking=False):
            raise CannotTest("Another call is running in this process, and sees the same engines. Run one at a time.")
        cleanup.callback(_RUNNING.release)
        for name in ("before_cursor_execute", "after_cursor_execute", "commit", "handle_error"):
            listener = getattr(listeners, name)
            options = {"retval": True} if name == "before_cursor_execute" else {}
            event.listen(Engine, name, listener, **options)
            cleanup.callback(event.remove, Engine, name, listener)
        yield listeners


# Calling the application


class _Worker:
    """A thread that stands for one worker process, and so keeps its thread-local sessions between calls."""

    def __init__(self) -> None:
        self._jobs: queue.SimpleQueue[tuple[Callable[[], object], Future[Any]] | None] = queue.SimpleQueue()
        # A call that hangs must not keep the interpreter from exiting.
        threading.Thread(target=self._work, name="assert_applied_once", daemon=True).start()

    def start(self, function: Callable[..., object], *arguments: object) -> Future[Any]:
        """Queue a call."""
        result: Future[Any] = Future()
        self._jobs.put((partial(function, *arguments), result))
        return result

    def close(self) -> None:
        """End the thread after its current call."""
        self._jobs.put(None)

    def _work(self) -> None:
        for call, result in iter(self._jobs.get, None):
            try:
                result.set_result(call())
            except BaseException as error:  # noqa: BLE001, RUF100
                result.set_exception(error)


class _LoopBridge:
    """Lets other threads call functions whose results must be awaited on one event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._pending: set[Future[Any]] = set()
        self._is_closed = False

    def call(self, function: Callable[..., object], *arguments: object) -> Any:
        """Call `function`, and block until its result has been awaited."""
        if self._is_closed:
            raise CannotTest("The test was canceled.")
        result = function(*arguments)
        if not inspect.isawaitable(result):
            return result

        async def await_result() -> object:
            return await result

        future = asyncio.run_coroutine_threadsafe(await_result(), self._loop)
        self._pending.add(future)
        try:
            return future.result()
        finally:
            self._pending.discard(future)

    def close(self) -> None:
        """Cancel the calls that have not returned, and reject later ones."""
        self._is_closed = True
        for future in self._pending.copy():
            future.cancel()


@dataclass(frozen=True)
class _Answer:
    """How a delivery ended. It has only text, because an exception's traceback would keep sessions open."""

    is_acknowledged: bool
    description: str


_ACKNOWLEDGED = _Answer(True, "returned True")


class _NoAnswer(Exception):  # noqa: N818, RUF100
    """A delivery has not ended within the timeout."""


@dataclass
class _Application(Generic[_Message]):
    """The test's three functions, with their timeout and their checks."""

    message_function: Callable[[], _Message]
    deliver_function: Callable[[_Message], object]
    effects_function: Callable[[_Message], object]
    timeout: float
    listeners: _Listeners
    helper: _Worker
    # Only `new_message` and `effects` get it. With Flask's application context, deliveries would share a session.
    context: contextvars.Context = field(default_factory=contextvars.copy_context)

    def new_message(self) -> _Message:
        """Return a message with a new id."""
        message: _Message = self._call("new_message", self.message_function)
        return message

    def effects(self, message: _Message) -> object:
        """Return a copy of the message's effects, which later deliveries cannot change."""
        return copy.deepcopy(self._call("effects", self.effects_function, message))

    def deliver(self, message: _Message) -> _Answer:
        """Deliver a message in the current thread."""
        try:
            result = self.deliver_function(message)
        except BaseException as error:  # noqa: BLE001, RUF100
            _reject_raising_client(error)
            location = _describe_frames(traceback.extract_tb(error.__traceback__))
            return _Answer(False, f"raised {error!r:.300} at {location}")
        _reject_awaitable("deliver", result)
        return _ACKNOWLEDGED if result is True else _Answer(False, f"returned {result!r:.300}")

    def raise_any_refusal(self) -> None:
        """Raise what the listeners have found to be wrong with the test."""
        if self.listeners.refusal:
            raise self.listeners.refusal

    def timed_out(self, name: str) -> CannotTest:
        """Return the refusal for a function that hangs without any fault."""
        return CannotTest(
            f"{name}() did not return within {self.timeout} s. End any open transaction whose locks it needs, or pass "
            "a larger `timeout`."
        )

    def _call(self, name: str, function: Callable[..., object], *arguments: object) -> Any:
        call = self.helper.start(self.context.run, function, *arguments)
        has_returned = wait([call], self.timeout).done
        self.raise_any_refusal()
        if not has_returned:
            raise self.timed_out(name)
        _reject_awaitable(name, call.result())
        return call.result()


def _reject_awaitable(name: str, result: object) -> None:
    if inspect.isawaitable(result):
        if inspect.iscoroutine(result):
            result.close()
        raise CannotTest(f"{name}() returned an awaitable. Use assert_applied_once_async.")


def _reject_raising_client(error: BaseException) -> None:
    """Refuse a client that raises, because a route that has already responded with 200 would look like a failure."""
    modules = {str(frame.f_globals.get("__name__")) for frame, _ in traceback.walk_tb(error.__traceback__)}
    for pattern, option in _RAISING_CLIENTS.items():
        if any(re.fullmatch(pattern, module) for module in modules):
            raise CannotTest(
                f"The test client raised {error!r:.300}, which can hide a response that was already sent. "
                f"Create it with {option}=False."
            )


class _Schedule:
    """The deliveries of one new message. The listeners report to its watch until it is closed."""

    def __init__(
        self, application: _Application[Any], message: object, target: _Target | None, next_message: object = None
    ) -> None:
        self.application = application
        self.message = message
        self.next_message = next_message
        self.watch = application.listeners.watch = _Watch(target)
        self._workers: list[_Worker] = []

    def close(self) -> None:
        """Release what the deliveries hold."""
        self.watch.state = _State.PASSING
        self.application.listeners.watch = None
        for worker in self._workers:
            worker.close()
        self.watch.drop_open_transactions()

    def new_worker(self) -> _Worker:
        """Start a worker that has no sessions yet."""
        self._workers.append(_Worker())
        return self._workers[-1]

    def start(self, worker: _Worker) -> Future[_Answer]:
        """Begin a delivery of the message."""
        return worker.start(self.application.deliver, self.message)

    def wait_until(self, delivery: Future[_Answer], condition: Callable[[], bool]) -> None:
        """Wait until a condition holds, the delivery ends or the timeout has passed."""
        deadline = time.monotonic() + self.application.timeout
        while not (delivery.done() or condition() or time.monotonic() > deadline):
            wait([delivery], _POLL_SECONDS)

    def answer_of(self, delivery: Future[_Answer]) -> _Answer:
        """Wait for the end of a delivery, which also ends the fault."""
        has_answered = wait([delivery], self.application.timeout).done
        self.watch.state = _State.PASSING
        self.application.raise_any_refusal()
        if not has_answered:
            raise _NoAnswer
        return delivery.result()

    def deliver(self, worker: _Worker) -> _Answer:
        """Deliver the message once."""
        return self.answer_of(self.start(worker))

    def redeliver(self, worker: _Worker) -> _Answer:
        """Deliver the message until it is acknowledged or stuck."""
        for _ in range(_REDELIVERIES - 1):
            if self.deliver(worker).is_acknowledged:
                return _ACKNOWLEDGED
        return self.deliver(worker)


# Running the schedules


@dataclass(frozen=True)
class _Baseline:
    """The steps of a clean delivery, and the effects before and after it."""

    steps: list[str]
    before: object
    expected: object


def _measure_baseline(application: _Application[_Message]) -> _Baseline:
    """Deliver two messages without a fault, and check that their effects can tell right from wrong."""
    first, second = application.new_message(), application.new_message()
    before = application.effects(second)
    if application.effects(second) != before:
        raise CannotTest(f"Two calls of effects() gave unequal values, such as {before!r}. Return plain values.")
    _deliver_cleanly(application, first)  # This also fills any caches, whose queries are not repeated.
    expected = application.effects(first)
    if application.effects(second) != before:
        raise CannotTest("One message changed the effects() of another. Give each its own id and its own rows.")
    steps = _deliver_cleanly(application, second)
    if expected == before:
        raise CannotTest(
            f"effects() stayed {before!r} after a delivery. Read the rows that it writes, in a new session. Check "
            "that the application commits them, and that deliver() waits for any background work."
        )
    if (repeated := application.effects(second)) != expected:
        raise CannotTest(f"Two clean deliveries gave {expected!r} and {repeated!r}. Leave out ids and times.")
    return _Baseline(steps, before, expected)


def _deliver_cleanly(application: _Application[_Message], message: _Message) -> list[str]:
    """Return the steps of a delivery without a fault."""
    with closing(_Schedule(application, message, None)) as schedule:
        try:
            answer = schedule.deliver(schedule.new_worker())
        except _NoAnswer:
            raise application.timed_out("deliver") from None
    if not answer.is_acknowledged:
        raise CannotTest(
            f"Without any fault, deliver() {answer.description}. Make it return True for a new message. "
            "If the route failed, let your test client raise the server's exception once, to see why."
        )
    steps = schedule.watch.steps
    if _COMMIT not in steps:
        raise CannotTest(
            f"The delivery ran {len(steps)} statements and no COMMIT. Replace a rollback fixture or a mock with "
            "sessions that really commit, and make deliver() wait for all of the work."
        )
    return steps


@dataclass(frozen=True)
class _Failure:
    """A schedule that went wrong. `verdict` is the first word of its report."""

    verdict: str
    fault: _Fault
    step: _Step | None
    details: list[str]


@dataclass
class _Results:
    """What the schedules have shown. `interruption` is the reason why the later ones were not tried."""

    failures: list[_Failure] = field(default_factory=list[_Failure])
    can_race: bool = True
    interruption: str = ""


def _run_schedules(application: _Application[_Message], baseline: _Baseline, targets: Iterable[_Target]) -> _Results:
    results = _Results()
    for target in targets:
        if target.fault.play is _race_second_copy and not results.can_race:
            continue
        try:
            _run_schedule(application, baseline, target, results)
        except CannotTest as refusal:
            # A failed schedule can leave locks or rows that spoil later ones, so its report comes first.
            if not results.failures:
                raise
            results.interruption = str(refusal)
        if results.interruption:
            break
    return results


def _run_schedule(application: _Application[_Message], baseline: _Baseline, target: _Target, results: _Results) -> None:
    """Try one fault at one step, and add what it shows to `results`."""
    fault = target.fault
    message = application.new_message()
    next_message = application.new_message() if fault.play is _raise_after_write else None
    with closing(_Schedule(application, message, target, next_message)) as schedule:
        watch = schedule.watch
        try:
            answer = fault.play(schedule)
        except _NoAnswer:
            detail = f"a delivery did not return within {application.timeout} s"
            results.failures.append(_Failure("STUCK", fault, watch.struck, [detail]))
            results.interruption = "A delivery is still running."
            return
    if fault.applies_to and not watch.struck:
        raise CannotTest(
            f"A delivery ended after {len(watch.steps)} steps, but the clean one had {len(baseline.steps)}. "
            "Make new_message() return messages that all take the same path, and turn off any rate limit."
        )
    if fault.play is _race_second_copy and not watch.has_overlapped:
        results.can_race = False
    if failure := _judge(application, baseline, schedule, fault, answer):
        results.failures.append(failure)


def _judge(
    application: _Application[Any], baseline: _Baseline, schedule: _Schedule, fault: _Fault, answer: _Answer
) -> _Failure | None:
    """Return the failure of a finished schedule, if it has one."""
    watch = schedule.watch
    if not answer.is_acknowledged:
        detail = f"none of {_REDELIVERIES} redeliveries was acknowledged. The last {answer.description}"
        return _Failure("STUCK", fault, watch.struck, [detail])
    seen = application.effects(schedule.message)
    if seen == baseline.expected:
        return None
    verdict = " AND ".join(sorted(_name_differences(baseline.before, baseline.expected, seen))) or "LOST OR REPEATED"
    details = [f"effects: {seen!r}"]
    # After a late crash, the step itself is the commit that came too early.
    if "LOST" in verdict and watch.earlier_commit and fault.play is not _crash_after_commit:
        details.append(f"after the COMMIT of step {watch.earlier_commit.number} at {watch.earlier_commit.location}")
    return _Failure(verdict, fault, watch.struck, details)


def _name_differences(before: Any, expected: Any, seen: Any) -> set[str]:
    """Return "LOST", "REPEATED", both, or neither if that is unclear. Any difference fails the test."""
    values = (before, expected, seen)
    if seen == expected:
        return set()
    if seen == before:
        return {"LOST"}
    if all(isinstance(value, Number) for value in values):
        return {"REPEATED" if abs(seen - before) > abs(expected - before) else "LOST"}
    if all(isinstance(value, Mapping) for value in values):
        return {word for key in expected for word in _name_differences(*(value.get(key, 0) for value in values))}
    if all(isinstance(value, Collection) and not isinstance(value, str | bytes) for value in values):
        if len(before) == len(expected) == len(seen):
            return {word for items in zip(*values, strict=True) for word in _name_differences(*items)}
        return _name_differences(*map(len, values))
    return set()


# Reporting


def _report(results: _Results, schedules: int, baseline: _Baseline) -> str:
    """Describe the first failure of each verdict and fault, and list the steps of the others."""
    groups: dict[tuple[str, str], list[_Failure]] = {}
    for failure in results.failures:
        groups.setdefault((failure.verdict, failure.fault.name), []).append(failure)
    lines = [f"{len(results.failures)} of {schedules} schedules failed. Expected effects: {baseline.expected!r}"]
    for first, *others in groups.values():
        title = f"{first.verdict} [{first.fault.name}] when {first.fault.description}"
        if first.step:
            lines += [f"{title} step {first.step.number}: {_shorten(first.step.sql)}", f"    at {first.step.location}"]
        else:
            lines.append(title)
        lines += [f"    {detail}" for detail in first.details]
        if numbers := [str(other.step.number) for other in others if other.step]:
            lines.append(f"    also at step{'s' if numbers[1:] else ''} {', '.join(numbers)}")
    if not results.can_race:
        lines.append(f"The races were not tested. {_NO_OVERLAP}")
    if results.interruption:
        lines.append(f"The later schedules were not tried. {results.interruption}")
    return "\n".join(lines)


def _shorten(sql: str) -> str:
    """Keep the part of a statement that identifies it. Its parameters are never shown."""
    line = re.sub(r"^SELECT .{30,}? FROM", "SELECT ... FROM", " ".join(sql.split()))
    return line if len(line) <= 70 else f"{line[:67]}..."


def _locate(connection: Connection) -> str:
    """Describe the application's lines that led to the current step."""
    driver: Any = connection.connection.dbapi_connection

    async def awaiting_frames(_: object) -> traceback.StackSummary:
        return traceback.extract_stack()  # Unlike a listener, a coroutine can see the coroutines that await it.

    outer = driver.run_async(awaiting_frames) if connection.dialect.is_async else []
    return _describe_frames([*outer, *traceback.extract_stack()])


def _describe_frames(frames: Iterable[traceback.FrameSummary]) -> str:
    """Return the innermost line in each of the application's last three files."""
    lines: dict[Path, int | None] = {}
    for frame in frames:
        if _is_application_file(frame.filename):
            lines.pop(Path(frame.filename), None)  # The order is that of the innermost calls.
            lines[Path(frame.filename)] = frame.lineno
    places = [f"{path.parent.name}/{path.name}:{line}" for path, line in lines.items()]
    return " > ".join(places[-3:]) or "an unknown line"


def _is_application_file(filename: str) -> bool:
    path = Path(filename)
    is_library = path.is_relative_to(sysconfig.get_path("stdlib")) or not _LIBRARY_FOLDERS.isdisjoint(path.parts)
    if is_library or filename.startswith(("<", __file__)):
        return False
    return not linecache.getline(filename, 1).startswith("# Generated by inboxgen")
