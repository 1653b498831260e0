"""Remove each safety check from the generated code, and verify that the scenario it protects then fails."""

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest
from sqlalchemy import text
from sqlalchemy.orm import Session, sessionmaker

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
from tests.runtime.guards.delivery import PROCESSED, Counter, DeliveryResult, Handler, apply, fail, rolled_back
from tests.runtime.guards.failing_commits import busy_at_commit
from tests.runtime.guards.raw_driver import execute_raw
from tests.runtime.guards.table_faults import alter_schema
from tests.support.generated import ASYNC, SYNC, Change, generated
from tests.support.sequences import cache_sequences

pytestmark = pytest.mark.tier("matrix")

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

    def settle_and_fail(session: Session, message: str) -> None:
        session.execute(text("CALL settle()"))
        fail(session, message)

    return counter.deliver(settle_and_fail)


def on_the_driver(sql: str) -> Handler:
    return handlers.after_applying(lambda session: execute_raw(session, sql))


def restart(session: Session, message: str) -> None:
    execute_raw(session, "ROLLBACK")
    execute_raw(session, "BEGIN")
    apply(session, message)


def swallow_commit_statement(session: Session, message: str) -> None:
    apply(session, message)
    with suppress(Exception):
        session.execute(text("COMMIT"))


def rolled_back_on_asyncpg(counter: Counter, _: Path) -> DeliveryResult:
    """SQLAlchemy sends no second BEGIN, so the write would be in no transaction."""

    def handler(session: Session, message: str) -> None:
        execute_raw(session, "ROLLBACK")
        apply(session, message)

    deliverer = AsyncDeliverer(counter, "postgresql+asyncpg")
    return deliverer.run(lambda session, message: session.run_sync(handler, message))[0]


def in_a_block(counter: Counter, work: Handler) -> DeliveryResult:
    try:
        with sessionmaker(counter.engine).begin() as session:
            assert counter.package.claim_credit(session, counter.key)
            work(session, counter.message)
    except Exception as error:
        return counter.result(type(error).__name__)
    return counter.result("PROCESSED")


def commit_in_a_block(counter: Counter, _: Path) -> DeliveryResult:
    return in_a_block(counter, handlers.COMMITS["session"])


def rollback_in_a_block(counter: Counter, _: Path) -> DeliveryResult:
    return in_a_block(counter, handlers.ROLLBACKS["session"])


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


STANDALONE_CALLER = SYNC + "transaction: caller\nruntime: none\nextras: []\n"
SPECS: dict[Scenario, str] = {
    **dict.fromkeys((unseen_by_asyncpg, rolled_back_on_asyncpg, at_once), ASYNC),
    **dict.fromkeys((commit_in_a_block, rollback_in_a_block), STANDALONE_CALLER),
}
REFUSED = rolled_back()
GUARD = "_core/guards/guard"
CONSUME, TRANSACTIONS = "_core/consume/marking_sync", "_core/consume/transactions_sync"
POSTGRESQL = "_core/claims/postgresql"
HOLD, WATCH, CURSOR_HOLD = "_core/claims/hold", "_core/claims/hold_statements", "_core/claims/postgresql_hold"
SQLITE_HOLD, CHECKED_HOLD = "_core/claims/sqlite", "_core/claims/checked_hold"

