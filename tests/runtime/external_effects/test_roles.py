"""The documented grants suffice to claim, complete and sweep. Without UPDATE, no external call is made."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from tests.runtime.external_effects.harness import ExternalInbox
from tests.runtime.external_effects.open_claims import failing
from tests.runtime.guards.delivery import Counter
from tests.runtime.guards.roles import SERVERS, give, grants, role


@pytest.mark.parametrize("on", SERVERS)
def test_documented_grants_are_needed_and_sufficient(
    inbox_on: Callable[[str], ExternalInbox], on: str, caplog: pytest.LogCaptureFixture
) -> None:
    inbox = inbox_on(on)
    counter = Counter(inbox.package, inbox.engine)
    with role(counter) as engine:
        limited = replace(inbox, engine=engine)
        needed = grants(inbox.package, on)
        assert sum("UPDATE" in grant for grant in needed) == 1
        give(counter, engine, [grant.replace(", UPDATE", "") for grant in needed])
        assert limited.outcome_of("retry", "a") in ("ProgrammingError", "OperationalError")
        assert not inbox.ledger.keys("a") and "GRANT SELECT, INSERT, UPDATE" in caplog.text
        give(counter, engine, needed)
        assert [limited.outcome_of("retry", "a") for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
        limited.outcome_of("park", "b", failing(limited, KeyboardInterrupt()))
        inbox.age("b")
        assert limited.sweep() == (1, 0, 0)
