"""Check that the user's handlers have the signatures that the generated package calls.

Handlers are parsed, never imported. Decorators, type aliases and imported handlers are left to a type checker.
"""

import ast
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Any

from inboxgen.repository.syntax import parse_module

FOLDER = "handlers"
UNTYPED = "Mapping[str, object]"

# Annotations that are accepted for an untyped message.
_MAPPINGS = frozenset({"Mapping", "MutableMapping", "Dict", "dict"})


@dataclass(frozen=True, slots=True)
class Signature:
    """The expected signature of a handler.

    Attributes:
        message: The name of the message class, a union of such names, or UNTYPED.
        result: The name of the return type.
        is_external: The effect is outside the database, so the handler receives a claim instead of a session.
        takes_all: The handler receives whole batches.
    """

    is_async: bool
    message: str
    result: str = "None"
    is_external: bool = False
    takes_all: bool = False

    @property
    def name(self) -> str:
        """The name of the handler function."""
        return "handle_batch" if self.takes_all else "handle"

    @property
    def arguments(self) -> Mapping[str, str]:
        """The type of each parameter, by name."""
        if self.is_external:
            return {"message": self.message, "claim": "Claim"}
        session = "AsyncSession" if self.is_async else "Session"
        if self.takes_all:
            return {"session": session, "messages": f"Sequence[{self.message}]"}
        return {"session": session, "message": self.message}

    def __str__(self) -> str:
        keyword = "async def" if self.is_async else "def"
        arguments = ", ".join(f"{name}: {type_name}" for name, type_name in self.arguments.items())
        return f"{keyword} {self.name}({arguments}) -> {self.result}"


@dataclass(frozen=True, slots=True)
class Mismatch:
    """The position, source line and actual signature of an incompatible handler."""

    line: int
    column: int
    source: str
    found: str


def is_handler(path: str) -> bool:
    """Return whether a path is in the handlers directory."""
    return PurePosixPath(path).parent.name == FOLDER


def signatures(normal_form: Iterable[str]) -> Mapping[str, Signature]:
    """Return the expected signature for each handler path, given the lines of the normalized spec."""
    settings = dict(line.split("=", 1) for line in normal_form if line.startswith(("api=", "package=", "consumer.")))
    if "api" not in settings or "package" not in settings:
        return {}
    try:
        package = json.loads(settings.pop("package"))
        is_async = json.loads(settings.pop("api")) == "async"
        consumers = [json.loads(setting) for setting in settings.values()]
        return {
            f"{package}/{FOLDER}/{consumer['identifier']}.py": Signature(
                is_async,
                _message_type(consumer),
                consumer.get("result", "None"),
                consumer.get("effect") == "external" and not consumer.get("staged"),
                consumer.get("batch") == "whole",
            )
            for consumer in consumers
        }
    except (ValueError, TypeError, LookupError, AttributeError):  # An invalid lock file is reported elsewhere.
        return {}


def _message_type(consumer: Mapping[str, Any]) -> str:
    routed = sorted({route["message"] for route in consumer.get("routes", ())})
    return " | ".join(consumer.get("listed_messages", routed)) or str(consumer.get("handles", UNTYPED))


def find_mismatch(text: str, expected: Signature) -> Mismatch | None:
    """Return the mismatch in a handler's source, or None if it is compatible or cannot be checked."""
    if f"\n{expected}:" in text:
        return None
    try:
        module = parse_module(text)
    except (SyntaxError, ValueError, RecursionError, MemoryError):  # Incomplete code, or newer syntax.
        return None
    lines = text.split("\n")
    binding = _binding(module, expected.name)
    if binding is None:
        return Mismatch(1, 1, lines[0], "no such function")
    if not isinstance(binding, ast.FunctionDef | ast.AsyncFunctionDef) or binding.decorator_list:
        return None
    if _is_compatible(binding, expected, _imports(module)):
        return None
    return Mismatch(binding.lineno, binding.col_offset + 1, lines[binding.lineno - 1], _format_signature(binding))


