"""A statement that a guard refused prevents the commit, unless an enclosing savepoint is rolled back.

The hold refuses a statement while another one runs on the same connection, because one's savepoint could undo the
other. The handlers here are synchronous, and run as tasks on an async driver and as threads on a sync one.
"""

import asyncio
import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from importlib import import_module
from itertools import count
from pathlib import Path
from unittest.mock import patch
from uuid import uuid4

import pytest
from sqlalchemy import event, exc, insert, text
from sqlalchemy.ext.asyncio import AsyncEngine, async_sessionmaker
from sqlalchemy.orm import sessionmaker
from sqlalchemy.util import await_only, greenlet_spawn

from tests.runtime.caller.application import RACE_TIMEOUT, SPEC, Application, Entry
from tests.runtime.caller.conftest import connect, drivers_of
from tests.runtime.claims.standalone.specs import NO_EXTRAS
from tests.support.generated import SYNC, generated

SPECS = {
    "standalone-managed": SYNC + "runtime: none\n" + NO_EXTRAS,
    "standalone-caller": SPEC + "runtime: none\n" + NO_EXTRAS,
    "runtime-managed": SYNC,
    "runtime-caller": SPEC,
}
ANY_DRIVER = drivers_of("sqlite", "postgresql", "mariadb", "mysql")


def cases(drivers, kinds=SPECS):
    pairs = [(kind, driver) for kind in kinds for driver in drivers]
    return pytest.mark.parametrize("app", pairs, ids="-".join, indirect=True)


class Shop(Application):
    def __init__(self, kind, *arguments):
        super().__init__(*arguments, spec=SPECS[kind])
        self.kind = kind
        self.package = generated(SPECS[kind] + ("api: async\n" if self.is_async else ""))

    def handle_with(self, handle):
        """Deliver the message to `handle(session)`, and commit."""
        with self.session() as session:
            if self.kind.endswith("caller"):
                assert self.claim(session)
                handle(session)
                session.commit()
            else:
                assert self._consume(session.bind, handle).outcome is self.package.Outcome.PROCESSED

    def _consume(self, engine, handle):
        def run(session, _message=None):
            handle(session)  # A handler must return None.

        module = import_module(f"{self.package.__name__}.handlers.credit")
        key = self.package.MessageKey(message_id=self.message)
        if self.is_async:
            with patch.object(module, "handle", lambda session, _: greenlet_spawn(run, session.sync_session)):
                return await_only(self.package.consume_credit(async_sessionmaker(AsyncEngine(engine)), key, {}))
        with patch.object(module, "handle", run):
            return self.package.consume_credit(sessionmaker(engine), key, {})

    def writes(self, session, *names):
        return [partial(self.insert, session, name) for name in names]

    def overlap(self, session, first, *others):
        """Start `others` during the first statement of `first`, and return the error of each, or None."""
        if self.is_async:
            return gather(first, *others)
        with held_in_thread(session, first) as finish:
            errors = [error_of(other) for other in others]
            return [finish(), *errors]

    def assert_rejects(self, handle):
        with pytest.raises(self.package.AtomicityError, match="at once"):
            self.handle_with(handle)
        assert self.committed() == set()


@pytest.fixture
def app(request, observers, monkeypatch):
    kind, driver = request.param
    return Shop(kind, *connect(driver, observers, monkeypatch))


def error_of(function):
    try:
        function()
    except Exception as error:
        return error
    return None


def gather(*functions):
    return await_only(asyncio.gather(*(greenlet_spawn(error_of, function) for function in functions)))


@contextmanager
def held_in_thread(session, function):
    """Pause `function` before the driver gets its first statement. Yield a callable that finishes it."""
    has_started, may_finish = threading.Event(), threading.Event()

    @event.listens_for(session.bind, "do_execute")
    def hold(*_):
        if not has_started.is_set():
            has_started.set()
            assert may_finish.wait(RACE_TIMEOUT)

    def finish():
        may_finish.set()
        return future.result(RACE_TIMEOUT)

    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(error_of, function)
        try:
            assert has_started.wait(RACE_TIMEOUT)
            yield finish
        finally:
            may_finish.set()


@cases(ANY_DRIVER)
def test_overlapping_writes_prevent_the_commit(app):
    app.assert_rejects(lambda session: app.overlap(session, *app.writes(session, "a", "b", "c")))


@cases(ANY_DRIVER)
def test_repeating_a_refused_write_does_not_allow_the_commit(app):
    def handle(session):
        writes = app.writes(session, "a", "b", "c")
        for write, error in zip(writes, app.overlap(session, *writes), strict=True):
            if error:
                error_of(write)

    app.assert_rejects(handle)


@cases(ANY_DRIVER)
def test_a_savepoint_does_not_undo_a_refusal_from_before_it_was_set(app):
    def handle(session):
        connection = session.connection()

        def in_savepoint():
            with connection.begin_nested():
                app.insert(connection, "a")
                raise LookupError

        app.overlap(session, in_savepoint, *app.writes(connection, "b", "c"))

    app.assert_rejects(handle)


@cases(ANY_DRIVER)
def test_a_rollback_does_not_undo_a_refusal_that_came_while_it_ran(app):
    def handle(session):
        connection = session.connection()
        app.overlap(session, connection.begin_nested().rollback, *app.writes(connection, "a"))

    app.assert_rejects(handle)


