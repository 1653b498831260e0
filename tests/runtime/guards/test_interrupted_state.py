"""An exception from a signal handler, such as a soft time limit, must leave no state behind in the process."""

import gc
import sys
from contextlib import contextmanager, nullcontext, suppress
from itertools import count
from uuid import uuid4
from weakref import ref

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import Session, sessionmaker

from tests.support.generated import SYNC, generated
from tests.support.library import runtime_module

pytestmark = pytest.mark.tier("slow")


class TimeLimit(Exception):
    pass


def interruptions(module, action):
    """Run `action` once for each point in `module` where Python can run a signal handler, and raise there.

    Yields the location after each run.
    """
    for step in count():
        with suppress(TimeLimit), interrupt_at(module, step) as locations:
            action()
        if len(locations) <= step:
            assert step > 0, f"{module.__name__} did not run"
            return
        yield locations[-1]


@contextmanager
def interrupt_at(module, step):
    locations = []

    def profile(frame, event, _):
        if event in ("call", "c_return") and frame.f_globals is vars(module):
            locations.append(f"{frame.f_code.co_name}, line {frame.f_lineno}")
            if len(locations) > step:
                raise TimeLimit

    sys.setprofile(profile)
    try:
        yield locations
    finally:
        sys.setprofile(None)


@pytest.fixture
def engine(sqlite_url):
    engine = create_engine(sqlite_url)
    generated().Marker.metadata.create_all(engine)
    yield engine
    engine.dispose()


def test_later_sessions_are_freed(engine):
    package = generated()

    def deliver():
        key = package.MessageKey(message_id=uuid4().hex)
        package.runtime.consume(sessionmaker(engine), "credit", key, None, lambda *_: None)

    def use_session():
        with Session(engine) as session, session.begin():
            return ref(session)

    sessions = {
        location: use_session() for location in interruptions(runtime_module(package, "claims.other_sessions"), deliver)
    }
    gc.collect()
    assert [location for location, session in sessions.items() if session()] == []


def test_sessions_of_interrupted_callers_are_freed(engine):
    package = generated(SYNC + "transaction: caller\n")
    sessions = []

    def deliver():
        with Session(engine) as session:
            sessions.append(ref(session))
            with package.deduplicate_credit(session, package.MessageKey(message_id=uuid4().hex)):
                pass

    locations = list(interruptions(runtime_module(package, "claims.savepoint_block"), deliver))
    gc.collect()
    assert [location for location, session in zip(locations, sessions, strict=False) if session()] == []


def test_application_context_is_entered_again(monkeypatch):
    package = generated(SYNC + "app: {context: 'shop:context'}\n")
    app_context = runtime_module(package, "application.context_sync")
    entries = []
    monkeypatch.setattr(app_context, "import_setting", lambda *_: lambda: nullcontext(entries.append(1)))

    def enter():
        with package.runtime.CONTEXT.ensure():
            pass

    enter()  # fills a cache, so that every run has the same steps
    for location in interruptions(app_context, enter):
        entries.clear()
        enter()
        assert entries == [1], location


def test_telemetry_is_not_left_muted(caplog):
    package = generated(SYNC + "telemetry: true\nbroker: {kind: rabbitmq, client: pika}\n")
    observed = package.telemetry.TELEMETRY.observer("credit")
    caplog.set_level("INFO")

    def mute():
        with observed.muted():
            pass

    for location in interruptions(runtime_module(package, "telemetry.telemetry"), mute):
        caplog.clear()
        observed.record(None, 0, "processed")
        assert [record.outcome for record in caplog.records] == ["processed"], location