def _binding(module: ast.Module, name: str) -> ast.stmt | None:
    """Return the last top-level statement that may define `name`."""
    for statement in reversed(module.body):
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            if statement.name == name:
                return statement
        elif isinstance(statement, ast.ImportFrom):
            if {alias.asname or alias.name for alias in statement.names} & {name, "*"}:
                return statement
        elif any(_binds(node, name) for node in ast.walk(statement)):
            return statement
    return None


def _binds(node: ast.AST, name: str) -> bool:
    if isinstance(node, ast.Name):
        return node.id == name and isinstance(node.ctx, ast.Store)
    return name in (getattr(node, "name", ""), getattr(node, "asname", ""))


def _format_signature(function: ast.FunctionDef | ast.AsyncFunctionDef) -> str:
    keyword = "async def" if isinstance(function, ast.AsyncFunctionDef) else "def"
    returns = f" -> {ast.unparse(function.returns)}" if function.returns else ""
    return f"{keyword} {function.name}({ast.unparse(function.args)}){returns}"


def _is_compatible(
    function: ast.FunctionDef | ast.AsyncFunctionDef, expected: Signature, imports: Mapping[str, str]
) -> bool:
    arguments = function.args
    positional = [*arguments.posonlyargs, *arguments.args]
    required = len(positional) - len(arguments.defaults)
    takes_two = required <= 2 and (len(positional) >= 2 or arguments.vararg is not None)
    requires_keywords = any(default is None for default in arguments.kw_defaults)
    if not takes_two or requires_keywords or isinstance(function, ast.AsyncFunctionDef) is not expected.is_async:
        return False
    for argument, type_name in zip(positional, expected.arguments.values(), strict=False):
        if " | " in type_name and _omits_message(argument.annotation, expected, imports):
            return False
    named = [_annotated_type(argument.annotation, imports) for argument in positional[:2]]
    classes = (*named, "", "")
    expected_types = (*expected.arguments.values(), expected.result)
    actual_types = (*classes[:2], _annotated_type(function.returns, imports))
    return all(
        found in ("", type_name.partition("[")[0])
        for found, type_name in zip(actual_types, expected_types, strict=True)
    )


def _omits_message(annotation: ast.expr | None, expected: Signature, imports: Mapping[str, str]) -> bool:
    """Return whether a union lacks one of the expected messages, which the handler could mistake for another."""
    if expected.takes_all and isinstance(annotation, ast.Subscript):
        annotation = annotation.slice
    members = set()
    while isinstance(annotation, ast.BinOp):
        members.add(_annotated_type(annotation.right, imports))
        annotation = annotation.left
    members.add(_annotated_type(annotation, imports))
    return "" not in members and not members.issuperset(expected.message.split(" | "))


def _annotated_type(annotation: ast.expr | None, imports: Mapping[str, str]) -> str:
    """Return the name of a generated class, session, collection or None. Other annotations give an empty string."""
    if isinstance(annotation, ast.Constant) and annotation.value is None:
        return "None"
    if isinstance(annotation, ast.Constant) and isinstance(annotation.value, str):
        try:
            annotation = ast.parse(annotation.value, mode="eval").body
        except SyntaxError:
            return ""
    if isinstance(annotation, ast.Subscript):
        annotation = annotation.value
    if isinstance(annotation, ast.Attribute) and isinstance(annotation.value, ast.Name):
        return annotation.attr if imports.get(annotation.value.id) == "messages" else ""
    if not isinstance(annotation, ast.Name):
        return ""
    name = imports.get(annotation.id, annotation.id if annotation.id in _MAPPINGS else "")
    return "Mapping" if name in _MAPPINGS else name


def _imports(module: ast.Module) -> Mapping[str, str]:
    """Map local names to original names, for the imported types that can be checked."""
    found = {}
    for statement in module.body:
        if isinstance(statement, ast.ImportFrom):
            source = statement.module or ""
            is_generated = source.split(".")[-1] in ("messages", "external") or (statement.level and not source)
            known = {"Session", "AsyncSession"} if source.startswith("sqlalchemy") else {*_MAPPINGS, "Sequence"}
            for alias in statement.names:
                if is_generated or alias.name in known:
                    found[alias.asname or alias.name] = alias.name
    return found
