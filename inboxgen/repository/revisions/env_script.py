"""Search the user's env.py for the package. Every `check` does this, so the fixes are in `env_metadata`."""

import ast
import re
from collections.abc import Callable

from inboxgen.repository.syntax import parse_or_empty

ENV = "env.py"

_Import = ast.Import | ast.ImportFrom


def mentions_package(text: str, module: str, *, import_suffices: bool, needs_wrapper: bool) -> bool:
    """Return whether the text of env.py mentions the package `module`. A mention in a comment counts.

    With `import_suffices`, importing the package is enough, unless the import is lazy and unused.
    Otherwise, an unused import of `models` does not count.
    With `needs_wrapper`, it must also mention `with_inbox`, which keeps an adopted table's other columns.
    """
    searched = _without_unused_imports(text, _is_lazy if import_suffices else _imports_models)
    if needs_wrapper and "with_inbox" not in searched:
        return False
    package_name = module.rpartition(".")[2]  # Also matches `from app import orders_inbox`.
    return re.search(rf"\b{re.escape(package_name)}\b", searched) is not None


def _is_lazy(statement: _Import) -> bool:
    return bool(statement.is_lazy)


def _imports_models(statement: _Import) -> bool:
    """Recognize the import that a removed `app.metadata` leaves."""
    return any(alias.name.rpartition(".")[2] == "models" for alias in statement.names)


def _without_unused_imports(text: str, is_selected: Callable[[_Import], bool]) -> str:
    """Remove the selected imports whose names are unused."""
    nodes = list(ast.walk(parse_or_empty(text)))
    imports = [node for node in nodes if isinstance(node, _Import) and is_selected(node)]
    if not imports:
        return text
    used = {ast.unparse(node) for node in nodes if isinstance(node, ast.Name | ast.Attribute)}
    remaining = text
    for node in imports:
        if used.isdisjoint(alias.asname or alias.name for alias in node.names):
            remaining = remaining.replace(ast.get_source_segment(text, node) or "", "", 1)
    return remaining
