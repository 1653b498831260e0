"""Once a delivery has returned its connection to the pool, it does not disturb the next thread that uses it.

The first thread pauses at one point of its remaining code, until a second thread is inside its own handler. The first
then finishes before the second. Each test repeats this for every function entry and every return from a built-in
function, where CPython can switch threads.
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from importlib import import_module
from itertools import count
from threading import Event
from uuid import uuid4

import pytest
from sqlalchemy import create_engine, event
from sqlalchemy.orm import sessionmaker

from tests.support import shop
from tests.support.generated import SYNC, consume, generated, is_standalone
from tests.support.library import runtime_module

TIMEOUT = 60
CALLER = SYNC + "transaction: caller\n"
STANDALONE = "runtime: none\n"


def by_consume(package, sessions, key, handle):
    consume(package, sessions, "credit", key, None, lambda session, _: handle(session))


def by_batch(package, sessions, key, handle):
    # The threads share the handler's module, so each passes its own function as the message.
    import_module(f"{package.__name__}.handlers.credit").handle = lambda session, message: message(session)
    [result] = package.consume_credit_batch(sessions, [(key, handle)])
    if isinstance(result, package.Failed):
        raise result.error


def by_claim(package, sessions, key, handle):
    with sessions.begin() as session:
        if package.claim_credit(session, key):
            handle(session)


def by_block(package, sessions, key, handle):
    with sessions.begin() as session, package.deduplicate_credit(session, key) as is_new:
        if is_new:
            handle(session)


ENTRY_POINTS = {
    "consume": (SYNC, by_consume),
    "batch": (SYNC.replace("[credit, email]", "{credit: {batch: each}}"), by_batch),
    "claim": (CALLER, by_claim),
    "deduplicate": (CALLER, by_block),
    "standalone consume": (SYNC + STANDALONE, by_consume),
    "standalone claim": (CALLER + STANDALONE, by_claim),
}


class HandlerError(Exception):
    pass


def fail(_session):
    raise HandlerError


class Race:
    """Two messages, of which the second starts at the first one's switch point number `point`."""

    def __init__(self, package, entry_point, engine, point):
        self.package = package
        self.engine = engine
        self.first, self.second = uuid4().hex, uuid4().hex
        self.second_delivery = None
        self.called_back = []
        self._deliver = partial(entry_point, package, sessionmaker(engine))
        self._point = point
        self._returned = []
        self._second_has_paused, self._first_has_ended = Event(), Event()

    def deliver(self, message, before_write=lambda _: None):
        def handle(session):
            if not is_standalone(self.package):
                self.package.after_commit(session, lambda: self.called_back.append(message))
            before_write(session)
            session.execute(shop.credit(message))

        self._deliver(self.package.MessageKey(message_id=message), handle)

    @contextmanager
    def switching(self):
        points = count()

        def note_checkin(dbapi_connection, _record):
            self._returned.append(dbapi_connection)

        def profile(frame, kind, _argument):
            if self._is_switch_point(frame, kind) and next(points) == self._point:
                self.second_delivery = other_thread.submit(self.deliver, self.second, self._wait_for_first)
                self.second_delivery.add_done_callback(lambda _: self._second_has_paused.set())
                assert self._second_has_paused.wait(TIMEOUT)

        event.listen(self.engine, "checkin", note_checkin)
        with ThreadPoolExecutor(1) as other_thread:
            sys.setprofile(profile)
            try:
                yield
            finally:
                sys.setprofile(None)
                self._first_has_ended.set()
        event.remove(self.engine, "checkin", note_checkin)

    def _is_switch_point(self, frame, kind):
        if not self._returned or kind not in ("call", "c_return") or self.engine.pool.checkedout():
            return False
        frames = (frame, frame.f_back) if kind == "call" else (frame,)
        return any(self.package.__name__ in candidate.f_code.co_filename for candidate in frames)

    def _wait_for_first(self, session):
        assert session.connection().connection.dbapi_connection is self._returned[-1]
        hold_of = runtime_module(self.package, "claims.hold").hold_of
        hold = hold_of(session.connection())
        deliveries = list(hold.deliveries)
        self._second_has_paused.set()
        assert self._first_has_ended.wait(TIMEOUT)
        # The first delivery may remove what is its own. Without its guard, the second could change the schema.
        is_guarded = hold_of(session.connection()) is hold and hold.deliveries == deliveries
        assert is_guarded, "the second delivery has lost its guard"


def new_message(race):
    with race.switching():
        race.deliver(race.first)


def duplicate(race):
    race.deliver(race.first)
    with race.switching():
        race.deliver(race.first)


def retried_message(race):
    with race.switching(), pytest.raises(HandlerError):
        race.deliver(race.first, fail)
    race.deliver(race.first)


def check_each_point(package, entry_point, engine, scenario):
    """Assert that both messages are processed once at each switch point, and return the number of points."""
    for point in count():
        race = Race(package, entry_point, engine, point)
        scenario(race)
        if race.second_delivery is None:
            break
        race.second_delivery.result()
        for message in (race.first, race.second):
            assert shop.count_credits(engine, message) == shop.count_markers(engine, package, message) == 1, point
            assert is_standalone(package) or race.called_back.count(message) == 1, point
    return point


@pytest.fixture
def engine(make_race):
    engine = create_engine(make_race("postgresql", "READ COMMITTED").url, pool_use_lifo=True)
    yield engine
    engine.dispose()


@pytest.mark.parametrize("scenario", [new_message, duplicate, retried_message])
@pytest.mark.parametrize("name", ENTRY_POINTS)
def test_next_thread_may_use_the_connection_at_any_point(engine, name, scenario):
    spec, entry_point = ENTRY_POINTS[name]
    points = check_each_point(generated(spec), entry_point, engine, scenario)
    assert points > 0
