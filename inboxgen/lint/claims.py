"""Check the code between a claim and its commit, and the response that follows.

The commit is `session.commit()`, the end of a `begin()` block or of the application's own context manager that commits,
or the end of a FastAPI endpoint whose session comes from a `Depends` generator that commits. A commit or rollback that
a `begin()` block rejects at run time is not reported.
"""

import ast
from collections.abc import Collection, Iterator
from dataclasses import replace
from itertools import takewhile

from inboxgen.lint import caught_errors, recovery, responses, rules
from inboxgen.lint.paths import Claim, root_scope
from inboxgen.lint.results import TEST_RESULT
from inboxgen.lint.rules import Violation, at_call
from inboxgen.lint.values import Call, Caller, Site

_LOOP_FIX = (
    "raise it again, or have the message redelivered, and move its claim and work into `with session.begin_nested():`, "
    "inside the block that catches the error, because a rollback would undo any earlier messages of the transaction; "
    "only if the message is complete without the failed work, put just that work in the savepoint"
)


def check_until_commit(claim: Claim, tables: Collection[str]) -> Iterator[Violation]:
    """Check the calls that run after a claim and before its commit."""
    calls = claim.if_new.calls_before_commit
    # A retry around the claim repeats the claim too.
    inside = [replace(call, context=_inner_context(call, claim.call)) for call in calls]
    # Unlike in a block, the application may catch an error here, provided that it then does not commit.
    found = rules.check_calls(inside, claim.transaction, tables)
    yield from (violation for violation in found if violation.code not in caught_errors.CODES)
    for call in (claim.call, *calls):
        is_service_work = claim.transaction.is_service_work(call)
        for catcher, is_certain in claim.if_new.committing_catchers(call):
            if not is_certain:  # A flag may end the loop, or an unknown call may replace the session.
                what = "a caught error can reach the next message's commit"
                yield Violation("W124", what, catcher, call.context, is_doubtful=is_service_work)
            elif is_service_work:
                yield rules.caught_in_service(catcher, call)
            else:
                what = "a caught error reaches the commit without a rollback"
                fix = _LOOP_FIX if _skips_one_message(catcher, claim.call) else ""
                yield Violation("L112", what, catcher, call.context, fix)
    if claim.if_duplicate.commits_untested_write():
        untested = at_call("L109", claim.call, "is followed by a write before its result is tested")
        yield replace(untested, fix=TEST_RESULT)


def check_responses(claim: Claim, tables: Collection[str]) -> Iterator[Violation]:
    """Check that a new message gets no error response if its marker is committed. `claim` may also open a block."""
    errors = list(responses.returned_errors(claim.tracer, root_scope(claim.call)))
    if not errors:
        return
    if any(rules.check_marker_writes(claim.tracer.calls, claim.transaction, tables)):
        return  # The code may delete the marker.
    # An error that a duplicate can reach may be meant for duplicates only, behind a test that is not understood.
    for_duplicates = claim.if_duplicate.statements()
    yield from (error for error in errors if error.site not in for_duplicates and claim.if_new.keeps_marker(error.site))


def _skips_one_message(catcher: Site, claim: Call) -> bool:
    """Return whether a loop surrounds both the claim and the code that catches its message's error."""
    outer = takewhile(lambda site: catcher not in recovery.catchers(site), claim.context)
    return any(isinstance(site.node, ast.For | ast.AsyncFor | ast.While) for site in outer)


def _inner_context(call: Call, claim: Call) -> tuple[Site, ...]:
    return tuple(site for site in call.context if isinstance(site, Caller) or site not in claim.context)