@cases(["sqlite3"])
def test_a_refusal_is_kept_wherever_the_threads_switch(app):
    """The running statement finishes before each line in turn that the package executes for the second one."""
    folder = str(Path(app.package.__file__).parent)
    switches = []

    def handle(session, switch_at):
        lines = count()

        def trace(frame, kind, _):
            if kind == "line" and frame.f_code.co_filename.startswith(folder) and next(lines) == switch_at:
                switches.append(switch_at)
                finish()
            return trace

        first, second = app.writes(session, "a", "b")
        with held_in_thread(session, first) as finish:
            previous = sys.gettrace()
            sys.settrace(trace)
            try:
                error_of(second)
            finally:
                sys.settrace(previous)

    results = set()
    for line in count():
        app.message = uuid4().hex
        error = error_of(partial(app.handle_with, partial(handle, switch_at=line)))
        results.add((type(error), *sorted(app.committed())))
        if line not in switches:
            break
    assert results == {(type(None), "a", "b", "credit"), (app.package.AtomicityError,)}


@cases(ANY_DRIVER)
def test_rolling_back_an_enclosing_savepoint_recovers(app):
    def handle(session):
        app.insert(session, "before")
        savepoint = session.begin_nested()
        app.insert(session, "undone")
        _, refusal = app.overlap(session, *app.writes(session, "a", "b"))
        assert isinstance(refusal, app.package.AtomicityError)
        savepoint.rollback()
        app.insert(session, "after")

    app.handle_with(handle)
    assert app.committed() == {"credit", "before", "after"}


@cases(ANY_DRIVER)
def test_tasks_or_threads_that_share_a_lock_commit(app):
    def handle(session):
        lock = asyncio.Lock() if app.is_async else threading.Lock()

        def write(name):
            with app.entered(lock):
                app.insert(session, name)

        if app.is_async:
            assert gather(*(partial(write, name) for name in "abc")) == [None] * 3
        else:
            with ThreadPoolExecutor(3) as pool:
                list(pool.map(write, "abc"))

    app.handle_with(handle)
    assert app.committed() == {"credit", "a", "b", "c"}


@cases(["sqlite3"])
@pytest.mark.parametrize("hook", ["before_cursor_execute", "after_cursor_execute"])
def test_a_listener_can_run_sql_around_a_statement(app, hook):
    def log_plan(connection, _cursor, statement, *_):
        if statement == "SELECT 1":
            with suppress(Exception):
                connection.exec_driver_sql(f"EXPLAIN {statement}").all()

    def handle(session):
        event.listen(session.bind, hook, log_plan)
        session.execute(text("SELECT 1"))

    app.handle_with(handle)
    assert app.committed() == {"credit"}


@cases(ANY_DRIVER, ["runtime-caller"])
@pytest.mark.parametrize("hook", ["before_flush", "before_commit"])
def test_a_block_keeps_a_refusal_that_a_listener_caught_at_its_end(app, hook):
    def listener(*_):
        with suppress(app.package.AtomicityError):
            session.connection().execute(text("COMMIT"))

    with app.session() as session:
        app.insert(session, "earlier")
        with pytest.raises(app.package.AtomicityError, match="COMMIT would end"), app.block(session):
            app.add(session, "effect")
            event.listen(session, hook, listener, once=True)
        with pytest.raises(exc.PendingRollbackError):
            session.commit()
    assert app.committed() == set()


class RandomHandler:
    """Runs random steps, and follows the savepoints to know which refused writes no rollback has covered."""

    def __init__(self, app, seed):
        self.app = app
        self.steps = [self._step(random.Random(f"{seed}-{index}"), depth=3) for index in range(2)]
        self.refusals = 0
        self.uncovered = []
        self._sent = set()
        self._uncovered_at = {}

    def __call__(self, session):
        self.connection = session.connection()
        # These run after the hold's listener, and so only for a statement that it let through.
        event.listen(self.connection.dialect, "do_execute", self._before_statement, named=True)
        event.listen(self.connection, "after_cursor_execute", self._after_statement, named=True)
        for step in self.steps:
            error_of(step)

    def _step(self, chance, depth):
        if depth == 0 or chance.random() < 0.25:
            return partial(self._write, fails=chance.random() < 0.15)
        steps = [self._step(chance, depth - 1) for _ in range(chance.randint(1, 3))]
        if chance.random() < 0.5:
            return partial(gather, *steps)
        return partial(self._in_savepoint, steps, rolls_back=chance.random() < 0.5)

    def _in_savepoint(self, steps, rolls_back):
        with self.connection.begin_nested():
            for step in steps:
                step()
            if rolls_back:
                raise LookupError

    def _write(self, fails):
        statement = insert(Entry).values(message=None if fails else self.app.message, name=uuid4().hex)
        try:
            self.connection.execute(statement)
        except self.app.package.AtomicityError:
            if statement not in self._sent:
                self.refusals += 1
                self.uncovered.append(statement)
            raise

    def _before_statement(self, statement, context, **_):
        self._sent.add(context.invoked_statement)
        if statement.startswith("ROLLBACK TO"):
            del self.uncovered[self._uncovered_at[statement.split()[-1]] :]

    def _after_statement(self, statement, **_):
        if statement.startswith("SAVEPOINT"):
            self._uncovered_at[statement.split()[-1]] = len(self.uncovered)


@cases(["aiosqlite"])
@pytest.mark.filterwarnings("ignore:nested transaction already deassociated")
def test_no_random_handler_commits_without_a_refused_write(app):
    recovered = rejected = 0
    for seed in range(100):
        app.message = uuid4().hex
        handler = RandomHandler(app, seed)
        try:
            app.handle_with(handler)
        except app.package.AtomicityError:
            assert app.committed() == set(), f"seed {seed}"
            rejected += 1
        else:
            assert not handler.uncovered, f"seed {seed}"
            assert "credit" in app.committed(), f"seed {seed}"
            recovered += bool(handler.refusals)
    assert recovered and rejected
