"""Removing any fingerprint or result safeguard from the generated code gives a redelivery the wrong result."""

import subprocess
import sys
from collections.abc import Callable

import pytest

from tests.runtime.inbox.shop import SPEC, Shop
from tests.support.crash import CRASH, CRASH_EXIT_CODE
from tests.support.generated import Change, environment, generated
from tests.support.outcomes import outcome_name

pytestmark = pytest.mark.tier("matrix")

# A delivery whose process is killed as soon as its transaction is committed.
KILLED = f"""
import os, sys
from importlib import import_module
from sqlalchemy import create_engine, event
from sqlalchemy.orm import Session
from tests.runtime.inbox.shop import Shop
_, package, url, id = sys.argv
shop = Shop(import_module(package), create_engine(url), id=id)
event.listen(Session, "after_commit", lambda session: {CRASH})
shop.deliver("credit", shop.message(), shop.note("first"))
"""


def killed_after_the_commit(shop: Shop) -> str:
    """Return the result of the redelivery."""
    url = shop.engine.url.render_as_string(hide_password=False)
    command = [sys.executable, "-c", KILLED, shop.package.__name__, url, shop.id]
    assert subprocess.run(command, env=environment(), check=False).returncode == CRASH_EXIT_CODE
    again = shop.deliver("credit", shop.message(), shop.note("second"))
    return f"{again.outcome.name} {again.result and again.result.text}"


def other_content(consumer: str) -> Callable[[Shop], str]:
    def deliver_both(shop: Shop) -> str:
        shop.deliver(consumer, shop.message(), shop.note("first"))
        return outcome_name(shop.package, lambda: shop.deliver(consumer, shop.message(amount=2), shop.note("second")))

    return deliver_both


COMMITTED = '        return Report("processed", result)'
KEPT_LATER = """\
        with self.sessions.begin() as later:
            later.execute(store_result(self.inbox, self._values, text))
"""
KEPT_APART = (
    Change("_core/consume/marking_sync", "connection.execute(update, execution_options=UNSTREAMED)", "pass"),
    Change("_core/consume/marking_sync", COMMITTED, KEPT_LATER + COMMITTED),
)
RULES: dict[str, tuple[tuple[Change, ...], Callable[[Shop], str], str, str]] = {
    "the result is kept in the effect's transaction": (
        KEPT_APART,
        killed_after_the_commit,
        "DUPLICATE first",
        "DUPLICATE None",
    ),
    "the content of a completed message is compared": (
        (Change("_core/inbox/markers", "differ(marker[inbox.fingerprint], fingerprint)", "False"),),
        other_content("credit"),
        "MISMATCH",
        "DUPLICATE",
    ),
    "the fast path compares it too": (
        (Change("consumers", 'sessions, "cached", key, fingerprint', 'sessions, "cached", key, None'),),
        other_content("cached"),
        "MISMATCH",
        "DUPLICATE",
    ),
}


@pytest.mark.parametrize("rule", RULES)
def test_mutation_changes_the_result(rule: str, shop_on: Callable[[str], Shop]) -> None:
    changes, deliver, good, bad = RULES[rule]
    assert deliver(shop_on("sqlite")) == good
    shop = shop_on("sqlite")
    shop.package = generated(SPEC, changes=changes)
    assert deliver(shop) == bad
