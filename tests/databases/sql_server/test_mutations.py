"""Remove each safety check from the generated code, and verify that the scenario it protects then fails."""

from collections.abc import Callable

import pytest
from sqlalchemy import event

from tests.databases.sql_server import test_deliveries, test_rejected_claims
from tests.databases.sql_server.deliveries import SPEC, Bench
from tests.support.generated import Change, generated

pytestmark = pytest.mark.tier("matrix")

Scenario = Callable[[Bench], None]

MSSQL = "_core/claims/mssql"
NO_QUESTION = Change(MSSQL, "super().release()", "self.check()")
NO_DEPTH = Change(MSSQL, "if depth != 1:", "if False:")
NO_IDENTITY = Change("_core/claims/inbox", "self.table.c[id] == sa.bindparam(id)", "sa.true()")
NO_NEW_TRANSACTION = Change(MSSQL, "self.connection.exec_driver_sql(_BEGIN_IF_ENDED)", "pass")
NO_OUTER_COMMIT = Change(MSSQL, "connection.exec_driver_sql(_LEAVE_NESTED)", "pass")
NO_ROLLBACK = Change(MSSQL, "self.rollback()", "pass")
NO_COUNTS = Change(
    "_core/claims/mssql_internals", "cursor.description is None and _next_result(", "False and _next_result("
)
NO_ROW_COUNT = Change(MSSQL, "@@ROWCOUNT = 1 AND ", "")
NO_NEWNESS = Change(MSSQL, " AND SCOPE_IDENTITY() <> COALESCE(@last, 0)", "")
NO_WAIT = Change("_core/consume/transactions_sync", "session.invalidate()\n", "raise\n")
NO_INVALIDATION = (
    Change(MSSQL, "self.connection.invalidate()", "pass"),
    Change("_core/consume/transactions_sync", "connection.invalidate()", "pass"),
)
NO_PRECONDITION = Change(MSSQL, "THROW 50001", "PRINT '50001' --")


def refused(way: str) -> Scenario:
    return lambda bench: test_deliveries.test_breaking_atomicity_is_rejected(bench, way)


def deleted(way: str) -> Scenario:
    return lambda bench: test_deliveries.test_marker_of_work_that_fails_after_a_hidden_commit_is_deleted(bench, way)


def processed(bench: Bench) -> None:
    test_deliveries.test_work_that_succeeds_after_a_hidden_commit_is_processed(bench)


def without_a_transaction(bench: Bench) -> None:
    test_deliveries.test_claim_is_never_autocommitted(bench)


def implicit(bench: Bench) -> None:
    test_deliveries.test_implicit_transactions_set_through_the_driver_loses_no_message(bench)


def another(bench: Bench) -> None:
    test_deliveries.test_marker_of_another_instance_does_not_hide_a_rollback(bench)


def ignored(bench: Bench) -> None:
    test_rejected_claims.test_ignore_dup_key_still_reports_duplicates(bench, "SET NOCOUNT ON")


def instead(bench: Bench) -> None:
    test_rejected_claims.test_instead_of_trigger_does_not_make_a_duplicate_look_new(bench, "")


def failing_rollback(bench: Bench) -> None:
    """Send a ROLLBACK after the server has ended the transaction. pymssql 2.4 hides that error only in English."""
    sessions = bench.sessions("SET XACT_ABORT ON")
    message = bench.message()
    assert bench.deliver(sessions, message).status == "PROCESSED"

    @event.listens_for(bench.engines[-1], "rollback")
    def roll_back(connection):
        connection.connection.cursor().execute("ROLLBACK TRAN")

    assert bench.deliver(sessions, message).status == "DUPLICATE"


MUTATIONS: dict[str, tuple[str, Change | tuple[Change, ...], Scenario]] = {
    "question, of pymssql": ("pymssql", NO_QUESTION, refused("BEGIN TRANSACTION unseen")),
    "question, of pyodbc": ("pyodbc", NO_QUESTION, refused("ROLLBACK unseen")),
    "depth": ("pyodbc", NO_DEPTH, refused("BEGIN and work")),
    "identity": ("pyodbc", NO_IDENTITY, another),
    "row count": ("pymssql", NO_ROW_COUNT, ignored),
    "an id that is new": ("pymssql", NO_NEWNESS, instead),
    "connection that leaves the pool": ("pymssql", NO_INVALIDATION, implicit),
    "no autocommit": ("pymssql", NO_PRECONDITION, without_a_transaction),
    "rollback that hides nothing": ("pymssql", NO_WAIT, failing_rollback),
    "errors behind counts": ("pyodbc", NO_COUNTS, refused("half of a batch")),
    "transaction for the driver's COMMIT": ("pymssql", NO_NEW_TRANSACTION, processed),
    "deletion in a nested transaction": ("pymssql", NO_OUTER_COMMIT, deleted("IMPLICIT_TRANSACTIONS")),
    "deletion before closing": ("pymssql", NO_ROLLBACK, deleted("nested transaction")),
}


@pytest.mark.parametrize("rule", MUTATIONS)
def test_mutation_is_detected(new_bench, rule: str) -> None:
    name, change, scenario = MUTATIONS[rule]
    changes = (change,) if isinstance(change, Change) else change
    scenario(new_bench(name))
    with pytest.raises(AssertionError):
        scenario(new_bench(name, generated(SPEC, changes=changes)))
