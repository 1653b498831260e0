"""Check that the results of `claim_*` and `publish` calls are awaited and used."""

import ast
from collections.abc import Collection, Iterator
from dataclasses import replace

from inboxgen.lint.rules import Violation, at_call
from inboxgen.lint.values import Call, Scope

TEST_RESULT = "write `if claim_...(session, key):`, and put your code under it"


def check_claim(claim: Call, *, is_async: bool) -> Iterator[Violation]:
    """Check that a claim is awaited if it must be, and that its result is used."""
    parents = parents_in(claim.scope)
    is_awaited = isinstance(parents[claim.node], ast.Await)
    users = _users(parents[claim.node] if is_awaited else claim.node, parents)
    is_only_tested = all(isinstance(user, ast.If | ast.UnaryOp | ast.Assert | ast.Compare) for user in users)
    if is_async and not is_awaited and is_only_tested:
        yield at_call("L111", claim, "is not awaited")
    elif not users:
        yield replace(at_call("L109", claim, "has a result that is never used"), fix=TEST_RESULT)


def check_publish_is_awaited(calls: Collection[Call]) -> Iterator[Violation]:
    """Check that the coroutine of an async `publish` is not discarded."""
    for call in calls:
        if call.is_publish and not _users(call.node, parents_in(call.scope)):
            yield at_call("W115", call, "is not awaited")


def parents_in(scope: Scope) -> dict[ast.AST, ast.AST]:
    """Map each node of a function or module to its parent."""
    enclosing = scope.function or scope.source.tree
    return {child: parent for parent in ast.walk(enclosing) for child in ast.iter_child_nodes(parent)}


def _users(result: ast.AST, parents: dict[ast.AST, ast.AST]) -> list[ast.AST]:
    """Return the nodes that use an expression's result, directly or through a local variable."""
    match parent := parents[result]:
        case ast.Expr():
            return []
        case ast.BoolOp():
            return _users(parent, parents) or [parent]
        case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
            return _variable_users(name, parents)
        case ast.NamedExpr():
            return [*_users(parent, parents), *_variable_users(parent.target.id, parents)]
    return [parent]


def _variable_users(name: str, parents: dict[ast.AST, ast.AST]) -> list[ast.AST]:
    users = []
    for node, parent in parents.items():
        if isinstance(node, ast.Name) and node.id == name and isinstance(node.ctx, ast.Load):
            users.append(parents[parent] if isinstance(parent, ast.BoolOp) else parent)
        elif isinstance(node, ast.Global | ast.Nonlocal) and name in node.names:
            users.append(node)
    return users
