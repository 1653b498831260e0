"""What the tracer knows about the values in a handler, and the calls that it records."""

import ast
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from inboxgen.lint.sources import FunctionNode, Located, Source

# The first step of every name that is imported from a generated package.
GENERATED = "<inbox>"
# The tracer records the end of a `with` block, and an assignment to an attribute, as calls of these methods.
EXIT = "__exit__"
ASSIGN = "__setattr__"


@dataclass(eq=False, kw_only=True)
class Value:
    """A value, described by how it was obtained.

    Attributes:
        steps: The attribute names and call nodes that lead to it. Nodes distinguish two sessions from one factory.
            The first step is a library's name, or a unique object if the origin is unknown.
        inputs: The values that it was computed from.
    """

    steps: tuple[object, ...] = field(default_factory=lambda: (object(),))
    inputs: list[Value] = field(default_factory=list)

    @cached_property
    def name(self) -> str:
        """The steps as text, such as `httpx.Client().post`. An unknown origin is `?`."""
        origin = self.steps[0] if isinstance(self.steps[0], str) else "?"
        return origin + _spell(self.steps[1:])

    def then(self, step: object, *inputs: Value) -> Value:
        """Return an attribute of this value, or the result of calling it."""
        return Value(steps=(*self.steps, step), inputs=[self, *inputs])

    def relative_to(self, origin: Value) -> str | None:
        """Return the steps from `origin`, such as `.connection().commit`, or None if this has another origin."""
        length = len(origin.steps)
        return _spell(self.steps[length:]) if self.steps[:length] == origin.steps else None


def _spell(steps: Iterable[object]) -> str:
    return "".join(f".{step}" if isinstance(step, str) else "()" for step in steps)


@dataclass(eq=False)
class Literal(Value):
    """A constant. In a formatted string, each unknown part is `?`."""

    constant: object


@dataclass(eq=False)
class Module(Value):
    """One of the application's modules or packages. `stem` is its path without a suffix."""

    stem: Path


@dataclass(eq=False)
class Function(Value):
    """One of the application's functions. `receiver` is the first argument of a bound method."""

    node: FunctionNode | ast.Lambda
    scope: Scope
    receiver: Value | None = None

    def uses(self, *attributes: str) -> bool:
        """Return whether this function, or one that it has called by name, uses a chain of attributes."""
        functions = [self]
        for function in functions:
            for node in ast.walk(function.node):
                if _ends_with(node, attributes):
                    return True
                named = function.scope.variables.get(node.id) if isinstance(node, ast.Name) else None
                if isinstance(named, Function) and named not in functions:
                    functions.append(named)
        return False


def _ends_with(node: ast.AST, attributes: tuple[str, ...]) -> bool:
    if not attributes:
        return True
    return isinstance(node, ast.Attribute) and node.attr == attributes[-1] and _ends_with(node.value, attributes[:-1])


@dataclass(eq=False)
class Class(Value):
    """One of the application's classes."""

    node: ast.ClassDef
    scope: Scope


@dataclass(eq=False)
class Instance(Value):
    """An instance of one of the application's classes."""

    of_class: Class
    attributes: dict[str, Value] = field(default_factory=dict)


@dataclass(eq=False)
class Provider(Value):
    """A generator or context manager that provides a value, and is described by the same steps.

    Leaving it does not close that value.
    """

    provided: Value

    @classmethod
    def of(cls, value: Value) -> Provider:
        """Return a provider of `value`."""
        return cls(value, steps=value.steps, inputs=value.inputs)


def provided_by(value: Value) -> Value:
    """Return what a provider provides. Any other value stands for itself."""
    return value.provided if isinstance(value, Provider) else value


@dataclass(eq=False)
class Scope:
    """A module, or one call of a function. `values` has the result of each expression that was evaluated."""

    source: Source
    parent: Scope | None = None
    function: FunctionNode | ast.Lambda | None = None
    variables: dict[str, Value] = field(default_factory=dict)
    values: dict[ast.AST, Value] = field(default_factory=dict)
    results: list[Value] = field(default_factory=list)

    def value_of(self, node: ast.AST) -> Value:
        """Return the value of an expression, which is unknown if it was not evaluated."""
        return self.values.get(node) or Value()


@dataclass(frozen=True)
class Site:
    """A node in a scope."""

    node: Located
    scope: Scope

    @property
    def value(self) -> Value:
        """The value of the expression."""
        return self.scope.value_of(self.node)


class Caller(Site):
    """A call that the tracer has followed into a function."""


class Decorator(Site):
    """A decorator of a function that is running."""


class Manager(Site):
    """The context manager of a `with` block that is running."""


@dataclass(frozen=True)
class Call:
    """A call that a handler can make.

    `context` has the enclosing callers, decorators, context managers, loops and `try` bodies, outermost first.
    """

    node: ast.Call
    scope: Scope
    target: Value
    arguments: list[Value]
    keywords: dict[str, Value]
    context: tuple[Site, ...]

    @property
    def site(self) -> Site:
        """The call's position."""
        return Site(self.node, self.scope)

    @property
    def method(self) -> str:
        """The last part of the target's name."""
        return self.target.name.rpartition(".")[2]

    @property
    def is_commit(self) -> bool:
        """Whether the call commits a transaction, which may be any."""
        return self.target.name.endswith((".commit", f".begin().{EXIT}"))

    @property
    def is_publish(self) -> bool:
        """Whether the target is the `publish` of a generated package."""
        return self.target.name in (f"{GENERATED}.publish", f"{GENERATED}.outbox.publish")

    @property
    def is_in_exit_method(self) -> bool:
        """Whether the `__exit__` or `__aexit__` of one of the application's classes makes the call."""
        scopes = [self.scope, *(site.scope for site in self.context)]
        return any(getattr(scope.function, "name", "") in (EXIT, "__aexit__") for scope in scopes)

    @property
    def inputs(self) -> list[Value]:
        """The positional and keyword arguments."""
        return [*self.arguments, *self.keywords.values()]


def ancestry(*values: Value, stop_at: Iterable[Value] = ()) -> Iterator[Value]:
    """Yield the values and everything that they were computed from, depth first."""
    seen = set(stop_at)
    pending = list(reversed(values))
    while pending:
        value = pending.pop()
        if value not in seen:
            seen.add(value)
            yield value
            pending += reversed(value.inputs)


def merge(values: list[Value]) -> Value:
    """Return what is known about a value that can be any of these. None is disregarded if there are others."""
    present = [value for value in values if not (isinstance(value, Literal) and value.constant is None)]
    candidates = list(dict.fromkeys(present or values))
    if len(candidates) == 1:
        return candidates[0]
    if any(isinstance(value, Provider) for value in candidates):
        return Provider.of(merge([provided_by(value) for value in candidates]))
    if len({value.name for value in candidates}) == 1 and not candidates[0].name.startswith("?"):
        return Value(steps=candidates[0].steps, inputs=candidates)
    return Value(inputs=candidates)
