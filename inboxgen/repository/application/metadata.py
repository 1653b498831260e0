"""Find the value of the spec's `app.metadata` among the application's module-level definitions."""

import ast
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum, auto
from pathlib import Path

from inboxgen.repository.application.import_names import imported_names
from inboxgen.repository.application.sessions import DetectedApp, assigned_calls
from inboxgen.repository.syntax import parse_or_empty, passed_values


class _Kind(IntEnum):
    """The objects that hold metadata, in order of preference: each one can wrap the next."""

    FLASK_EXTENSION = auto()
    DECLARATIVE_BASE = auto()
    METADATA = auto()


_CONSTRUCTORS = {
    "SQLAlchemy": _Kind.FLASK_EXTENSION,
    "declarative_base": _Kind.DECLARATIVE_BASE,
    "MetaData": _Kind.METADATA,
}
_BASE_MARKERS = frozenset({"DeclarativeBase", "DeclarativeBaseNoMeta", "as_declarative"})
_CANDIDATE = re.compile("|".join((*_CONSTRUCTORS, *_BASE_MARKERS)))
_WEB_APPLICATIONS = frozenset({"APIFlask", "FastAPI", "Flask", "Litestar", "Quart", "Starlette"})
_SQLMODEL_TABLE = re.compile(r"^class \w+\([^)]*\btable=True", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class _Definition:
    """A `MetaData` at the dotted `path` in `module`. `is_importable` means that the inbox can safely import it."""

    kind: _Kind
    module: str
    path: str
    is_importable: bool = True

    def __str__(self) -> str:
        return f"{self.module}:{self.path}"


def detect_metadata(sources: Mapping[Path, str], names: Mapping[Path, str], scripts: Sequence[str]) -> DetectedApp:
    """Return the setting, or only candidates if there is any doubt. `scripts` are the texts of Alembic's env.py files.

    On another metadata than Alembic's, autogenerate would drop the inbox's table.
    """
    definitions = [*_definitions(path, names[path], text) for path, text in sources.items()]
    if any("sqlmodel" in text and _SQLMODEL_TABLE.search(text) for text in sources.values()):
        definitions.append(_Definition(_Kind.DECLARATIVE_BASE, "sqlmodel", "SQLModel.metadata"))
    targets = _alembic_targets(definitions, scripts[0]) if len(scripts) == 1 else [] if scripts else definitions
    candidates = _preferred(targets or definitions)
    if targets and len(candidates) == 1 and candidates[0].is_importable:
        return DetectedApp({"metadata": str(candidates[0])})
    return DetectedApp({}, tuple(sorted(map(str, candidates))))


def _preferred(definitions: Sequence[_Definition]) -> list[_Definition]:
    kind = min((definition.kind for definition in definitions), default=None)
    return [definition for definition in definitions if definition.kind is kind]


def _definitions(file: Path, module: str, text: str) -> Iterator[_Definition]:
    if not (_CANDIDATE.search(text) and file.stem.isidentifier()):
        return
    calls = list(assigned_calls(text))
    # A module with the routes will import the inbox, so the inbox cannot import it, unless it is a parent package.
    has_routes = file.stem != "__init__" and any(function in _WEB_APPLICATIONS for _, function in calls)
    is_importable = not has_routes and not module.endswith(".py")
    for variable, function in calls:
        if kind := _CONSTRUCTORS.get(function):
            path = variable if kind is _Kind.METADATA else f"{variable}.metadata"
            yield _Definition(kind, module, path, is_importable)
    for node in parse_or_empty(text).body:
        if isinstance(node, ast.ClassDef):
            markers = (ast.unparse(part).partition("(")[0] for part in (*node.bases, *node.decorator_list))
            if any(marker.rpartition(".")[2] in _BASE_MARKERS for marker in markers):
                yield _Definition(_Kind.DECLARATIVE_BASE, module, f"{node.name}.metadata", is_importable)


def _alembic_targets(definitions: list[_Definition], script: str) -> list[_Definition]:
    """Return the definitions that the `target_metadata` of an env.py can refer to."""
    values = _target_expressions(parse_or_empty(script))
    if not values:  # Autogenerate is off.
        return definitions
    if "current_app.extensions" in script:  # Flask-Migrate asks the extension.
        return [definition for definition in definitions if definition.kind is _Kind.FLASK_EXTENSION]
    imports = set(imported_names(script))
    packages = {name.partition(".")[0] for name in imports}
    matching = [
        definition
        for definition in definitions
        if definition.module.partition(".")[0] in packages and all(_may_name(value, definition) for value in values)
    ]
    # Often env.py imports the base from a module that only collects the models.
    return [definition for definition in matching if definition.module in imports] or matching


def _target_expressions(script: ast.Module) -> set[str]:
    """Return the code of each value that env.py can use as its metadata, other than None."""
    values = passed_values(script, "context.configure", "target_metadata")
    for node in ast.walk(script):
        match node:
            case ast.Assign(targets=[ast.Name(id="target_metadata")], value=value) | ast.AnnAssign(
                target=ast.Name(id="target_metadata"), value=ast.expr() as value
            ):
                values.append(value)
    # Another inbox's `with_inbox` only adds its own tables.
    expressions = {re.sub(r"^with_\w*inbox\((.*)\)$", r"\1", ast.unparse(value)) for value in values}
    return expressions - {"None", "target_metadata"}


def _may_name(expression: str, definition: _Definition) -> bool:
    if definition.kind is _Kind.METADATA:  # Every base has an attribute called `metadata` too.
        return f".{definition.module}.{definition.path}".endswith(f".{expression}")
    return f".{expression}".endswith(f".{definition.path}")
