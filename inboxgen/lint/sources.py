"""Read and parse the application's Python files, and find the files that they import."""

import ast
import io
import platform
import re
import tokenize
import warnings
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property, lru_cache
from pathlib import Path

from inboxgen.diagnostics import Diagnostic, Location
from inboxgen.repository.reading import UnreadableFileError, decode_file
from inboxgen.repository.syntax import parse_module
from inboxgen.spec.paths import display_path

_IGNORE_COMMENT = re.compile(r"#\s*inboxgen:\s*ignore\s*\[([^\]]*)\]")

Located = ast.expr | ast.stmt | ast.ExceptHandler
FunctionNode = ast.FunctionDef | ast.AsyncFunctionDef


@dataclass(eq=False)
class Source:
    """A parsed file."""

    path: Path
    lines: list[str]
    tree: ast.Module

    def location(self, node: Located) -> Location:
        """Return a node's position in characters. The parser counts UTF-8 bytes."""
        before = self.lines[node.lineno - 1].encode()[: node.col_offset]
        return Location(display_path(self.path), node.lineno, len(before.decode(errors="ignore")) + 1)

    def ignores(self, node: Located, code: str) -> bool:
        """Return whether an ignore comment is on any line of an expression, or in the header of a block."""
        header: Located = node
        if isinstance(node, ast.ExceptHandler):
            header = node.type or node
        last_line = header.end_lineno if isinstance(header, ast.expr) else None
        lines = range(node.lineno, (last_line or node.lineno) + 1)
        return any((line, code) in self._ignored for line in lines)

    @cached_property
    def _ignored(self) -> set[tuple[int, str]]:
        ignored: set[tuple[int, str]] = set()
        text = "\n".join(self.lines)
        if not _IGNORE_COMMENT.search(text):
            return ignored
        for token in tokenize.generate_tokens(io.StringIO(text).readline):
            if token.type == tokenize.COMMENT:
                is_alone = token.line.lstrip().startswith("#")
                line = token.start[0] + 1 if is_alone else token.start[0]
                codes = ",".join(_IGNORE_COMMENT.findall(token.string))
                ignored.update((line, code) for code in re.findall(r"\w+", codes.upper()))
        return ignored

    @cached_property
    def definitions(self) -> dict[str, ast.stmt]:
        """The last statement that binds each global name. A star import is listed as `*MODULE`."""
        return dict(definitions(self.tree.body))

    @cached_property
    def star_imports(self) -> list[ast.ImportFrom]:
        """The statements of the form `from MODULE import *`."""
        return [node for name, node in self.definitions.items() if isinstance(node, ast.ImportFrom) and name[0] == "*"]


class Sources:
    """A cache of parsed files. `failures` has a diagnostic for each file that could not be parsed."""

    def __init__(self) -> None:
        self.failures: dict[Path, Diagnostic] = {}
        self._parsed: dict[Path, Source] = {}

    def read(self, path: Path) -> Source | None:
        """Return the parsed file, or None after recording why it cannot be parsed."""
        if path not in self._parsed and path not in self.failures:
            try:
                self._parsed[path] = _parse(path)
            except (UnreadableFileError, SyntaxError, RecursionError, MemoryError) as error:
                self.failures[path] = unreadable(path, error)
        return self._parsed.get(path)


def _parse(path: Path) -> Source:
    text = decode_file(path).text
    with warnings.catch_warnings(action="ignore"):  # For example, invalid escape sequences in the user's strings.
        return Source(path, text.split("\n"), parse_module(text))


def unreadable(path: Path, error: BaseException) -> Diagnostic:
    """Describe why a file cannot be checked."""
    location = Location(display_path(path))
    if isinstance(error, UnreadableFileError):
        cause, fix = error.cause, error.fix
    elif isinstance(error, SyntaxError) and error.lineno:
        location = Location(location.path, error.lineno, error.offset or 1)
        cause = error.msg
        fix = f"correct the syntax, or run inboxgen on your project's Python instead of {platform.python_version()}"
    elif isinstance(error, RecursionError | MemoryError):
        cause = "the code is nested too deeply"
        fix = "split the longest expression or `elif` chain"
    else:
        cause = str(error)
        fix = "correct the syntax"
    return Diagnostic(location, "L100", f"cannot read the Python source: {cause}", "its code was not checked", fix)


def module_file(stem: Path) -> Path | None:
    """Return the file of a package or module, given its path without a suffix."""
    return next((path for path in (stem / "__init__.py", Path(f"{stem}.py")) if path.is_file()), None)


def definitions(statements: Iterable[ast.stmt]) -> Iterator[tuple[str, ast.stmt]]:
    """Yield the names that the body of a module or class binds, with their statements."""
    for statement in statements:
        match statement:
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                yield statement.name, statement
            case ast.ImportFrom(names=[ast.alias(name="*")]):
                yield f"*{statement.module}", statement
            case ast.Import() | ast.ImportFrom():
                yield from ((imported_name(alias), statement) for alias in statement.names)
            case ast.Assign():
                yield from ((target.id, statement) for target in statement.targets if isinstance(target, ast.Name))
            case ast.AnnAssign(target=ast.Name(id=name), value=ast.expr()):
                yield name, statement
            case ast.If() | ast.Try():
                yield from definitions((*statement.body, *statement.orelse))


@lru_cache(maxsize=1024)
def members(owner: ast.ClassDef) -> dict[str, ast.stmt]:
    """Return the last statement that binds each name in the body of a class."""
    return dict(definitions(owner.body))


def assigning_methods(owner: ast.ClassDef, attribute: str) -> list[FunctionNode]:
    """Return the methods other than `__init__` that assign `self.ATTRIBUTE`."""
    return _assigning_methods(owner).get(attribute, [])


@lru_cache(maxsize=1024)
def _assigning_methods(owner: ast.ClassDef) -> dict[str, list[FunctionNode]]:
    methods: dict[str, list[FunctionNode]] = {}
    for method in owner.body:
        if isinstance(method, FunctionNode) and method.name != "__init__":
            for node in ast.walk(method):
                match node:
                    case ast.Attribute(value=ast.Name(id="self"), ctx=ast.Store()):
                        methods.setdefault(node.attr, []).append(method)
    return methods


def imported_name(alias: ast.alias) -> str:
    """Return the local name that an import binds."""
    return alias.asname or alias.name.partition(".")[0]
