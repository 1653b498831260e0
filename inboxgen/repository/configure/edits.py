"""Compute the edits of `new --configure`. Each function returns its input if it cannot edit it safely."""

import ast
import re
import tomllib
from collections.abc import MutableMapping, Sequence
from typing import Any

import tomlkit
from tomlkit.items import Array, Item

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
        value = _extend_setting(_section(document, exclusion.section), exclusion, text)
        edited = tomlkit.dumps(document)
        intended = _meaning(text)
        _section(intended, exclusion.section)[exclusion.key] = value.unwrap()
        # tomlkit can misplace a new table, which loses it or captures the keys after it.
        return edited if _meaning(edited) == intended else text
    except (ValueError, AttributeError):  # The file is invalid, or the setting is not an array.
        return text


def _meaning(text: str) -> dict[str, Any]:
    return tomllib.loads(text, parse_float=str)  # As a float, `nan` would not equal itself.


def _section(table: MutableMapping[str, Any], section: str) -> MutableMapping[str, Any]:
    for name in filter(None, section.split(".")):
        table = table.setdefault(name, {})
    return table


def _extend_setting(table: MutableMapping[str, Any], exclusion: Exclusion, text: str) -> Item:
    """Add the exclusion to its table, and return the setting's new value."""
    value = table.get(exclusion.key)
    if exclusion.uses_regex:
        value = table[exclusion.key] = _extended_regex(value or "", exclusion.regex)
    elif value:
        value.extend(exclusion.patterns)
    else:
        value = table[exclusion.key] = _new_array(exclusion.patterns, text)
    return value


def _extended_regex(current: str, addition: str) -> Item:
    """Add an alternative. The current value may have several lines and end in a comment."""
    if "\n" in current:
        # With tomlkit.string(), some versions write the first newline twice.
        return tomlkit.value(f"'''\n{current.strip()}\n|{addition}\n'''")
    return tomlkit.string(f"{current}|{addition}" if current else addition, literal=True)


def _new_array(items: Sequence[str], text: str) -> Array:
    """Return an array with one item per line, indented like the first such array in `text`."""
    first_item = _FIRST_ARRAY_ITEM.search(text)
    array = tomlkit.array()
    for item in items:
        array.add_line(item, indent=first_item["indent"] if first_item else "    ")
    array.add_line(indent="")
    return array
