"""Check a `claim_*_batch` block, and adapt the reports of the rules for a single claim to it."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from inboxgen.lint import database, recovery
from inboxgen.lint.batch_items import BatchItems
from inboxgen.lint.database import Transaction
from inboxgen.lint.paths import Claim
from inboxgen.lint.rules import Violation, at_call
from inboxgen.lint.values import Call, Class, Function, Manager

_WRITE_NEW = (
    "write `with claim_..._batch(session, pairs) as new:`, or `async with` in async code, "
    "and run your code only for the items of `new`"
)
_COMMIT_AFTER_BLOCK = (
    "write every item inside the block, and commit only after it; to commit in chunks, give each chunk its own block"
)
_RAISE = (
    "raise the error again, so that the whole batch fails, and then retry each message in a transaction of its own; "
    "an item that you skip keeps its marker and is lost, and a rollback to a savepoint fails the block"
)
# The usual fixes of these rules continue with the next item, in a savepoint or after a rollback.
_SKIPPING_FIXES = ("L112", "W117", "W124")


def check_block(claim: Claim) -> Iterator[Violation]:
    """Check that only the new items are written, and that all of them are written before the commit."""
    items = BatchItems(claim)
    yield from (replace(found, fix=_WRITE_NEW) for found in _check_result(claim, items, claim.work))
    yield from (replace(found, fix=_COMMIT_AFTER_BLOCK) for found in _check_commits(claim, items, claim.work))


def adapted(claim: Claim, violations: Iterable[Violation]) -> Iterator[Violation]:
    """Replace the fixes for a single claim that would repeat or lose some of a batch's messages."""
    around_block = {*recovery.catchers(site) for site in claim.call.context}
    for violation in violations:
        if violation.code in _SKIPPING_FIXES and violation.site not in around_block:
            yield replace(violation, fix=_RAISE)
        elif violation.code != "L109":  # `check_block` decides that.
            yield violation


def _check_result(claim: Claim, items: BatchItems, work: Transaction) -> Iterator[Violation]:
    if items.is_never_claimed:
        yield at_call("L109", claim.call, "claims nothing without `with`")
    elif items.is_new_ignored:
        yield at_call("L109", claim.call, "has new items that are never used")
    elif items.is_new_only_summarized:
        calls = [*_calls_in_block(claim), *claim.if_new.calls_before_commit]
        with_batch = [call for call in calls if items.come_from_whole_batch(call.inputs)]
        summarized = "has new items that are only tested or counted, and the whole batch"
        if any(database.is_write(call, work.operation(call.target) or "") for call in with_batch):
            yield at_call("L109", claim.call, f"{summarized} is written")
        elif any(_may_write(call, work) for call in with_batch):
            yield replace(at_call("L109", claim.call, f"{summarized} may be written"), is_doubtful=True)


def _check_commits(claim: Claim, items: BatchItems, work: Transaction) -> Iterator[Violation]:
    for commit in claim.if_new.first_commits:
        if database.is_in_service_session(commit):
            continue
        loops = set(filter(items.is_loop_over_new, commit.context))
        in_loop = [call for call in claim.tracer.calls if not loops.isdisjoint(call.context)]
        if any(database.is_write(call, work.operation(call.target) or "") for call in in_loop):
            yield at_call("L102", commit, "would commit the markers of items that are not written yet")
        elif any(_may_write(call, work) for call in in_loop):
            early = at_call("L102", commit, "would commit the markers of items that may not be written yet")
            yield replace(early, is_doubtful=True)


def _calls_in_block(claim: Claim) -> list[Call]:
    block = Manager(claim.call.node, claim.call.scope)
    return [call for call in claim.tracer.calls if block in call.context]


def _may_write(call: Call, work: Transaction) -> bool:
    """Return whether a call executes an unknown statement with parameters, or gives the session to unknown code."""
    if work.operation(call.target) == "execute":
        return len(call.inputs) > 1 and not database.sql_of(call)
    is_unknown = not isinstance(call.target, Function | Class) and not database.opens_service_session(call)
    return is_unknown and any(work.operation(given) == "" for given in call.inputs)
