"""Check the code between a claim and its commit, and the response that follows."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace

from inboxgen.lint import responses, rules
from inboxgen.lint.database import Transaction
from inboxgen.lint.paths import Paths, root_scope
from inboxgen.lint.results import TEST_RESULT
from inboxgen.lint.rules import Violation, at_call
from inboxgen.lint.tracer import Tracer
from inboxgen.lint.values import Call, Caller, Site


def check_until_commit(
    claim: Call, tracer: Tracer, transaction: Transaction, tables: Collection[str]
) -> Iterator[Violation]:
    """Check the calls that run after a claim and before its commit."""
    paths = Paths(claim, tracer, transaction, is_new=True)
    calls = paths.calls_before_commit()
    # A retry around the claim repeats the claim too.
    inside = [replace(call, context=_inner_context(call, claim)) for call in calls]
    # Unlike in a block, the application may catch an error here, provided that it then does not commit.
    yield from (found for found in rules.check_transactional(inside, transaction) if found.code != "L104")
    yield from rules.check_marker_writes(inside, transaction, tables)
    for call in (claim, *calls):
        for catcher in paths.committing_catchers(call):
            yield Violation("L112", "a caught error reaches the commit without a rollback", catcher, call.context)
    if Paths(claim, tracer, transaction, is_new=False).commits_untested_write():
        yield replace(at_call("L109", claim, "is followed by a write before its result is tested"), fix=TEST_RESULT)


def calls_before_commit(claim: Call, tracer: Tracer, transaction: Transaction) -> list[Call]:
    """Return the calls that a new message makes between a claim and its commit."""
    return Paths(claim, tracer, transaction, is_new=True).calls_before_commit()


def check_responses(
    claim: Call, tracer: Tracer, transaction: Transaction, tables: Collection[str]
) -> Iterator[Violation]:
    """Check that a new message gets no error response if its marker is committed. `claim` may also open a block."""
    errors = list(responses.returned_errors(tracer, root_scope(claim)))
    may_delete_marker = any(rules.check_marker_writes(tracer.calls, transaction, tables))
    if not errors or may_delete_marker:
        return
    # An error that a duplicate can reach may be meant for duplicates only, behind a test that is not understood.
    for_duplicates = Paths(claim, tracer, transaction, is_new=False).statements()
    paths = Paths(claim, tracer, transaction, is_new=True)
    yield from (error for error in errors if error.site not in for_duplicates and paths.keeps_marker(error.site))


def _inner_context(call: Call, claim: Call) -> tuple[Site, ...]:
    return tuple(site for site in call.context if isinstance(site, Caller) or site not in claim.context)
