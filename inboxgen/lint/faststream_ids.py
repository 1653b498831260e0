"""Recognize the `message_id` that FastStream makes up for a Kafka, Redis or NATS message."""

import ast
import re

from inboxgen.lint.parameters import declared_type, parameters_of
from inboxgen.lint.tracer import Tracer
from inboxgen.lint.values import Scope

_MESSAGE_TYPE = re.compile(r"faststream\.(kafka|confluent|redis|nats)\.(\w+\.)*(Kafka|Redis|Nats)\w*Message")
_CONVERSIONS = ("str", "uuid.UUID")


def is_faststream_id(node: ast.expr, scope: Scope, tracer: Tracer) -> bool:
    """Return whether an expression is that id, also after a conversion or through a variable."""
    match node:
        case ast.Attribute(value=ast.Name(id=name), attr="message_id"):
            return _is_message(name, scope, tracer)
        case ast.Call(args=[argument]) if tracer.peek(node.func, scope).name in _CONVERSIONS:
            return is_faststream_id(argument, scope, tracer)
        case ast.Name() if value := _only_value(node, scope):
            return is_faststream_id(value, scope, tracer)
    return False


def _is_message(name: str, scope: Scope, tracer: Tracer) -> bool:
    """Return whether a name is a parameter with a message's type, of this function or an enclosing one."""
    if not (scope.function and scope.parent) or _count_bindings(name, scope.function):
        return False
    for parameter in parameters_of(scope):
        if parameter.arg == name:
            return bool(_MESSAGE_TYPE.fullmatch(declared_type(parameter, scope.parent, tracer).name))
    return _is_message(name, scope.parent, tracer)


def _only_value(variable: ast.Name, scope: Scope) -> ast.expr | None:
    """Return the value of a local variable that is assigned once, on an earlier line."""
    if not scope.function or _count_bindings(variable.id, scope.function) != 1:
        return None
    for node in ast.walk(scope.function):
        match node:
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                if name == variable.id and (node.end_lineno or node.lineno) < variable.lineno:
                    return node.value
    return None


def _count_bindings(name: str, function: ast.AST) -> int:
    names = (node for node in ast.walk(function) if isinstance(node, ast.Name))
    return sum(node.id == name and isinstance(node.ctx, ast.Store) for node in names)
