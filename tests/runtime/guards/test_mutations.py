"""Remove each safety check from the generated code, and verify that the scenario it protects then fails."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest
from sqlalchemy.orm import sessionmaker

from tests.runtime.guards import (
    async_delivery,
    caught_errors,
    commit_listeners,
    handlers,
    session_factories,
    shared_connections,
    table_faults,
)
from tests.runtime.guards.async_delivery import AsyncDeliverer, swallow_unseen
from tests.runtime.guards.delivery import PROCESSED, Counter, DeliveryResult, Handler, rolled_back
from tests.runtime.guards.failing_commits import busy_at_commit
from tests.runtime.guards.table_faults import alter_schema
from tests.support.generated import ASYNC, SYNC, Change, generated
from tests.support.sequences import cache_sequences

Scenario = Callable[[Counter, Path], DeliveryResult]


def deliver(handler: Handler) -> Scenario:
    return lambda counter, _: counter.deliver(handler)


def autocommit(counter: Counter, _: Path) -> DeliveryResult:
    engine = session_factories.AUTOCOMMIT["of the engine"](counter.engine)
    return counter.deliver(handlers.fail_after_writes, sessions=sessionmaker(engine))


def two_engines(counter: Counter, folder: Path) -> DeliveryResult:
    with session_factories.other_database(folder, counter) as other:
        return session_factories.bound_to_two(counter, other)


def replica(counter: Counter, folder: Path) -> DeliveryResult:
    with session_factories.other_database(folder, counter) as stale:
        sessions = session_factories.with_replica(counter, stale)
        counter.deliver(sessions=sessions)
        return counter.deliver(sessions=sessions)


def rejected_claim(counter: Counter, _: Path, table_fault: str) -> DeliveryResult:
    return table_faults.rejected_claim(counter, table_fault)


def claim_sent_to_a_foreign_table(counter: Counter, _: Path) -> DeliveryResult:
    """The claim's transaction gets no id, unless the sequence writes to the WAL."""
    cache_sequences(counter.engine)
    return table_faults.rejected_claim(counter, "trigger that writes to a foreign child table")


def twice(counter: Counter, _: Path) -> DeliveryResult:
    counter.deliver()
    return counter.deliver()


def busy(counter: Counter, _: Path) -> DeliveryResult:
    try:
        return busy_at_commit(counter)[1]
    except Exception as error:  # the second delivery fails on the state that the first left
        return DeliveryResult(type(error).__name__, 0, 0, error)


def own_marker(counter: Counter, _: Path) -> DeliveryResult:
    return counter.deliver(handlers.write_marker(counter))


def procedure(counter: Counter, _: Path) -> DeliveryResult:
    alter_schema(counter, ["CREATE PROCEDURE settle() COMMIT"])
    return counter.deliver(handlers.sending_raw("CALL settle()"))


def other_session_closed(counter: Counter, _: Path) -> DeliveryResult:
    return shared_connections.close_other_session(shared_connections.with_one_connection(counter))


def joined(counter: Counter, _: Path) -> DeliveryResult:
    return shared_connections.joined_to_a_transaction(counter)


def unseen_by_asyncpg(counter: Counter, _: Path) -> DeliveryResult:
    async_deliverer = AsyncDeliverer(counter, "postgresql+asyncpg")
    return async_deliverer.run(swallow_unseen)[0]


def at_once(counter: Counter, _: Path) -> DeliveryResult:
    return async_delivery.at_once(AsyncDeliverer(counter, "sqlite+aiosqlite"))


def deadlock(counter: Counter, _: Path) -> DeliveryResult:
    return caught_errors.deadlocked(counter, in_savepoint=False)


def hidden_at_commit(counter: Counter, _: Path) -> DeliveryResult:
    return commit_listeners.hidden_at_commit(counter)


def committing_before(counter: Counter, _: Path) -> DeliveryResult:
    return commit_listeners.committing_before_the_commit(counter)


def working_after(counter: Counter, _: Path) -> DeliveryResult:
    return commit_listeners.working_after_the_commit(counter)


def two_phases(counter: Counter, _: Path) -> DeliveryResult:
    return counter.deliver(sessions=sessionmaker(counter.engine, twophase=True))


