"""A seeded search for a delivery that breaks the hold's invariant.

The invariant holds for `consume_*`, and for `claim_*` and `claim_*_batch` in a `begin()` block:

1. An acknowledged message has its marker, and all of its work exactly once.
2. An unacknowledged message has a marker only with all of its work, and no work without a marker.
3. After a failure, the next use of the pooled connection works, and no cursor is left.

A seed chooses one delivery: its form, savepoints, services, up to two mistakes that may be caught, a killed connection,
a concurrent copy, and a cancellation or an exception like a signal handler's. The mistakes of `limits.py` are left out.
To search for longer, or to repeat one seed, set `INBOXGEN_TEST_HOLD_SEEDS` to a range such as `0-2000`, or to a number.
"""

import os

import pytest

from tests.runtime.claims.hold.application import GUARDED_FORMS
from tests.runtime.claims.hold.drivers import ALL_DRIVERS, MAIN_DRIVERS, on
from tests.runtime.claims.hold.search import Trial, draw_plan

pytestmark = pytest.mark.filterwarnings("ignore::sqlalchemy.exc.SAWarning")
RIVALS = {"postgresql": "psycopg", "sqlite": "sqlite3", "mariadb": "pymysql", "mysql": "pymysql-on-mysql"}


@pytest.fixture
def seeds():
    first, _, last = os.environ.get("INBOXGEN_TEST_HOLD_SEEDS", "0-24").partition("-")
    return range(int(first), int(last or first) + 1)


@pytest.fixture
def tables(driver, tables_on):
    """Use SQLite's WAL mode, which the other modules do not."""
    return tables_on(ALL_DRIVERS[driver][0], "wal")


@pytest.fixture
def rival(new_app, driver, runtime, tables):
    """Provide a sync instance with the other package."""
    return new_app(RIVALS[ALL_DRIVERS[driver][0]], "copy" if runtime == "none" else "none", tables.url, "rival")


@on(*MAIN_DRIVERS)
def test_invariant_holds(app, rival, seeds):
    for form in GUARDED_FORMS:  # The first delivery makes more calls, which would move a seed's interruption.
        app.deliver(form, message=form)
        rival.deliver(form, message=form)
    outcomes = set()
    for seed in seeds:
        plan = draw_plan(seed, app)
        try:
            outcomes.add(Trial(plan, app, rival).run())
        except BaseException as error:
            error.add_note(f"seed {seed}: {plan}")
            raise
    assert outcomes == {True, False} or len(seeds) < 25
    app.tables.clear()
