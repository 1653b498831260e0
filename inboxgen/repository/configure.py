"""Compute the edits of `new --configure`. Each function returns its input if it cannot edit it safely."""

from __future__ import annotations

import ast
from collections.abc import MutableMapping, Sequence
from typing import Any

import tomlkit

from inboxgen.repository.exclusions import Exclusion
from inboxgen.repository.metadata import section_condition, wrapper_import, wrapper_name
from inboxgen.repository.syntax import parse_or_empty


def add_metadata(text: str, module: str, sections: Sequence[str] = ()) -> str:
    """Wrap the `target_metadata` argument of each `context.configure` in an env.py, for `sections` or for all."""
    tree = parse_or_empty(text)
    calls = [node for node in ast.walk(tree) if isinstance(node, ast.Call)]
    values = [
        keyword.value
        for call in calls
        if ast.unparse(call.func) == "context.configure"
        for keyword in call.keywords
        if keyword.arg == "target_metadata"
    ]
    # Different arguments, or the multidb template's token, mean that env.py serves several databases.
    if len(set(map(ast.unparse, values))) != 1 or "upgrade_token" in text:
        return text
    values.sort(key=lambda value: (value.lineno, value.col_offset))
    imports = [node for node in tree.body if isinstance(node, ast.Import | ast.ImportFrom)]
    import_line = max((node.end_lineno or 0 for node in imports if node.lineno < values[0].lineno), default=0)
    lines = text.encode().splitlines(keepends=True)  # Column offsets count bytes.
    if not import_line or any(b"sys.path" in line for line in lines[import_line:]):
        return text
    for value in reversed(values):
        condition = section_condition(ast.unparse(value), sections)
        _insert(lines, value.end_lineno or 0, value.end_col_offset or 0, f"){condition}")
        _insert(lines, value.lineno, value.col_offset, f"{wrapper_name(module)}(")
    lines.insert(import_line, f"{wrapper_import(module)}\n".encode())
    return b"".join(lines).decode()


def _insert(lines: list[bytes], number: int, column: int, text: str) -> None:
    line = lines[number - 1]
    lines[number - 1] = line[:column] + text.encode() + line[column:]


def add_exclusion(text: str, exclusion: Exclusion) -> str:
    """Extend a setting in a TOML file, preserving its comments and layout."""
    try:
        document = tomlkit.parse(text)
        table: MutableMapping[str, Any] = document
        for name in filter(None, exclusion.section.split(".")):
            table = table.setdefault(name, {})
        table.setdefault(exclusion.key, tomlkit.array().multiline(True)).extend(exclusion.patterns)
        edited = tomlkit.dumps(document)
        tomlkit.parse(edited)
    except (ValueError, AttributeError):  # The file is invalid, or the setting is not an array.
        return text
    return edited
