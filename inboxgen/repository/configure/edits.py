"""Compute the edits of `new --configure`. Each function returns its input if it cannot edit it safely."""

from __future__ import annotations

import ast
import re
from collections.abc import MutableMapping, Sequence
from typing import Any

import tomlkit
from tomlkit.items import Array, String

from inboxgen.repository.configure.env_metadata import inbox_condition
from inboxgen.repository.configure.env_wrapper import models_import, wrap_in_place, wrapper_import
from inboxgen.repository.configure.exclusions import Exclusion
from inboxgen.repository.syntax import parse_or_empty, passed_values

_FIRST_ARRAY_ITEM = re.compile(r"=\s*\[[ \t]*(#.*)?\n(?P<indent>[ \t]+)[^\s\]]")


def add_metadata(text: str, module: str, sections: Sequence[str] = (), database: str | None = None) -> str:
    """Wrap the `target_metadata` argument of each `context.configure` in an env.py, for `sections` and `database`."""
    tree = parse_or_empty(text)
    values = passed_values(tree, "context.configure", "target_metadata")
    condition = inbox_condition(tree, sections, database)
    # Different arguments, or the multidb template's token, mean that env.py serves several databases.
    if condition is None or len(set(map(ast.unparse, values))) != 1 or (database is None and "upgrade_token" in text):
        return text
    values.sort(key=lambda value: (value.lineno, value.col_offset))
    lines = text.encode().splitlines(keepends=True)
    import_line = _import_line(tree, lines, before=values[0].lineno)
    if not import_line:
        return text
    for value in reversed(values):
        wrap_in_place(lines, value, module, condition)
    lines.insert(import_line, f"{wrapper_import(module)}\n".encode())
    return b"".join(lines).decode()


def add_models_import(text: str, module: str) -> str:
    """Import the inbox's models in an env.py, which declares their tables on `app.metadata`."""
    tree = parse_or_empty(text)
    values = passed_values(tree, "context.configure", "target_metadata")
    lines = text.encode().splitlines(keepends=True)
    import_line = _import_line(tree, lines, before=min((value.lineno for value in values), default=0))
    if not import_line:
        return text
    lines.insert(import_line, f"{models_import(module)}\n".encode())
    return b"".join(lines).decode()


def _import_line(tree: ast.Module, lines: list[bytes], *, before: int) -> int:
    """Return the number of the line after which to import the inbox, or 0 if no place is safe."""
    imports = [node for node in tree.body if isinstance(node, ast.Import | ast.ImportFrom)]
    last = max((node.end_lineno or 0 for node in imports if node.lineno < before), default=0)
    return 0 if any(b"sys.path" in line for line in lines[last:]) else last


def add_exclusion(text: str, exclusion: Exclusion) -> str:
    """Extend a setting in a TOML file, preserving its comments and layout."""
    try:
        document = tomlkit.parse(text)
        table: MutableMapping[str, Any] = document
        for name in filter(None, exclusion.section.split(".")):
            table = table.setdefault(name, {})
        if exclusion.uses_regex:
            table[exclusion.key] = _extended_regex(table.get(exclusion.key, ""), exclusion.regex)
        elif table.get(exclusion.key):
            table[exclusion.key].extend(exclusion.patterns)
        else:
            table[exclusion.key] = _new_array(exclusion.patterns, text)
        edited = tomlkit.dumps(document)
        tomlkit.parse(edited)
    except (ValueError, AttributeError):  # The file is invalid, or the setting is not an array.
        return text
    return edited


def _extended_regex(current: str, addition: str) -> String:
    """Add an alternative. The current value may have several lines and end in a comment."""
    if "\n" in current:
        return tomlkit.string(f"\n{current.strip()}\n|{addition}\n", literal=True, multiline=True)
    return tomlkit.string(f"{current}|{addition}" if current else addition, literal=True)


def _new_array(items: Sequence[str], text: str) -> Array:
    """Return an array with one item per line, indented like the first such array in `text`."""
    first_item = _FIRST_ARRAY_ITEM.search(text)
    array = tomlkit.array()
    for item in items:
        array.add_line(item, indent=first_item["indent"] if first_item else "    ")
    array.add_line(indent="")
    return array
