"""Without any one of the guide's rules, its code does worse than the old code alone."""

import pytest

from tests.product.cutover import old_code
from tests.product.cutover.instances import new_instance
from tests.product.cutover.scenarios import SCENARIOS, added_faults, faults

EXPLICIT_COMMIT = """\
from contextlib import contextmanager

@contextmanager
def begin(session):
    try:
        yield
        session.commit()
    except BaseException:
        session.rollback()
        raise

"""
# In the recipe's block, the old code's commit would raise instead of losing work.
NO_SERVICE_SESSION = (
    ("with service_session(session, SessionLocal) as inner:", "for inner in [session]:"),
    ("def receive(", f"{EXPLICIT_COMMIT}def receive("),
)
NO_ROLLBACK = ("raise NotProcessed", 'return result == "duplicate"')
ROLLBACK_ONLY_FOR_DUPLICATES = (
    'if result != "processed":',
    'if result == "failed":\n                    return False\n                if result != "processed":',
)
NOTHING_DEFERRED = ("deferred.append", "lambda send: send()")
BARE_CLAIM = (*NO_SERVICE_SESSION, NO_ROLLBACK, NOTHING_DEFERRED)
CASES = {
    "bare claim, two commits": (BARE_CLAIM, old_code.row_last_with_two_commits, "error", "lost second row"),
    "bare claim, cleanup": (BARE_CLAIM, old_code.early_commit_with_cleanup, "error", "lost second row"),
    "no service_session": (NO_SERVICE_SESSION, old_code.row_last_with_two_commits, "error", "lost second row"),
    "duplicate is committed": ([NO_ROLLBACK], old_code.early_commit_with_cleanup, "race and error", "lost second row"),
    "error is committed": ([ROLLBACK_ONLY_FOR_DUPLICATES], old_code.returns_an_error, "error", "lost second row"),
    "mail is not deferred": ([NOTHING_DEFERRED], old_code.one_transaction, "crash after the mail", "repeated mail"),
    "job is not deferred": ([NOTHING_DEFERRED], old_code.one_transaction, "repeat", "lost job"),
}


@pytest.mark.parametrize(("edits", "style", "scenario", "fault"), CASES.values(), ids=CASES)
def test_each_rule_is_necessary(postgresql, edits, style, scenario, fault):
    assert fault in added_faults(postgresql, style, new_instance(*edits), SCENARIOS[scenario])


def test_service_session_is_still_necessary_without_the_old_check(postgresql):
    new = new_instance(*NO_SERVICE_SESSION)
    assert "lost second row" in faults(postgresql, old_code.without_the_old_check, SCENARIOS["error"], new, new, new)
