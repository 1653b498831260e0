"""Find where env.py adds the inbox under an outdated section or database, and compute the correction."""

import ast
from collections.abc import Iterator
from copy import deepcopy
from itertools import product

from inboxgen.repository.configure.env_wrapper import (
    Condition,
    branch_for,
    excludes,
    parse_condition,
    wrapped,
    wrapper_name,
)
from inboxgen.repository.syntax import is_offline_configure


def outdated_expression(script: ast.Module, module: str, condition: Condition) -> ast.IfExp | None:
    """Return the first conditional expression with the inbox, if `script` omits it for a value of `condition`."""
    wrapper = wrapper_name(module)
    cases = (
        {expression: [value] for expression, value in zip(condition, values, strict=True)}
        for values in product(*condition.values())
    )
    if all(_uses(script, wrapper, case) for case in cases):
        return None
    expressions = (node for node in _reachable(script, {}) if isinstance(node, ast.IfExp))
    return next((expression for expression in expressions if _uses(expression, wrapper, {})), None)


def corrected(expression: ast.expr, module: str, condition: Condition) -> str:
    """Return `expression` with the inbox added for `condition` alone.

    To edit only its test could move or hide another inbox.
    """
    without_inbox = _RemoveWrapper(wrapper_name(module)).visit(deepcopy(expression))
    return wrapped(ast.unparse(without_inbox), module, condition)


def _uses(code: ast.AST, name: str, case: Condition) -> bool:
    return any(isinstance(node, ast.Name) and node.id == name for node in _reachable(code, case))


def _reachable(node: ast.AST, case: Condition) -> Iterator[ast.AST]:
    """Yield the nodes that autogenerate may evaluate in `case`, which has one value for each of its expressions."""
    if is_offline_configure(node):
        return
    yield node
    children: list[ast.AST] = list(ast.iter_child_nodes(node))
    if isinstance(node, ast.IfExp):
        tested = parse_condition(node.test)
        if excludes(node.test, case):
            children = [node.orelse]
        elif tested and tested.keys() <= case.keys():
            children = [node.body]
    for child in children:
        yield from _reachable(child, case)


class _RemoveWrapper(ast.NodeTransformer):
    """Removes the calls of one inbox's wrapper, and the branches that then make no difference."""

    def __init__(self, wrapper: str) -> None:
        self._wrapper = wrapper

    def visit_Call(self, node: ast.Call) -> ast.expr:
        self.generic_visit(node)
        if ast.unparse(node.func) != self._wrapper:
            return node
        arguments = [*node.args, *(keyword.value for keyword in node.keywords)]
        return arguments[0] if arguments else ast.List([], ast.Load())

    def visit_IfExp(self, node: ast.IfExp) -> ast.expr:
        self.generic_visit(node)
        otherwise = branch_for(node.orelse, parse_condition(node.test))
        return node.orelse if ast.dump(node.body) == ast.dump(otherwise) else node
