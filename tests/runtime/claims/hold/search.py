"""Draw a delivery with mistakes and faults from a seed, run it, and check the invariant of test_search.py."""

import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from dataclasses import dataclass

import sqlalchemy as sa

from tests.runtime.claims.hold.application import BATCH, GUARDED_FORMS, awaited, fail, sql, write
from tests.runtime.claims.hold.drivers import SQLITE
from tests.runtime.claims.hold.interruptions import Shutdown, SoftTimeLimit, cancel_at_await, raise_at_call
from tests.runtime.claims.hold.limits import REPEATS_WORK, listed_result
from tests.runtime.claims.hold.mistakes import COMMITS, MISTAKES, ROLLBACKS
from tests.runtime.claims.hold.tables import NOTHING, Stored

PARTS = "abc"
COMPLETE = Stored(PARTS, 1)
# Each of these writes one part of the work.
WRITES = ("write", "write in savepoint", "write in service", "write on driver")
HARMLESS = ("undone savepoint", "error in savepoint", "service rolls back", "query", "copy arrives")
FAULTS = ("raise", "kill", "kill at commit")
CAUGHT = "caught "


@dataclass(frozen=True)
class Plan:
    """A delivery. It is interrupted at the `count`th await or call, if it gets that far."""

    form: str
    steps: tuple[str, ...]
    interruption: str | None
    count: int

    def must_succeed(self):
        fails_a_batch = self.form == BATCH and {"undone savepoint", "error in savepoint"} & set(self.steps)
        # On MySQL, the claim of a waiting copy can cause a deadlock.
        is_plain = set(self.steps) <= set(WRITES + HARMLESS) - {"copy arrives"}
        return is_plain and not fails_a_batch and not self.interruption


def draw_plan(seed, app):
    choices = random.Random(f"{seed} {app.driver} {app.runtime}")
    mistakes = [
        name
        for name, mistake in (COMMITS | ROLLBACKS).items()
        if app.driver in mistake.drivers
        and not mistake.shares_connection
        and not listed_result(REPEATS_WORK, name, app.driver)
    ]
    writes = WRITES
    if app.driver == "asyncpg":
        # A statement on its cursor can commit by itself, and hides a lost connection from SQLAlchemy.
        writes = tuple(step for step in WRITES if step != "write on driver")
        mistakes.remove("caught error on the driver")
    steps = choices.choices(writes, k=len(PARTS)) + choices.sample(HARMLESS, choices.randint(0, 2))
    # pg8000 does not report a rollback, so two mistakes could amount to a restart on the driver.
    most = 1 if app.driver == "pg8000" else 2
    for _ in range(choices.choice((0, 0, 1, 1, most))):
        steps.append(choices.choice(("", CAUGHT)) + choices.choice(mistakes))
    if choices.random() < 0.25:
        steps.append(choices.choice(FAULTS))
    choices.shuffle(steps)
    interruption = choices.choice((None, None, None, "time limit", "shutdown", *2 * app.is_async * ["cancel"]))
    if interruption != "cancel" and any(step.startswith("kill") for step in steps):
        interruption = None  # SQLAlchemy does not survive an exception while it invalidates a connection.
    count = choices.randint(1, 15 if interruption == "cancel" else choices.choice((30, 150)))
    return Plan(choices.choice(GUARDED_FORMS), tuple(steps), interruption, count)


def write_all(db):
    for part in PARTS:
        write(db, part)


class Trial:
    """Runs a plan in `app`. `rival` is a sync application, which gets the concurrent copy in a thread."""

    def __init__(self, plan, app, rival):
        self._plan = plan
        self._app = app
        self._rival = rival
        self._parts = iter(PARTS)
        self._copies = []
        self._threads = ThreadPoolExecutor(1)

    def run(self):
        """Check the invariant, and return whether the delivery was acknowledged."""
        app = self._app
        app.tables.clear()
        with self._threads:
            error = self._deliver()
        stored = app.stored()
        is_acknowledged = not error or any(copy.exception() is None for copy in self._copies)
        assert stored == COMPLETE or (stored == NOTHING and not is_acknowledged), f"{stored} after {error!r}"
        if self._plan.must_succeed():
            assert not error, f"a correct program raised {error!r}"
        app.check_next_use()
        app.deliver(self._plan.form, write_all)
        stored = app.stored()
        assert stored == (f"{PARTS}~~", 2), f"{stored} after the redelivery"
        return not error

    def _deliver(self):
        """Return the delivery's exception, if it has one."""
        plan, app = self._plan, self._app
        signal = {"time limit": SoftTimeLimit(), "shutdown": Shutdown()}.get(plan.interruption)
        try:
            if plan.interruption == "cancel":
                return awaited(cancel_at_await(app.delivery(plan.form, self._work), plan.count)) and "canceled"
            with raise_at_call(app.package_of(plan.form), plan.count, signal) if signal else nullcontext():
                app.deliver(plan.form, self._work)
        except (Exception, Shutdown) as error:
            return error
        return None

    def _work(self, db):
        for step in self._plan.steps:
            if step in MISTAKES:
                MISTAKES[step].make(db)
            elif step.startswith(CAUGHT):
                with suppress(Exception):
                    MISTAKES[step.removeprefix(CAUGHT)].make(db)
            else:
                getattr(self, "_" + step.replace(" ", "_"))(db)

    def _write(self, db):
        write(db, next(self._parts))

    def _write_in_savepoint(self, db):
        with db.begin_nested():
            self._write(db)

    def _write_in_service(self, db):
        with self._app.service(db, self._plan.form) as inner:
            self._write(inner)
            inner.commit()

    def _write_on_driver(self, db):
        db.connection().connection.cursor().execute(f"INSERT INTO work VALUES ('{next(self._parts)}')")

    def _undone_savepoint(self, db):
        with suppress(LookupError), db.begin_nested():
            write(db, "x")
            raise LookupError

    def _error_in_savepoint(self, db):
        with suppress(sa.exc.IntegrityError), db.begin_nested():
            write(db, "x")
            sql(db, "INSERT INTO customer VALUES (1)")

    def _service_rolls_back(self, db):
        with self._app.service(db, self._plan.form) as inner:
            write(inner, "x")
            inner.rollback()

    def _query(self, db):
        sql(db, "SELECT id FROM customer").all()

    def _copy_arrives(self, _db):
        self._copies.append(self._threads.submit(self._rival.deliver, self._plan.form, write_all))

    def _raise(self, _db):
        fail()

    def _kill(self, db):
        self._kill_connection(db.connection())

    def _kill_at_commit(self, db):
        sa.event.listen(db.connection(), "commit", self._kill_connection, once=True)

    def _kill_connection(self, connection):
        if self._app.driver in SQLITE:
            connection.invalidate()
        else:
            self._app.tables.kill(connection)
