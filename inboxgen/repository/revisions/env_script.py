"""Search the user's env.py for the package. Every `check` does this, so the fixes are in `env_metadata`."""

import ast
import re

from inboxgen.repository.syntax import parse_or_empty

ENV = "env.py"


def mentions_package(text: str, module: str, *, import_suffices: bool, needs_wrapper: bool) -> bool:
    """Return whether the text of env.py mentions the package `module`. A mention in a comment counts.

    With `import_suffices`, importing the package is enough. Otherwise, an unused import of `models` does not count.
    With `needs_wrapper`, it must also mention `with_inbox`, which keeps an adopted table's other columns.
    """
    searched = text if import_suffices else _without_unused_imports(text)
    if needs_wrapper and "with_inbox" not in searched:
        return False
    package_name = module.rpartition(".")[2]  # Also matches `from app import orders_inbox`.
    return re.search(rf"\b{re.escape(package_name)}\b", searched) is not None


def _without_unused_imports(text: str) -> str:
    """Remove the unused imports of a `models` module, such as the one that a removed `app.metadata` leaves."""
    nodes = list(ast.walk(parse_or_empty(text)))
    imports = [
        node
        for node in nodes
        if isinstance(node, ast.Import | ast.ImportFrom)
        and any(alias.name.rpartition(".")[2] == "models" for alias in node.names)
    ]
    if not imports:
        return text
    used = {ast.unparse(node) for node in nodes if isinstance(node, ast.Name | ast.Attribute)}
    remaining = text
    for node in imports:
        if used.isdisjoint(alias.asname or alias.name for alias in node.names):
            remaining = remaining.replace(ast.get_source_segment(text, node) or "", "", 1)
    return remaining