def returned_to_pool(counter: Counter, _: Path) -> DeliveryResult:
    return shared_connections.in_a_pool_of_one(counter, "close")


def nested(counter: Counter, _: Path) -> DeliveryResult:
    return shared_connections.nested_in_one_session(counter)


def earlier_work(counter: Counter, _: Path) -> DeliveryResult:
    return shared_connections.session_with_earlier_work(counter)


def shared(counter: Counter, _: Path) -> DeliveryResult:
    return shared_connections.commit_from_other_session(shared_connections.with_one_connection(counter))


ASYNC_SCENARIOS = {unseen_by_asyncpg, at_once}
REFUSED = rolled_back()
GUARD, LISTENERS = "_core/guards/guard", "_core/guards/listeners"
CONSUME, TRANSACTIONS = "_core/sync/consume", "_core/sync/transactions"
POSTGRESQL = "_core/databases/postgresql"
NO_VIOLATION_CHECK = Change(GUARD, "if self.violation:", "if False:")
NO_COMPARISON = Change(GUARD, "if self.connection.get_transaction() is not self.transaction:", "if False:")
NO_DRIVER = Change(LISTENERS, "guard.database.check_server(guard)", "pass")
NO_COMMIT = Change(LISTENERS, '"commit", _before_commit', '"commit", lambda *_: None')
NO_SESSION = Change(LISTENERS, " or guard.session.is_active:", ":")
NO_BEGIN = Change(LISTENERS, '"after_begin", _after_begin', '"after_begin", lambda *_: None')
NO_OTHER_SESSIONS = Change(CONSUME, "if violation := others.violation():", "if False:")
NO_SQL = Change("_core/databases/__init__", 're.sub(self.ignored, " ", sql)', '""')
NO_LITERAL_STRIPPING = Change("_core/databases/__init__", 're.sub(self.ignored, " ", sql)', "sql")
NO_FAILURE = Change(GUARD, "if self.unfinished:", "if False:")
NO_SAVEPOINT_ERROR_COUNT = Change(
    LISTENERS, "guard.unfinished_at_savepoint[name] = guard.unfinished", "guard.unfinished_at_savepoint[name] = 0"
)
NO_AUTOCOMMIT = Change("_core/definition", "if driver.autocommits(dbapi_connection):", "if False:")
NO_INSPECTION = Change("_core/guards/mysql", '"skip_user_error_events"', "None")
NO_COMMITTED_CHECK = Change(LISTENERS, " and not guard.committed", "")
NO_RESET = Change(LISTENERS, "guard.dbapi_connection.rollback()", "pass")
NO_SHARING = Change(
    LISTENERS,
    "if guard is None:\n        note_commit",
    "if guard is None or guard.connection is not connection:\n        note_commit",
)
NO_OTHER = Change(GUARD, "if first is not self and active_guard(connection):", "if False:")
NO_NESTING = Change(TRANSACTIONS, "if not isinstance(owner, Engine) and owner.in_transaction():", "if False:")
NO_TWO_PHASE_CHECK = Change(TRANSACTIONS, "if session.twophase:", "if False:")
NO_BEGIN_AGAIN = Change(TRANSACTIONS, "        session.begin()\n", "")
NO_SAVEPOINT = Change(GUARD, "RELEASE SAVEPOINT {SAVEPOINT}", "SELECT 1")
NO_STATUS = Change(LISTENERS, "guard.driver.has_left_transaction(connection) or ", "")
NO_READ_BACK = Change(CONSUME, "self.find() or conflict", 'Report("duplicate")')
NO_OWN_TRANSACTION = (
    Change(CONSUME, "guard.backend.find_after_claim", "guard.backend.find"),
    Change(CONSUME, " and not guard.unfinished", ""),
)
NO_TRANSACTION_ID = Change(POSTGRESQL, "sa.func.txid_current_if_assigned().is_(None)", "sa.true()")
NO_ONLY = Change(POSTGRESQL, '.with_hint(table, "ONLY")', "")
NO_BIND = Change(TRANSACTIONS, "dict(inbox.bind)", "{'clause': inbox.backends['sqlite'].find}")
NO_FULL_ROLLBACK = Change(TRANSACTIONS, "  session.rollback()\n", "  pass\n")
NO_FINAL_CHECK = Change(TRANSACTIONS, "if guard.unfinished or not guard.committed:", "if False:")
NO_COUNT = Change("_core/row_counts", "row_count == count", "True")

