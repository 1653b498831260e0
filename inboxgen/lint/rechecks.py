"""Apply the error rules again, to work that their first pass misses.

That work is in `service_session`, in or after a function that returns early and otherwise raises, or off the paths in
`with session.begin():`. Earlier releases passed it, so each new finding is the warning W125.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from inboxgen.lint import claims, database, rules
from inboxgen.lint.begin_block import BeginBlock
from inboxgen.lint.caught_errors import may_be_tested
from inboxgen.lint.database import Transaction
from inboxgen.lint.paths import Claim
from inboxgen.lint.rules import Violation
from inboxgen.lint.values import Call, Site

_CAUGHT_ERRORS = ("L104", "L112")
_RAISE_AGAIN = (
    f"raise it again, even after a rollback, which in `service_session` does not undo the marker; {rules.SAVEPOINT_FIX}"
)


def check_claim(claim: Claim, tables: Collection[str]) -> Iterator[Violation]:
    """Check a claim whose paths are extended, and leave out what is reported on its ordinary paths."""
    errors = claims.check_until_commit(replace(claim, includes_services=False, follows_early_returns=False), tables)
    return _new_warnings(claims.check_until_commit(claim, tables), errors, claim.tracer.calls, claim.work)


def check_calls(calls: Sequence[Call], transaction: Transaction, tables: Collection[str]) -> Iterator[Violation]:
    """Check the services among the `calls` of a handler or a block."""
    inside = list(filter(database.is_in_service_session, calls))
    if inside:
        work = replace(transaction.with_services(inside), survives_errors=False)
        found = rules.check_calls(inside, work, tables)
        yield from _new_warnings(found, rules.check_calls(inside, transaction, tables), calls, work)


def check_begin_block(claim: Claim, block: BeginBlock, tables: Collection[str]) -> Iterator[Violation]:
    """Check the block around a claim, and leave out what is reported as an error."""
    work = claim.transaction.with_services(block.calls)
    if found := [error for error in rules.check_calls(block.calls, work, tables) if not _needs_paths(error, block)]:
        yield from _new_warnings(found, claims.check_until_commit(claim, tables), claim.tracer.calls, work)


def _needs_paths(error: Violation, block: BeginBlock) -> bool:
    """Return whether an error is a caught one that a rollback or a `raise` may still keep from the commit."""
    context = (site for site in error.context if site not in block.callers)
    return error.code == "L104" and (block.ends_early or may_be_tested(error.site, context))


def _new_warnings(
    found: Iterable[Violation], errors: Iterable[Violation], calls: Sequence[Call], work: Transaction
) -> Iterator[Violation]:
    known = set(map(_identity, errors))
    undoing = [call for call in calls if database.ends_transaction(call, work.operation(call.target) or "")]
    for violation in found:
        is_allowed = violation.code == "L102" or _recovers(violation, undoing)  # A service may end its savepoint.
        if is_allowed or _identity(violation) in known:
            continue
        if violation.code in _CAUGHT_ERRORS:
            what = "a caught error reaches the marker's commit"
            yield replace(violation, code="L112", what=what, fix=_RAISE_AGAIN, warning="W125")
        else:
            yield violation if violation.code.startswith("W") else replace(violation, warning="W125")


def _identity(violation: Violation) -> tuple[str, ast.AST]:
    """Return what is equal for two reports of one mistake, also if different calls lead to it."""
    return "L112" if violation.code in _CAUGHT_ERRORS else violation.code, violation.site.node


def _recovers(violation: Violation, undoing: Sequence[Call]) -> bool:
    """Return whether one of the `undoing` calls does what a savepoint would do in other code."""
    node = violation.site.node
    if violation.code == "L103":  # A retry is reported at its decorator, its loop or that loop's iterable.
        return any(node in (site.node, getattr(site.node, "iter", None)) for call in undoing for site in call.context)
    if isinstance(node, ast.ExceptHandler) and _catches_only_conflicts(node, violation.site):
        clause = set(ast.walk(node))
        return any(site.node in clause for call in undoing for site in (call.site, *call.context))
    return False


def _catches_only_conflicts(clause: ast.ExceptHandler, site: Site) -> bool:
    """Return whether a clause is the usual way to insert a row unless it exists."""
    return clause.type is not None and site.scope.value_of(clause.type).name.endswith(".IntegrityError")
