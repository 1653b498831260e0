"""Find calls of `MessageKey` that do not fit its fields, or that pass an id that is unsafe as a key."""

import ast
import re
from collections.abc import Collection, Iterator
from pathlib import Path

from inboxgen.lint.parameters import declared_type, parameters_of
from inboxgen.lint.rules import Violation, short_name
from inboxgen.lint.sources import FunctionNode, Source
from inboxgen.lint.tracer import Tracer
from inboxgen.lint.values import Class, Scope, Site

KEY_CLASS = "MessageKey"

_MESSAGE_TYPE = re.compile(r"faststream\.(kafka|confluent|redis|nats)\.(\w+\.)*(Kafka|Redis|Nats)\w*Message")
_CONVERSIONS = ("str", "uuid.UUID")


def check_key_calls(source: Source, tracer: Tracer, packages: Collection[Path]) -> Iterator[Violation]:
    """Check each call in a file against the generated class. The tracer must follow imports into the `packages`."""
    aliases = {node.asname for node in ast.walk(source.tree) if isinstance(node, ast.alias) and node.name == KEY_CLASS}
    for call, scope in _calls(source.tree, tracer.module_scope(source), tracer):
        if short_name(call.func).rpartition(".")[2] not in (KEY_CLASS, *aliases) or _unpacks(call):
            continue
        called = tracer.peek(call.func, scope)
        if not isinstance(called, Class) or not any(map(called.scope.source.path.is_relative_to, packages)):
            continue
        if faults := " and ".join(_faults(call, called.node)):
            yield Violation("W119", f"`{KEY_CLASS}` {faults}", Site(call, scope))
        if any(is_faststream_id(value, scope, tracer) for value in _key_values(call, called.node)):
            yield Violation("W120", f"`{KEY_CLASS}` gets FastStream's `message_id`", Site(call, scope))


def _calls(root: ast.AST, scope: Scope, tracer: Tracer) -> Iterator[tuple[ast.Call, Scope]]:
    """Yield the calls in a module or function, each with a scope that knows the imports of its functions."""
    nodes = list(ast.iter_child_nodes(root))
    for node in nodes:
        if not isinstance(node, FunctionNode | ast.Lambda):
            nodes += ast.iter_child_nodes(node)
    if scope.function:
        tracer.execute([node for node in nodes if isinstance(node, ast.Import | ast.ImportFrom)], scope)
    for node in nodes:
        if isinstance(node, FunctionNode | ast.Lambda):
            yield from _calls(node, Scope(scope.source, scope, node), tracer)
        elif isinstance(node, ast.Call):
            yield node, scope


def _unpacks(call: ast.Call) -> bool:
    has_star = any(isinstance(argument, ast.Starred) for argument in call.args)
    return has_star or any(keyword.arg is None for keyword in call.keywords)


def _fields(key_class: ast.ClassDef) -> dict[str, ast.AnnAssign]:
    return {ast.unparse(node.target): node for node in key_class.body if isinstance(node, ast.AnnAssign)}


def _key_values(call: ast.Call, key_class: ast.ClassDef) -> list[ast.expr]:
    """Return the arguments that identify the message. A field with a default is only an extra column."""
    required = [name for name, field in _fields(key_class).items() if field.value is None]
    return [keyword.value for keyword in call.keywords if keyword.arg in required]


def _faults(call: ast.Call, key_class: ast.ClassDef) -> Iterator[str]:
    fields = _fields(key_class)
    given = [keyword.arg for keyword in call.keywords]
    if missing := [f"`{name}=`" for name, field in fields.items() if field.value is None and name not in given]:
        yield f"needs {', '.join(missing)}"
    if unknown := [f"`{name}`" for name in given if name not in fields]:
        yield f"has no field {', '.join(unknown)}"


def is_faststream_id(node: ast.expr, scope: Scope, tracer: Tracer) -> bool:
    """Return whether an expression is the `message_id` that FastStream makes up for Kafka, Redis or NATS.

    It is also recognized after a conversion, or through a variable.
    """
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