# What every hold does.
NO_MEMORY = Change(WATCH, "self._mistake = mistake", "pass")
NO_EARLY_COMMIT = Change(HOLD, "if self._has_open_work():", "if False:")
NO_SESSION = Change(HOLD, "return is_open or self._open_work", "return self._open_work")
NO_CHECK = Change(WATCH, "if reason := self._mistake or self._failure or (", "if reason := None and (")
NO_STATUS = Change(WATCH, "return not self._is_in_transaction(self._driver)", "return False")
NO_FAILURE = Change(WATCH, "self._failure = self._failure or reason", "pass")
NO_FAILURE_TIME = Change(WATCH, "if self._failed_at >= since:", "if True:")
NO_REFUSAL_AFTER_FAILURE = Change(WATCH, "if not (has_failed and self.database.syntax.is_cleanup(sql)):", "if False:")
NO_INSPECTION = Change(WATCH, '"skip_user_error_events"', "None")
NO_ROLLBACK_AFTER_REFUSAL = Change(HOLD, "self.rollback()  # SQLAlchemy would not send one.", "pass")
NO_RESET = Change(HOLD, "if self._pool_proxies and not (self._state in FINISHED or keeps_transaction):", "if False:")
NO_RETIREMENT = Change(WATCH, 'self._retire("refusal")', "pass")
NO_COUNT = Change(HOLD, "return count == 1", "return True")
NO_SQL = Change("_core/claims/database", 're.sub(self.ignored, " ", sql)', '""')
NO_LITERAL_STRIPPING = Change("_core/claims/database", 're.sub(self.ignored, " ", sql)', "sql")
NO_AUTOCOMMIT = Change("_core/claims/inbox", "if driver.autocommits(dbapi_connection):", "if False:")
# How each database refuses a commit, and shows that the transaction is still the claim's.
NO_CURSOR = Change(CURSOR_HOLD, "CURSOR WITH HOLD FOR", "CURSOR FOR")
NO_DECLARE = Change(CURSOR_HOLD, "self._declare_and_send(send, sql)", "send(sql)")
NO_CLOSE_BY_NAME = Change(CURSOR_HOLD, 'f"CLOSE {HOLD}"', '"CLOSE ALL"')
NO_CLOSE = Change(CURSOR_HOLD, "self._close_and_commit()", "self._dbapi.commit()")
NO_UNFINISHED = Change(SQLITE_HOLD, '"PRAGMA journal_mode"', '"SELECT 1"')
NO_WITNESS = Change(SQLITE_HOLD, "self._run(RELEASE_WITNESS)", "pass")
NO_UNDONE_CLAIM = Change(SQLITE_HOLD, "if row_count == 0:", "if False:")
NO_LOOKUP = Change(CHECKED_HOLD, "if not self._has_first_marker():", "if False:")
NO_DELETE = Change(CHECKED_HOLD, "self._delete_survivors(markers)", "pass")
# What a delivery adds.
NO_COMPARISON = Change(GUARD, "if not (is_same and self.hold.is_taken):", "if False:")
NO_BEGIN = Change(GUARD, "before_each_connection(transaction, _reject_second_transaction)", "pass")
NO_OTHER_SESSIONS = Change(CONSUME, "if others.have_uncommitted_writes():", "if False:")
NO_COMMITTED_CHECK = Change(GUARD, " and not guard.committed", "")
NO_SECOND_ENGINE = Change("_core/claims/session_connections", "if has_marker and may_write(sql)", "if False")
NO_SHARING = (
    Change(GUARD, "hold.intercept(connection)", "pass"),
    Change("_core/claims/hold", "hold.intercept(context.root_connection)", "pass"),
)
NO_OTHER = Change(GUARD, "if deliveries and (not self.can_nest or deliveries[-1].inbox is inbox):", "if False:")
NO_NESTING = Change(TRANSACTIONS, "if is_open or is_in_foreign_transaction(session, bind):", "if False:")
NO_TWO_PHASE_CHECK = Change(TRANSACTIONS, "if session.twophase:", "if False:")
NO_OWNER_CHECK = Change("_core/claims/request_session", "if not self._may_end(session):", "if False:")
NO_READ_BACK = Change(CONSUME, "self.find() or conflict", 'Report("duplicate")')
NO_TRANSACTION_ID = Change(POSTGRESQL, "sa.func.txid_current_if_assigned().is_not(None)", "sa.false()")
NO_ONLY = Change(POSTGRESQL, '.with_hint(table, "ONLY")', "")
NO_BIND = Change(TRANSACTIONS, "dict(inbox.bind)", "{'clause': inbox.backends['sqlite'].find}")
NO_FULL_ROLLBACK = Change(TRANSACTIONS, "  session.rollback()\n", "  pass\n")
NO_FINAL_CHECK = Change(TRANSACTIONS, "if not guard.committed:", "if False:")
# What `with session.begin():` adds to a claim.
BLOCKS = "_core/claims/begin_block"
NO_END_OF_BLOCK = Change(BLOCKS, "if is_early and self.has_marker:", "if False:")
NO_SKIPPED_COMMIT = Change(BLOCKS, "self._raise_ended()", "pass")