COMMIT, ROLLBACK = handlers.COMMITS, handlers.ROLLBACKS
NEEDED: dict[str, tuple[str, tuple[Change, ...], Scenario, DeliveryResult]] = {
    "commit, swallowed": (
        "sqlite",
        (NO_VIOLATION_CHECK,),
        deliver(COMMIT["session, swallowed"]),
        REFUSED,
    ),
    "commit of the session": ("sqlite", (NO_COMMIT, NO_FINAL_CHECK), deliver(COMMIT["session"]), REFUSED),
    "commit of the connection": ("postgresql", (NO_COMMIT, NO_FINAL_CHECK), deliver(COMMIT["connection"]), REFUSED),
    "commit on mariadb": ("mariadb", (NO_COMMIT, NO_FINAL_CHECK), deliver(COMMIT["connection"]), REFUSED),
    "rollback": ("sqlite", (NO_COMPARISON, NO_FINAL_CHECK), deliver(ROLLBACK["session"]), REFUSED),
    "rollback of the connection": ("sqlite", (NO_COMPARISON, NO_DRIVER), deliver(ROLLBACK["connection"]), REFUSED),
    "another transaction": (
        "sqlite",
        (NO_COMPARISON, NO_BEGIN, NO_OTHER_SESSIONS),
        deliver(handlers.roll_back_and_apply),
        REFUSED,
    ),
    "statement on sqlite": ("sqlite", (NO_SQL,), deliver(handlers.sending("COMMIT")), REFUSED),
    "statement on postgresql": ("postgresql", (NO_SQL,), deliver(handlers.sending("COMMIT")), REFUSED),
    "statement on mariadb": ("mariadb", (NO_SQL,), deliver(handlers.sending("COMMIT")), REFUSED),
    "comment before it": ("postgresql", (NO_LITERAL_STRIPPING,), deliver(handlers.sending("-- fine\nCOMMIT")), REFUSED),
    "word in a literal": ("sqlite", (NO_LITERAL_STRIPPING,), deliver(handlers.sending("SELECT '; COMMIT'")), PROCESSED),
    "definition on mariadb": ("mariadb", (NO_SQL,), deliver(handlers.sending("DROP TABLE IF EXISTS nothing")), REFUSED),
    "procedure on mariadb": ("mariadb", (NO_SAVEPOINT,), procedure, DeliveryResult("AtomicityError", 1, 1)),
    "swallowed error": ("sqlite", (NO_FAILURE,), deliver(handlers.swallow), REFUSED),
    "swallowed error on mariadb": ("mariadb", (NO_FAILURE,), deliver(handlers.swallow), REFUSED),
    "swallowed error on postgresql": (
        "postgresql",
        (NO_FAILURE, NO_DRIVER, NO_FINAL_CHECK),
        deliver(handlers.swallow),
        REFUSED,
    ),
    "commit by a listener of the session's commit": ("postgresql", (NO_SESSION,), committing_before, REFUSED),
    "error that a listener of the commit hides": ("postgresql", (NO_FINAL_CHECK,), hidden_at_commit, REFUSED),
    "swallowed flush": ("sqlite", (NO_FAILURE, NO_COMPARISON, NO_DRIVER), deliver(handlers.swallow_flush), REFUSED),
    "swallowed deadlock": ("mariadb", (NO_FAILURE, NO_SAVEPOINT), deadlock, REFUSED),
    "savepoint too late": (
        "sqlite",
        (NO_SAVEPOINT_ERROR_COUNT,),
        deliver(handlers.swallow_before_a_savepoint),
        REFUSED,
    ),
    "error of the driver alone": ("postgresql", (NO_DRIVER,), deliver(handlers.swallow_unseen), REFUSED),
    "error that SQLAlchemy asks for": (
        "mariadb",
        (NO_INSPECTION,),
        deliver(caught_errors.missing_table),
        PROCESSED,
    ),
    "work after the commit": ("sqlite", (NO_COMMITTED_CHECK,), working_after, PROCESSED),
    "marker of the handler's own": ("sqlite", (NO_FAILURE,), own_marker, REFUSED),
    "AUTOCOMMIT on sqlite": ("sqlite", (NO_AUTOCOMMIT,), autocommit, REFUSED),
    "AUTOCOMMIT on postgresql": ("postgresql", (NO_AUTOCOMMIT,), autocommit, REFUSED),
    "AUTOCOMMIT on mariadb": ("mariadb", (NO_AUTOCOMMIT,), autocommit, REFUSED),
    "connection given back": ("sqlite", (NO_RESET,), returned_to_pool, REFUSED),
    "connection given back on postgresql": ("postgresql", (NO_RESET,), returned_to_pool, REFUSED),
    "connection that is shared": ("sqlite", (NO_SHARING,), shared, rolled_back("LookupError")),
    "close of a session beside": ("sqlite", (NO_SAVEPOINT, NO_STATUS), other_session_closed, REFUSED),
    "two at once on one connection": ("sqlite", (NO_SAVEPOINT, NO_STATUS), at_once, REFUSED),
    "error of asyncpg alone": ("postgresql", (NO_DRIVER,), unseen_by_asyncpg, REFUSED),
    "transaction that is joined": ("postgresql", (NO_NESTING, NO_FINAL_CHECK), joined, REFUSED),
    "session with work of before": ("sqlite", (NO_NESTING,), earlier_work, REFUSED),
    "session of another delivery": ("mariadb", (NO_NESTING, NO_BEGIN_AGAIN, NO_OTHER), nested, REFUSED),
    "two phases": ("postgresql", (NO_TWO_PHASE_CHECK,), two_phases, REFUSED),
    "two engines": ("postgresql", (NO_BEGIN, NO_OTHER_SESSIONS), two_engines, REFUSED),
    "stale replica": ("postgresql", (NO_BIND,), replica, DeliveryResult("DUPLICATE", 1, 1)),
    "read-back after a foreign index": (
        "postgresql",
        (NO_READ_BACK,),
        partial(rejected_claim, table_fault="foreign unique index on postgresql"),
        table_faults.REFUSED,
    ),
    "read-back after a trigger": (
        "sqlite",
        (NO_READ_BACK,),
        partial(rejected_claim, table_fault="trigger that ignores"),
        table_faults.REFUSED,
    ),
    "read-back of what others have committed": (
        "postgresql",
        (NO_TRANSACTION_ID,),
        partial(rejected_claim, table_fault="trigger that writes it itself"),
        table_faults.REFUSED,
    ),
    "read-back of what others have committed, not to a child table": (
        "postgresql",
        (NO_TRANSACTION_ID, NO_ONLY),
        partial(rejected_claim, table_fault="trigger that writes to a child table"),
        table_faults.REFUSED,
    ),
    "read-back of what others have committed, not to a foreign table": (
        "postgresql",
        (NO_ONLY,),
        claim_sent_to_a_foreign_table,
        table_faults.REFUSED,
    ),
    "read-back in a transaction of its own, on sqlite": (
        "sqlite",
        NO_OWN_TRANSACTION,
        partial(rejected_claim, table_fault="trigger that writes it itself, on sqlite"),
        table_faults.REFUSED,
    ),
    "read-back on mariadb": (
        "mariadb",
        (NO_READ_BACK,),
        partial(rejected_claim, table_fault="trigger that says it is our key"),
        table_faults.REFUSED,
    ),
    "count that is compared": ("postgresql", (NO_COUNT,), twice, DeliveryResult("DUPLICATE", 1, 1)),
    "rollback of a commit that failed": ("sqlite", (NO_FULL_ROLLBACK,), busy, PROCESSED),
}


@pytest.mark.parametrize("guard", NEEDED)
def test_mutation_is_detected(guard: str, isolated_on: Callable[..., Counter], tmp_path: Path) -> None:
    on, changes, scenario, good = NEEDED[guard]
    with_guard, without = tmp_path / "with", tmp_path / "without"
    with_guard.mkdir()
    without.mkdir()
    spec = ASYNC if scenario in ASYNC_SCENARIOS else SYNC
    assert scenario(isolated_on(on, generated(spec)), with_guard) == good
    assert scenario(isolated_on(on, generated(spec, changes=changes)), without) != good
