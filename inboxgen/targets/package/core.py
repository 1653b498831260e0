"""Copy the modules of `inboxgen/runtime/` that a generated package imports into its `_core/` folder."""

import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path, PurePosixPath

from inboxgen.names import CORE_ATTRIBUTES, CORE_FOLDER

RUNTIME = Path(__file__).parents[2] / "runtime"

# All of this code is formatted, so a pattern finds its imports. Parsing it would slow every run down.
_RELATIVE_IMPORT = re.compile(r"^ *from (\.+)([\w.]*) import (\([^)]*\)|.*)", re.MULTILINE)
_IMPORTED_NAME = re.compile(r"(\w+)(?: as \w+)?")
_TOOL_SETTINGS = {
    CORE_ATTRIBUTES: "# Collapses this folder in pull requests.\n* linguist-generated\n",
    f"{CORE_FOLDER}/ruff.toml": '# Copied code cannot follow your lint rules.\nexclude = ["*"]\n',
}


def core_files(modules: Mapping[str, str]) -> dict[str, str]:
    """Return the runtime modules that `modules` import, directly or not. Both map paths in the package to text."""
    copies = dict(_TOOL_SETTINGS)
    pending = [(path, text) for path, text in modules.items() if CORE_FOLDER in text]
    while pending:
        for path in _imported_paths(*pending.pop()):
            if path not in copies and (text := _runtime_source(path)) is not None:
                copies[path] = text
                pending.append((path, text))
    return dict(sorted(copies.items()))


@cache
def _runtime_source(path: str) -> str | None:
    """Return the text of the runtime module that is copied to `path`, if there is one."""
    folder, _, name = path.partition("/")
    source = RUNTIME / name
    return source.read_text(encoding="utf-8") if folder == CORE_FOLDER and source.is_file() else None


@cache
def _imported_paths(path: str, text: str) -> tuple[str, ...]:
    """Return every file that a relative import in the module could load."""
    importer = PurePosixPath(path)
    modules = set()
    for dots, dotted_name, names in _RELATIVE_IMPORT.findall(text):
        origin = importer.parents[len(dots) - 1].joinpath(*dotted_name.split("."))
        # An imported name can be a submodule.
        modules |= {*origin.parents, origin, *(origin / name for name in _IMPORTED_NAME.findall(names))}
    return tuple(f"{module}{suffix}" for module in modules for suffix in (".py", "/__init__.py"))
