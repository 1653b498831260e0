"""Find and change an import of the package by a name that a changed `package` has replaced."""

import ast
import re
from collections.abc import Sequence

from inboxgen.repository.application.import_names import imported_names
from inboxgen.repository.configure.env_wrapper import models_import
from inboxgen.repository.syntax import parse_or_empty

# What an env.py uses of the package. Any other name can be a module of the application, or another inbox.
_MODULES = ("models", "column_types")
_MEMBERS = (*_MODULES, "Marker", "MessageKey")


def old_import(text: str, module: str, old_names: Sequence[str]) -> str | None:
    """Return the one of `old_names` that `text` imports instead of `module`.

    Once `module` is imported too, an old name can belong to another inbox, or to the application.
    """
    if not old_names:
        return None
    imported = {name.removesuffix(".models") for name in imported_names(text)}
    return None if module in imported else next((old for old in old_names if old in imported), None)


def import_change(old: str, module: str) -> str:
    """Describe the edit of `change_import`."""
    return f"change the imports of `{old}` to `{module}`"


def change_import(text: str, old: str, module: str) -> str:
    """Import `module` instead of `old`, where that renames no variable that `text` can use."""
    lines = text.split("\n")
    for node in ast.walk(parse_or_empty(text)):
        if isinstance(node, ast.Import | ast.ImportFrom) and _is_replaceable(node, old):
            keyword = "import" if isinstance(node, ast.Import) else "from"
            lines[node.lineno - 1] = lines[node.lineno - 1].replace(f"{keyword} {old}", f"{keyword} {module}", 1)
    changed = "\n".join(lines)
    is_named_once = len(re.findall(rf"\b{re.escape(old)}\.", text)) == 1
    if changed == text and is_named_once:
        return text.replace(models_import(old), models_import(module))
    return changed


def _is_replaceable(statement: ast.Import | ast.ImportFrom, package: str) -> bool:
    """Return whether `statement` imports only the inbox's code, and binds no variable named after `package`."""
    modules = [f"{package}.{name}" for name in _MODULES]
    match statement:
        case ast.Import(names=[ast.alias(name=name, asname=str())]):
            return name == package or name in modules
        case ast.ImportFrom(module=source, names=aliases) if source == package:
            return all(alias.name in _MEMBERS for alias in aliases)
        case ast.ImportFrom(module=source):
            return source in modules
    return False
