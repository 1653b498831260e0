"""Mutation tests: removing a safeguard from the generated code must make its test fail."""

from collections.abc import Callable

import pytest

from tests.runtime.dead_letters import test_concurrency, test_failures
from tests.runtime.dead_letters.harness import SPEC, Harness
from tests.support.generated import Change, generated

pytestmark = pytest.mark.tier("matrix")

MUTATIONS: dict[str, tuple[Change, Callable[..., None], str]] = {
    "count before the handler": (
        Change("_core/dead_letters/attempts/transitions", "status.attempts + 1\n", "status.attempts or 1\n"),
        test_failures.test_repeated_crashes_dead_letter_the_message,
        "sqlite",
    ),
    "last attempt is stored as dead": (
        Change(
            "_core/dead_letters/attempts/transitions",
            "DEAD if attempts == max_failures else status.state",
            "status.state",
        ),
        test_failures.test_repeated_crashes_dead_letter_the_message,
        "sqlite",
    ),
    "noted delivery counts once": (
        Change("_core/dead_letters/attempts/transitions", "status.reason != IN_FLIGHT:  # otherwise", "True:  #"),
        test_failures.test_message_is_dead_lettered_after_max_failures,
        "sqlite",
    ),
    "transient errors are not counted": (
        Change("_core/dead_letters/attempts/failures_sync", "causes.is_transient(error)", "False"),
        test_failures.test_transient_errors_are_not_counted,
        "sqlite",
    ),
    "separate row for a mismatch": (
        Change("_core/dead_letters/identity", "headers), self.without_counter(body))", "headers))"),
        test_failures.test_a_mismatch_gets_a_separate_row,
        "sqlite",
    ),
    "driver's error text": (
        Change("_core/dead_letters/attempts/stored_errors", "error = error.orig", "pass"),
        test_failures.test_driver_error_is_stored,
        "sqlite",
    ),
    "lock on a concurrently inserted row": (
        Change("_core/dead_letters/table", ".with_for_update()", ""),
        test_concurrency.test_a_concurrently_inserted_row_is_locked,
        "postgresql",
    ),
    "row is deleted with the effect": (
        Change("_core/dead_letters/past_failures_sync", "connection.execute(delete)\n                return", "return"),
        test_failures.test_success_deletes_the_row,
        "sqlite",
    ),
    "row is deleted after a duplicate": (
        Change("_core/dead_letters/past_failures_sync", "and self._is_done(report):", "and False:"),
        test_failures.test_success_deletes_the_row,
        "sqlite",
    ),
}


@pytest.mark.parametrize("rule", MUTATIONS)
def test_the_mutation_is_detected(rule: str, harness_on: Callable[..., Harness]) -> None:
    change, test, on = MUTATIONS[rule]
    harness = harness_on(on)
    harness.package = generated(SPEC, changes=(change,))
    with pytest.raises(AssertionError):
        test(harness)
