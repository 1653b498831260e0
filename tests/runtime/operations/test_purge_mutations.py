"""Mutation tests: removing any rule from the generated purge makes a test fail."""

from collections.abc import Callable

import pytest

from tests.runtime.external_effects.harness import SPEC, ExternalInbox
from tests.runtime.operations import test_purge
from tests.support.generated import Change, generated

pytestmark = pytest.mark.tier("matrix")

RETENTION = "_core/operations/purge/retention"
NEEDED: dict[str, tuple[Change, Callable[..., None]]] = {
    "the last change of state": (
        Change(RETENTION, "sa.or_(processed_at.is_(None), processed_at <= cutoff),", ""),
        test_purge.test_only_expired_markers_are_deleted,
    ),
    "what is not done": (
        Change("operations/purge", 'state="state",', ""),
        test_purge.test_only_expired_markers_are_deleted,
    ),
    "the limit": (
        Change("_core/operations/purge/transactions_sync", "min(page_size, limit - purged.rows)", "page_size"),
        test_purge.test_dry_run_and_limit,
    ),
}


@pytest.mark.parametrize("rule", NEEDED)
def test_removing_a_rule_fails_its_test(
    rule: str, inbox_on: Callable[..., ExternalInbox], monkeypatch: pytest.MonkeyPatch
) -> None:
    change, check = NEEDED[rule]
    package = generated(SPEC, changes=(change,))
    monkeypatch.setattr(package.operations.purge.PURGER, "batch_size", 10)
    with pytest.raises(AssertionError):
        check(inbox_on("sqlite", package))