COMMIT, ROLLBACK = handlers.COMMITS, handlers.ROLLBACKS
NEEDED: dict[str, tuple[str, tuple[Change, ...], Scenario, DeliveryResult]] = {
    "statement, swallowed": ("sqlite", (NO_MEMORY,), deliver(swallow_commit_statement), REFUSED),
    "commit of the session": ("sqlite", (NO_EARLY_COMMIT,), deliver(COMMIT["session"]), REFUSED),
    "commit of the connection": ("postgresql", (NO_EARLY_COMMIT,), deliver(COMMIT["connection"]), REFUSED),
    "commit on mariadb": ("mariadb", (NO_EARLY_COMMIT,), deliver(COMMIT["connection"]), REFUSED),
    "commit in a block": ("sqlite", (NO_END_OF_BLOCK,), commit_in_a_block, REFUSED),
    "rollback in a block": ("sqlite", (NO_SKIPPED_COMMIT,), rollback_in_a_block, REFUSED),
    "rollback": ("sqlite", (NO_CHECK, NO_COMPARISON, NO_FINAL_CHECK), deliver(ROLLBACK["session"]), REFUSED),
    "rollback of the connection": ("sqlite", (NO_CHECK, NO_COMPARISON), deliver(ROLLBACK["connection"]), REFUSED),
    "another transaction": (
        "sqlite",
        (NO_CHECK, NO_COMPARISON, NO_BEGIN, NO_OTHER_SESSIONS),
        deliver(handlers.roll_back_and_apply),
        REFUSED,
    ),
    "commit on the driver, on postgresql": ("postgresql", (NO_CURSOR,), deliver(on_the_driver("COMMIT")), REFUSED),
    "commit on the driver, on sqlite": ("sqlite", (NO_UNFINISHED,), deliver(on_the_driver("COMMIT")), REFUSED),
    "restart on the driver, on postgresql": ("postgresql", (NO_CLOSE_BY_NAME,), deliver(restart), REFUSED),
    "restart on the driver, on sqlite": ("sqlite", (NO_WITNESS,), deliver(restart), REFUSED),
    "restart on the driver, on mariadb": ("mariadb", (NO_LOOKUP,), deliver(restart), REFUSED),
    "write that would commit by itself": ("postgresql", (NO_STATUS,), rolled_back_on_asyncpg, REFUSED),
    "statement on sqlite": ("sqlite", (NO_SQL, NO_UNFINISHED), deliver(handlers.sending("COMMIT")), REFUSED),
    "statement on postgresql": ("postgresql", (NO_SQL, NO_CURSOR), deliver(handlers.sending("COMMIT")), REFUSED),
    "statement on mariadb": ("mariadb", (NO_SQL,), deliver(handlers.sending("COMMIT")), REFUSED),
    "comment before it": ("mariadb", (NO_LITERAL_STRIPPING,), deliver(handlers.sending("-- fine\nCOMMIT")), REFUSED),
    "word in a literal": ("sqlite", (NO_LITERAL_STRIPPING,), deliver(handlers.sending("SELECT '; COMMIT'")), PROCESSED),
    "definition on mariadb": ("mariadb", (NO_SQL,), deliver(handlers.sending("DROP TABLE IF EXISTS nothing")), REFUSED),
    "procedure on mariadb": ("mariadb", (NO_DELETE,), procedure, REFUSED),
    "swallowed error": ("sqlite", (NO_FAILURE,), deliver(handlers.swallow), REFUSED),
    "swallowed error on mariadb": ("mariadb", (NO_FAILURE,), deliver(handlers.swallow), REFUSED),
    "swallowed error on postgresql": ("postgresql", (NO_FAILURE, NO_CLOSE), deliver(handlers.swallow), REFUSED),
    "commit by a listener of the session's commit": ("postgresql", (NO_SESSION,), committing_before, REFUSED),
    "error that a listener of the commit hides": ("mariadb", (NO_FAILURE,), hidden_at_commit, REFUSED),
    "swallowed flush": ("sqlite", (NO_CHECK, NO_COMPARISON), deliver(handlers.swallow_flush), REFUSED),
    "swallowed deadlock": ("mariadb", (NO_FAILURE, NO_LOOKUP), deadlock, REFUSED),
    "savepoint too late": (
        "sqlite",
        (NO_REFUSAL_AFTER_FAILURE, NO_FAILURE_TIME),
        deliver(handlers.swallow_before_a_savepoint),
        REFUSED,
    ),
    "error of the driver alone": ("postgresql", (NO_CLOSE,), deliver(handlers.swallow_unseen), REFUSED),
    "error that SQLAlchemy asks for": (
        "mariadb",
        (NO_INSPECTION,),
        deliver(caught_errors.missing_table),
        PROCESSED,
    ),
    "work after the commit": ("sqlite", (NO_COMMITTED_CHECK,), working_after, PROCESSED),
    "marker of the handler's own": ("sqlite", (NO_FAILURE,), own_marker, REFUSED),
    "AUTOCOMMIT on postgresql": ("postgresql", (NO_AUTOCOMMIT, NO_DECLARE), autocommit, REFUSED),
    "AUTOCOMMIT on sqlite": ("sqlite", (NO_AUTOCOMMIT,), autocommit, REFUSED),
    "AUTOCOMMIT on mariadb": ("mariadb", (NO_AUTOCOMMIT,), autocommit, REFUSED),
    "connection given back": (
        "mariadb",
        (NO_ROLLBACK_AFTER_REFUSAL, NO_RESET, NO_RETIREMENT),
        returned_to_pool,
        REFUSED,
    ),
    "connection that is shared": ("sqlite", (*NO_SHARING, NO_UNFINISHED), shared, rolled_back("LookupError")),
    "close of a session beside": ("sqlite", (*NO_SHARING, NO_WITNESS, NO_STATUS), other_session_closed, REFUSED),
    "two at once on one connection": ("sqlite", (NO_WITNESS, NO_STATUS), at_once, REFUSED),
    "error of asyncpg alone": ("postgresql", (NO_CLOSE,), unseen_by_asyncpg, REFUSED),
    "transaction that is joined": ("postgresql", (NO_NESTING, NO_FINAL_CHECK), joined, REFUSED),
    "session with work of before": ("sqlite", (NO_NESTING,), earlier_work, REFUSED),
    "session of another delivery": ("mariadb", (NO_OWNER_CHECK, NO_OTHER, NO_EARLY_COMMIT), nested, REFUSED),
    "two phases": ("postgresql", (NO_TWO_PHASE_CHECK,), two_phases, REFUSED),
    "two engines": ("postgresql", (NO_SECOND_ENGINE, NO_OTHER_SESSIONS), two_engines, REFUSED),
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
    "read-back after the claim is undone, on sqlite": (
        "sqlite",
        (NO_UNDONE_CLAIM,),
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
    "rollback of a commit that failed": (
        "sqlite",
        (NO_FULL_ROLLBACK, NO_ROLLBACK_AFTER_REFUSAL, NO_RESET),
        busy,
        PROCESSED,
    ),
}


@pytest.mark.parametrize("guard", NEEDED)
@pytest.mark.filterwarnings("ignore:transaction already deassociated:sqlalchemy.exc.SAWarning")
def test_mutation_is_detected(guard: str, isolated_on: Callable[..., Counter], tmp_path: Path) -> None:
    on, changes, scenario, good = NEEDED[guard]
    with_guard, without = tmp_path / "with", tmp_path / "without"
    with_guard.mkdir()
    without.mkdir()
    spec = SPECS.get(scenario, SYNC)
    assert scenario(isolated_on(on, generated(spec)), with_guard) == good
    assert scenario(isolated_on(on, generated(spec, changes=changes)), without) != good
