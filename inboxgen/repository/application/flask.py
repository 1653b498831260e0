"""Find the Flask applications and factories that initialize a Flask-SQLAlchemy extension."""

import ast
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping

from inboxgen.repository.syntax import parse_or_empty

_RELEVANT = re.compile(r"Flask|SQLAlchemy|app")
_FACTORY_NAMES = ("create_app", "make_app")  # Those that `flask --app` looks for.


class FlaskProject:
    """The module-level functions and objects of a project, each named MODULE:NAME."""

    def __init__(self, sources: Mapping[str, str], extension: str) -> None:
        self._extension = extension
        self._functions: dict[str, ast.FunctionDef] = {}
        self._objects: dict[str, ast.Call] = {}
        self._imports: dict[str, str] = {}
        self._startup_code: list[tuple[str, ast.stmt]] = []
        for module, text in sources.items():
            if _RELEVANT.search(text):
                self._read(module, parse_or_empty(text))
        self._by_name: dict[str, list[str]] = defaultdict(list)
        for name in {*self._functions, *self._objects}:
            self._by_name[name.rpartition(":")[2]].append(name)

    def applications(self) -> list[str]:
        """Return the objects that initialize the extension, or else such factories that need no arguments."""
        factories = [name for name in self._factories() if self._function_initializes(name, set())]
        initialized = set(self._initialized_on_import())
        objects = [
            name
            for name, call in self._objects.items()
            if self._resolve(_module(name), call.func) in factories or (name in initialized and self._creates(name))
        ]
        # An object comes first, because it has the arguments that the project passes to its factory.
        return objects or [name for name in factories if not _needs_arguments(self._functions[name])]

    def candidates(self) -> list[str]:
        """Return every application and factory, whether or not it initializes the extension."""
        return [*filter(self._creates, self._objects), *self._factories()]

    def _read(self, module: str, code: ast.Module) -> None:
        for node in ast.walk(code):
            if isinstance(node, ast.ImportFrom):
                for alias in node.names:
                    self._imports[f"{module}:{alias.asname or alias.name}"] = f"{node.module or ''}.{alias.name}"
        for statement in code.body:
            match statement:
                case ast.FunctionDef(name=name):
                    self._functions[f"{module}:{name}"] = statement
                case ast.Assign(targets=[ast.Name(id=name), *_], value=ast.Call() as call) | ast.AnnAssign(
                    target=ast.Name(id=name), value=ast.Call() as call
                ):
                    self._objects[f"{module}:{name}"] = call
            if not isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
                self._startup_code.append((module, statement))

    def _factories(self) -> Iterator[str]:
        for name, function in self._functions.items():
            returns = any(isinstance(node, ast.Return) and node.value for node in ast.walk(function))
            if returns and (function.name in _FACTORY_NAMES or any(map(_is_constructor, _calls(function)))):
                yield name

    def _creates(self, name: str) -> bool:
        call = self._objects[name]
        return _is_constructor(call) or _callee(call) in _FACTORY_NAMES

    def _initialized_on_import(self) -> Iterator[str]:
        for module, statement in self._startup_code:
            for call in _calls(statement):
                arguments = [*call.args, *(keyword.value for keyword in call.keywords)]
                if arguments and self._call_initializes(module, call, set()):
                    yield self._resolve(module, arguments[0])

    def _function_initializes(self, name: str, visited: set[str]) -> bool:
        if name in visited or name not in self._functions:
            return False
        visited.add(name)
        return any(self._call_initializes(_module(name), call, visited) for call in _calls(self._functions[name]))

    def _call_initializes(self, module: str, call: ast.Call, visited: set[str]) -> bool:
        if call is self._objects.get(self._extension):  # SQLAlchemy(app)
            return True
        match call.func:
            case ast.Attribute(value=owner, attr="init_app") if self._resolve(module, owner) == self._extension:
                return True
        return self._function_initializes(self._resolve(module, call.func), visited)

    def _resolve(self, module: str, reference: ast.expr) -> str:
        """Return the definition that a name in `module` refers to, or "" if that is uncertain."""
        first, dot, rest = ast.unparse(reference).partition(".")
        local = f"{module}:{first}"
        if local in self._functions or local in self._objects:
            return "" if rest else local
        origin, _, name = f"{self._imports.get(local, first)}{dot}{rest}".rpartition(".")
        namesakes = self._by_name[name]
        # A relative import gives only the end of the module's name.
        matches = [known for known in namesakes if f".{_module(known)}".endswith(f".{origin.lstrip('.')}")]
        if not matches and not rest:  # Another module may export it again.
            matches = namesakes
        return matches[0] if len(matches) == 1 else ""


def _module(name: str) -> str:
    return name.rpartition(":")[0]


def _calls(code: ast.AST) -> Iterator[ast.Call]:
    return (node for node in ast.walk(code) if isinstance(node, ast.Call))


def _callee(call: ast.Call) -> str:
    return ast.unparse(call.func).rpartition(".")[2]


def _is_constructor(call: ast.Call) -> bool:
    return _callee(call).endswith("Flask")


def _needs_arguments(function: ast.FunctionDef) -> bool:
    parameters = function.args
    positional = len(parameters.posonlyargs) + len(parameters.args)
    return positional > len(parameters.defaults) or None in parameters.kw_defaults
