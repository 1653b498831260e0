"""Detect an environment that runs each revision once per database, and passes the name to `upgrade()`."""

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from inboxgen.repository.project import project_folders, source_files
from inboxgen.repository.reading import read_text, search_text
from inboxgen.repository.revisions.config import TEMPLATE, AlembicConfig
from inboxgen.repository.syntax import parse_or_empty, passed_values
from inboxgen.spec.paths import absolute

USES_FLASK_MIGRATE = re.compile(r"""extensions\[["']migrate["']\]""")

_REQUIRES_ENGINE_NAME = re.compile(r"^def upgrade\(\s*engine_name\b[^=)]*\)", re.MULTILINE)
_UPGRADE_OF = re.compile(r"^def upgrade_(\w*)\(\)", re.MULTILINE)
_BINDS = "SQLALCHEMY_BINDS"


@dataclass(frozen=True, slots=True)
class Databases:
    """The values of `engine_name` that were found. Unless `are_all_known`, the application may have others."""

    names: tuple[str, ...]
    are_all_known: bool


def find_databases(root: Path, config: AlembicConfig, script: ast.Module) -> Databases | None:
    """Return the databases, or None if there is only one. `script` is env.py, or the module of Flask-Alembic."""
    engine_names = passed_values(script, "run_migrations", "engine_name")
    extension_names = [*_keys(value) for value in passed_values(script, "Alembic", "metadatas")]
    template = read_text(root / config.script_folder / TEMPLATE)
    if not (engine_names or len(extension_names) > 1 or _REQUIRES_ENGINE_NAME.search(template)):
        return None
    names = [*config.databases, *extension_names]
    constants = [*_strings(value) for value in engine_names]
    if len(constants) == len(engine_names):
        names += constants
    default = []
    if USES_FLASK_MIGRATE.search(ast.unparse(script)):
        default = [""]
        names += _flask_binds(absolute(root / config.script_folder), root)
    listed = names or _names_in_revisions(root, config)
    return Databases(tuple(dict.fromkeys((*default, *listed))), are_all_known=bool(names))


def _names_in_revisions(root: Path, config: AlembicConfig) -> list[str]:
    """Return the names in `upgrade_NAME()`, which the multidb template defines once for each database."""
    paths = sorted(path for folder in config.version_folders for path in (root / folder).glob("*.py"))
    return [*_UPGRADE_OF.findall(search_text(path)) for path in paths]


def _flask_binds(script_folder: Path, root: Path) -> Iterator[str]:
    """Yield the keys of each dict that the project gives to SQLALCHEMY_BINDS."""
    for path in source_files(project_folders(script_folder, absolute(root))[-1]):
        text = search_text(path)
        if _BINDS not in text:
            continue
        for node in ast.walk(parse_or_empty(text)):
            match node:
                case ast.Assign(targets=[target], value=value) | ast.AnnAssign(
                    target=target, value=ast.Dict() as value
                ):
                    if _BINDS in ast.unparse(target):
                        yield from _keys(value)
                case ast.keyword(arg=name, value=value) if name == _BINDS:
                    yield from _keys(value)


def _keys(value: ast.expr) -> list[str]:
    """Return the keys of a dict display, or nothing unless all of them are string literals."""
    keys = value.keys if isinstance(value, ast.Dict) else []
    names = [*_strings(key) for key in keys]
    return names if len(names) == len(keys) else []


def _strings(value: ast.expr | None) -> list[str]:
    return [value.value] if isinstance(value, ast.Constant) and isinstance(value.value, str) else []
