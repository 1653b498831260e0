"""Find the HTTP error responses that a function can return."""

import ast
import re
from collections.abc import Iterable, Iterator
from functools import lru_cache
from http import HTTPStatus

from inboxgen.lint.parameters import is_response
from inboxgen.lint.rules import Violation
from inboxgen.lint.tracer import Tracer
from inboxgen.lint.values import Caller, Literal, Scope, Site, Value

_RESPONSE_FACTORY = re.compile(r"(\w*Response|make_response|json_response|response_class)$")
_RESPONSE_LIBRARY = re.compile(r"(flask|werkzeug|quart|fastapi|starlette|litestar|aiohttp|django|rest_framework)\.")
_STATUS_CONSTANT = re.compile(r".*\.HTTP_(\d{3})_\w+")
_ERROR_STATUSES = frozenset(status.value for status in HTTPStatus if status >= HTTPStatus.BAD_REQUEST)


def returned_errors(tracer: Tracer, root: Scope) -> Iterator[Violation]:
    """Yield a warning for each statement that makes an error response which the function `root` returns."""
    contexts: dict[Scope, tuple[Site, ...]] = {root: ()}
    for call in tracer.calls:
        caller = Caller(call.node, call.scope)
        if callee := tracer.callees.get(caller):
            contexts[callee] = (*call.context, caller)
    returned = _returned_values(root, contexts)
    for scope, context in contexts.items():
        for node in _returns_and_assignments(scope.function) if scope.function else ():
            status = _statement_status(node, scope, returned, tracer)
            if status in _ERROR_STATUSES:
                what = f"status {status} is returned, but the marker is committed"
                yield Violation("W113", what, Site(node, scope), context)


@lru_cache(maxsize=4096)
def _returns_and_assignments(function: ast.AST) -> list[ast.Return | ast.Assign | ast.AnnAssign]:
    return [node for node in ast.walk(function) if isinstance(node, ast.Return | ast.Assign | ast.AnnAssign)]


def _returned_values(root: Scope, scopes: Iterable[Scope]) -> set[Value]:
    """Return the values that a function may return whole, without those that they were computed from."""
    computed = {
        value
        for scope in scopes
        for node, value in scope.values.items()
        if not isinstance(node, ast.Name | ast.Call | ast.Await | ast.IfExp | ast.BoolOp | ast.NamedExpr)
    }
    returned = list(root.results)
    for value in returned:
        # The inputs of a merged value are its alternatives. It has their name, or none.
        if value not in computed and type(value) is Value:
            returned += [given for given in value.inputs if value.name in ("?", given.name) and given not in returned]
    return set(returned)


def _statement_status(
    node: ast.Return | ast.Assign | ast.AnnAssign, scope: Scope, returned: set[Value], tracer: Tracer
) -> int | None:
    match node:
        case ast.Assign(targets=[ast.Attribute(value=ast.Name() as response, attr="status_code")]):
            value = scope.value_of(response)
            is_returned = value in returned and _RESPONSE_LIBRARY.match(value.name)
            return _status(node.value, scope) if is_returned or is_response(response.id, scope, tracer) else None
        case ast.Assign(targets=[ast.Tuple()]):
            return None
    return _response_status(node.value, scope) if node.value and scope.value_of(node.value) in returned else None


def _response_status(node: ast.expr, scope: Scope) -> int | None:
    match node:
        case ast.Tuple(elts=[_, status] | [_, status, ast.Dict()]):
            return _status(status, scope)
        case ast.Call():
            name = scope.value_of(node.func).name
            if _RESPONSE_LIBRARY.match(name) and _RESPONSE_FACTORY.search(name):
                named = [keyword.value for keyword in node.keywords if keyword.arg in ("status", "status_code")]
                return next((_status(argument, scope) for argument in (*named, *node.args[1:2])), None)
    return None


def _status(node: ast.expr, scope: Scope) -> int | None:
    value = scope.value_of(node)
    if isinstance(value, Literal):
        return value.constant if isinstance(value.constant, int) else None
    if match := _STATUS_CONSTANT.fullmatch(value.name):
        return int(match[1])
    return HTTPStatus.__members__.get(value.name.removeprefix("http.HTTPStatus.").removesuffix(".value"))
