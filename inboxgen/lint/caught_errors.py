"""Decide without a path whether later code could learn of a caught error, or a rollback repairs the failure."""

import ast
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import takewhile

from inboxgen.lint import database
from inboxgen.lint.database import Transaction
from inboxgen.lint.rules import Violation
from inboxgen.lint.values import Call, Caller, Scope, Site

# The rules that report a caught error.
CODES = ("L104", "L112")


def unrepaired(violations: Iterable[Violation], calls: Sequence[Call], transaction: Transaction) -> Iterator[Violation]:
    """Leave out the doubtful violations for which a rollback among the `calls` does what a savepoint would do."""
    work = transaction.with_services(calls)
    undoing = [call for call in calls if database.ends_transaction(call, work.operation(call.target) or "")]
    return (violation for violation in violations if not (violation.is_doubtful and _is_repaired(violation, undoing)))


def _is_repaired(violation: Violation, undoing: Sequence[Call]) -> bool:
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


def may_be_tested(clause: Site, context: Iterable[Site]) -> bool:
    """Return whether a clause records its error, a `raise` follows it, or a caller uses its function's result.

    `context` leads to the clause from the code that commits, which cannot wait for a test further out.
    """
    if any(map(_records, ast.walk(clause.node))) or _last_raise(_root(clause.scope)) >= clause.node.lineno:
        return True
    outer = takewhile(lambda site: site.scope is not clause.scope, context)
    uses = [_plain_uses(_root(site.scope)).get(site.node) for site in outer if isinstance(site, Caller)]
    last_use = next((use for use in reversed(uses) if use is not ast.Return), ast.Expr)
    return bool(clause.scope.results) and last_use is not ast.Expr


def _records(node: ast.AST) -> bool:
    return isinstance(node, ast.Assign | ast.AugAssign) or (isinstance(node, ast.Attribute) and node.attr == "append")


def _root(scope: Scope) -> ast.AST:
    return scope.function or scope.source.tree


# Without these caches, a function with many calls or clauses would be walked once for each of them.
@lru_cache(maxsize=4096)
def _last_raise(function: ast.AST) -> int:
    """Return the line of a function's last `raise`, or 0."""
    return max((node.lineno for node in ast.walk(function) if isinstance(node, ast.Raise)), default=0)


@lru_cache(maxsize=4096)
def _plain_uses(function: ast.AST) -> dict[ast.AST | None, type[ast.stmt]]:
    """Map each expression whose result is discarded to `Expr`, and each that is only passed on to `Return`."""
    return {
        node.value.value if isinstance(node.value, ast.Await) else node.value: type(node)
        for node in ast.walk(function)
        if isinstance(node, ast.Expr | ast.Return)
    }
