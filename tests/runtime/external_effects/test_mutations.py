"""Mutation tests: removing a safeguard from the generated code must make its test fail."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from tests.runtime.external_effects import test_claims, test_sweep
from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.external_effects.harness import SPEC, ExternalInbox, Ledger
from tests.support.databases import database
from tests.support.generated import Change, generated

pytestmark = pytest.mark.tier("matrix")

MUTATIONS: dict[str, tuple[Change, Callable[..., None], str]] = {
    "token in the completion": (
        Change("_core/external_effects/statements", "(matches_token, ", "("),
        test_claims.test_a_replaced_worker_cannot_complete_an_open_claim,
        "sqlite",
    ),
    "condition of the sweep": (
        Change("_core/external_effects/sweeps", "leases.is_in_progress, leases.is_not_leased(database)", ""),
        test_sweep.test_sweep_skips_a_concurrently_completed_claim,
        "sqlite",
    ),
    "default of the state": (
        Change("models", "'done'", "'in progress'"),
        test_claims.test_a_marker_from_code_without_claims_is_done,
        "sqlite",
    ),
    "clock of the lease": (
        Change("_core/claims/postgresql", "statement_timestamp() +", "now() +"),
        test_claims.test_lease_starts_at_the_claim_and_not_at_transaction_start,
        "postgresql",
    ),
    "clock before the claim": (
        Change(
            "_core/external_effects/lease_sync", "self._deadline = started + ", "self._deadline = time.monotonic() + "
        ),
        test_claims.test_the_deadline_uses_the_monotonic_clock,
        "sqlite",
    ),
    "monotonic clock": (
        Change("_core/external_effects/lease_sync", "time.monotonic()", "time.time()"),
        test_claims.test_the_deadline_uses_the_monotonic_clock,
        "sqlite",
    ),
    "no release after an interruption": (
        Change("_core/external_effects/work_sync", "except Exception as error:", "except BaseException as error:"),
        partial(test_claims.test_interrupted_claim_stays_in_progress_for_its_lease, crash=KeyboardInterrupt),
        "sqlite",
    ),
    "NotApplied is retried": (
        Change("_core/external_effects/attempt_sync", "isinstance(error, self._effects.not_applied)", "False"),
        partial(test_claims.test_not_applied_is_retried, consumer="park"),
        "sqlite",
    ),
    "earlier result stays unknown": (
        Change("_core/external_effects/attempt_sync", "if not self._may_be_done:", "if True:"),
        test_claims.test_result_of_an_earlier_attempt_stays_unknown,
        "sqlite",
    ),
    "window of the idempotency key": (
        Change("_core/external_effects/attempt_sync", "found.now - found.received_at > window", "False"),
        test_claims.test_no_retry_after_the_idempotency_window,
        "sqlite",
    ),
    "consumer in the idempotency key": (
        Change("_core/external_effects/policies", "[scope, consumer]", "[scope]"),
        test_claims.test_idempotency_key_is_stable_and_unique,
        "sqlite",
    ),
    "state that others read": (
        Change("_core/external_effects/leases", 'return Report("parked", marker=marker)', "return None"),
        test_claims.test_transactional_consumer_respects_the_claim_state,
        "sqlite",
    ),
}


@pytest.mark.parametrize("rule", MUTATIONS)
def test_the_mutation_is_detected(rule: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    change, test, on = MUTATIONS[rule]
    package = generated(SPEC, changes=(change,))
    with skip_without_server(), database(on, package, tmp_path, "wal") as engine:
        inbox = ExternalInbox(package, engine, Ledger(tmp_path / "ledger.sqlite"))
        given: dict[str, Any] = {"inbox": inbox, "inbox_on": lambda *_, **__: inbox, "monkeypatch": monkeypatch}
        wanted = getattr(test, "func", test).__code__
        names = wanted.co_varnames[: wanted.co_argcount]
        with pytest.raises(AssertionError):
            test(**{name: value for name, value in given.items() if name in names})
