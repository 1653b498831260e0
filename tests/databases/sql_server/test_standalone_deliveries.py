"""The managed mode of a standalone package, on the stand-in and on a real server if one is configured."""

from functools import wraps

import pytest

from tests.databases.sql_server import async_deliveries, test_deliveries
from tests.databases.sql_server.deliveries import (
    BREAKS_TRANSACTION,
    DUPLICATE,
    NEW,
    NOCOUNT_SETTINGS,
    REFUSED,
    SPEC,
    DeliveryResult,
    faulty,
    sent,
    swallow_an_error,
)
from tests.databases.sql_server.stand_in import DRIVERS
from tests.runtime.claims.standalone.managed.conftest import standalone
from tests.runtime.claims.standalone.specs import ALL_EXTRAS, NO_EXTRAS

PACKAGES = ("single", "mixed", "all extras")


@pytest.fixture(params=PACKAGES)
def bench_package(request):
    if request.param == "all extras":
        return standalone("mssql", extras=ALL_EXTRAS)
    return standalone("mssql") if request.param == "single" else standalone()


# Each scenario runs on each driver and with each package, but on the stand-in not in every combination.
ONE_PACKAGE_PER_DRIVER = pytest.mark.parametrize(
    ("bench", "bench_package"),
    [*zip(DRIVERS, PACKAGES, strict=True), *(("server", package) for package in PACKAGES)],
    indirect=True,
)


def on_standalone(test):
    """Return a copy of one of the runtime's tests, which runs with this module's packages."""

    @wraps(test)
    def copy(**arguments):
        test(**arguments)

    return ONE_PACKAGE_PER_DRIVER(copy)


test_new_then_duplicate = on_standalone(test_deliveries.test_new_then_duplicate)
test_handler_that_keeps_the_transaction_is_processed = on_standalone(
    test_deliveries.test_handler_that_keeps_the_transaction_is_processed
)
test_a_bracketed_name_is_neither_a_keyword_nor_a_quote = on_standalone(
    test_deliveries.test_a_bracketed_name_is_neither_a_keyword_nor_a_quote
)
test_implicit_transactions_setting_loses_no_message = on_standalone(
    test_deliveries.test_implicit_transactions_setting_loses_no_message
)
test_implicit_transactions_set_through_the_driver_loses_no_message = on_standalone(
    test_deliveries.test_implicit_transactions_set_through_the_driver_loses_no_message
)
test_connection_left_without_a_transaction_stays_safe = on_standalone(
    test_deliveries.test_connection_left_without_a_transaction_stays_safe
)
test_work_that_succeeds_after_a_hidden_commit_is_processed = on_standalone(
    test_deliveries.test_work_that_succeeds_after_a_hidden_commit_is_processed
)
test_marker_of_work_that_fails_after_a_hidden_commit_is_deleted = on_standalone(
    test_deliveries.test_marker_of_work_that_fails_after_a_hidden_commit_is_deleted
)
test_marker_of_another_instance_does_not_hide_a_rollback = on_standalone(
    test_deliveries.test_marker_of_another_instance_does_not_hide_a_rollback
)
test_nothing_is_committed_after_a_swallowed_error_that_ended_the_transaction = on_standalone(
    test_deliveries.test_nothing_is_committed_after_a_swallowed_error_that_ended_the_transaction
)
test_handler_continues_after_an_error_inside_a_savepoint = on_standalone(
    test_deliveries.test_handler_continues_after_an_error_inside_a_savepoint
)
test_breaking_atomicity_is_rejected = on_standalone(test_deliveries.test_breaking_atomicity_is_rejected)


@pytest.mark.combine("bench", "bench_package")
def test_a_procedure_that_fails_after_a_row_count_is_rejected(bench):
    """This error is the easiest to miss, so it runs with every package on every driver."""
    test_deliveries.test_breaking_atomicity_is_rejected(bench, "procedure that fails after a row count")


@pytest.mark.parametrize("setting", NOCOUNT_SETTINGS)
def test_an_error_that_keeps_the_transaction_is_seen(bench, setting):
    """With ODBC, it waits behind the row count of an earlier statement."""
    result = bench.deliver(bench.sessions(setting), bench.message(), BREAKS_TRANSACTION["half of a batch"])
    assert result == DeliveryResult("IntegrityError", REFUSED)


@pytest.mark.parametrize("bench", ["server"], indirect=True)
def test_an_error_after_a_message_with_nowait_is_seen(bench):
    """Only a real server shows how it splits this reply."""
    result = bench.deliver(bench.sessions(), bench.message(), sent("EXEC reports_then_fails"))
    assert result == DeliveryResult("IntegrityError", REFUSED)


@ONE_PACKAGE_PER_DRIVER
def test_a_commit_a_rollback_and_a_caught_error_are_rejected(bench):
    sessions, message = bench.sessions(), bench.message()
    calls = map(faulty, [lambda session: session.commit(), lambda session: session.rollback(), swallow_an_error])
    for handler in (*calls, sent("SELECT 1 COMMIT"), sent("ROLLBACK TRANSACTION")):
        assert bench.deliver(sessions, message, handler) == DeliveryResult("AtomicityError", REFUSED)
    assert bench.deliver(sessions, message) == NEW


@pytest.mark.parametrize("extras", [NO_EXTRAS, ALL_EXTRAS], ids=["no extras", "all extras"])
def test_async_deliveries(new_bench, extras):
    pytest.importorskip("aioodbc")
    handlers = (
        async_deliveries.handler("COMMIT"),
        async_deliveries.begin_unseen,
        async_deliveries.handler(),
        async_deliveries.handler(),
    )
    spec = f"{SPEC}api: async\nruntime: none\n{extras}"
    results = async_deliveries.deliveries(new_bench("pyodbc"), *handlers, spec=spec)
    assert results == [*[DeliveryResult("AtomicityError", REFUSED)] * 2, NEW, DUPLICATE]
