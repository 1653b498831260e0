"""The races of a block, with `claim_*`."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from threading import Barrier

import pytest
from sqlalchemy import exc

from tests.runtime.caller import test_races as blocks
from tests.runtime.caller.application import RACE_TIMEOUT
from tests.runtime.caller.conftest import on

test_second_delivery_waits_for_the_first = blocks.test_second_delivery_waits_for_the_first
test_marker_that_is_newer_than_the_snapshot = blocks.test_marker_that_is_newer_than_the_snapshot


@on("mariadb", "mysql")
@pytest.mark.parametrize("where", ["statement", "claim", "savepoint"])
def test_caught_deadlock_prevents_the_commit(app, where):
    """A block raises the deadlock again at its end. A claim has no end, so the commit raises."""
    both_hold_a_lock = Barrier(2, timeout=RACE_TIMEOUT)

    def deliver(own, other):
        with app.session() as session:
            assert app.claim(session, own)
            app.insert(session, f"lock {own}")
            both_hold_a_lock.wait()
            with suppress(exc.DBAPIError), session.begin_nested() if where == "savepoint" else nullcontext():
                app.claim(session, other) if where == "claim" else app.insert(session, f"lock {other}")
            app.add(session, f"after {own}")
            with suppress(app.package.AtomicityError, exc.PendingRollbackError):
                session.commit()
                return own

    with ThreadPoolExecutor() as pool:
        runs = [lambda: deliver("credit", "email"), lambda: deliver("email", "credit")]
        (winner,) = filter(None, pool.map(app.run, runs))
    locked = {"credit", "email"} if where == "claim" else {"lock credit", "lock email"}
    assert app.committed() == {winner, f"lock {winner}", f"after {winner}", *locked}
