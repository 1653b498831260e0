"""A signal handler raises at each point of the pipelines in which psycopg sends the claim and the COMMIT.

The invariant: the delivery raises without waiting for a reply that cannot come. The marker and the work are stored
together or not at all, and the pool lends no connection that is still in a pipeline.
"""

import re
import sys
from contextlib import contextmanager
from threading import Event, Timer

import pytest

from tests.runtime.claims.hold.application import BLOCK, RETURNED, driver_of, write
from tests.runtime.claims.hold.drivers import on
from tests.runtime.claims.hold.interruptions import Shutdown, SoftTimeLimit
from tests.runtime.claims.hold.tables import NOTHING

PIPELINE_FILES = re.compile(r"psycopg[/\\](_pipeline|generators)|psycopg_internals")
HANG_SECONDS = 20
END_OTHER_CONNECTIONS = """
SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
"""


@pytest.fixture
def runtime():
    return "none"


@contextmanager
def raise_at_point(count, error):
    """Raise where Python runs signal handlers: when a function starts or resumes, and after a call of C code."""

    def count_points(frame, event, _argument):
        nonlocal count
        if event in ("call", "c_return") and PIPELINE_FILES.search(frame.f_code.co_filename):
            count -= 1
            if count == 0:
                error.add_note(f"raised in {frame.f_code.co_qualname}, line {frame.f_lineno}")
                raise error

    previous = sys.getprofile()
    sys.setprofile(count_points)
    try:
        yield
    finally:
        sys.setprofile(previous)


@contextmanager
def ending_a_hang(tables):
    has_hung = Event()
    timer = Timer(HANG_SECONDS, lambda: (has_hung.set(), tables.execute(END_OTHER_CONNECTIONS)))
    timer.start()
    try:
        yield has_hung
    finally:
        timer.cancel()


@on("psycopg")
@pytest.mark.parametrize("error_class", [SoftTimeLimit, Shutdown])
def test_signal_handler_raises_at_each_point(app, error_class):
    app.connect()
    for count in range(1, 1000):
        app.tables.clear()
        signal, raised = error_class(), None
        with ending_a_hang(app.tables) as has_hung, raise_at_point(count, signal):
            try:
                app.deliver(BLOCK)
            except BaseException as error:
                raised = error
        if not (where := getattr(signal, "__notes__", None)):
            break
        assert not has_hung.is_set(), where
        assert raised is signal, where
        assert app.stored() in (NOTHING, ("a", 1)), where
        with app.session() as db:
            assert not driver_of(db).pgconn.pipeline_status, where
        assert app.send(BLOCK, write) == ((RETURNED,), "a", 1), where
    assert 40 < count < 999
