"""The mistakes that the hold cannot reject, with their exact results. Every other one raises, and stores nothing.

In each, a sender tries twice. The work is "a" and "b", and "c" is written after the transaction has ended.
"""

from tests.runtime.claims.hold.application import CONSUME, RETURNED, Result
from tests.runtime.claims.hold.drivers import EVERY_DRIVER, MYSQL, POSTGRESQL, REAL_DRIVERS

AUTOCOMMITS = ("asyncpg",)  # After a ROLLBACK or COMMIT of the application, each statement commits by itself.

REJECTED = Result(("AtomicityError", "AtomicityError"), "", 0)

# A commit escapes, and the work then fails once. The marker is deleted, so the redelivery repeats "a".
REPEATED_ONCE = Result(("AtomicityError", RETURNED), "aab", 1)
# A rollback removes the hold, and the same code then commits "c" without a marker.
REPEATED_ALWAYS = Result(("AtomicityError", "AtomicityError"), "cc", 0)

# With `consume_*`, and in a `begin()` block. None of these loses work.
REPEATS_WORK = {
    "driver's commit()": (MYSQL, REPEATED_ONCE),
    "procedure commits": (MYSQL, REPEATED_ONCE),
    "StaticPool, unused session commits": (MYSQL, REPEATED_ONCE),
    "restart on the driver": (POSTGRESQL + MYSQL, REPEATED_ALWAYS),
    "rollback and write on the driver": (AUTOCOMMITS, REPEATED_ALWAYS),
}

LOSES_THE_REST = Result(("TimeoutError", RETURNED), "a", 1)
LOSES_EVERYTHING = Result((RETURNED,), "", 0)

# Without a block, a mistake can be the very call that a correct program makes at its end.
WITHOUT_A_BLOCK = {
    "session.commit()": (EVERY_DRIVER, LOSES_THE_REST),
    "session.rollback()": (REAL_DRIVERS, LOSES_EVERYTHING),
    "session.close()": (EVERY_DRIVER, LOSES_EVERYTHING),
    "session.commit(), caught, twice": (EVERY_DRIVER, Result((RETURNED,), "abc", 1)),
    "driver's commit()": (MYSQL, LOSES_THE_REST),
    "procedure commits": (MYSQL, LOSES_THE_REST),
    "StaticPool, unused session commits": (MYSQL, LOSES_THE_REST),
    "restart on the driver": (POSTGRESQL + MYSQL, REPEATED_ALWAYS),
    "rollback and write on the driver": (AUTOCOMMITS, REPEATED_ALWAYS),
}


def listed_result(limits, name, driver):
    """Return the result that `limits` lists for a mistake on a driver, if it has one."""
    drivers, result = limits.get(name, ((), None))
    return result if driver in drivers else None


def guarded_result(app, form, name, limits=REPEATS_WORK):
    """Return the result of a mistake in a handler or in a block."""
    if (app.runtime, form, name) == ("copy", CONSUME, "StaticPool, unused session commits"):
        return REJECTED  # The runtime watches the commits of every session during a handler.
    return listed_result(limits, name, app.driver) or REJECTED
