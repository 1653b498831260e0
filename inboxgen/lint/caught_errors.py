"""Decide from the syntax alone whether later code could learn of a caught error, and raise."""

from __future__ import annotations

import ast
from collections.abc import Iterable
from functools import lru_cache
from itertools import takewhile

from inboxgen.lint.values import Caller, Scope, Site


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
