"""Redirect a rendered module's imports from `_core` to the installed runtime, so that both modes share templates."""

from __future__ import annotations

import ast
import re

from inboxgen.names import CORE_FOLDER, RUNTIME_PACKAGE


def with_library_imports(text: str, package: str) -> str:
    """Return `text` with the installed runtime in place of the copy in `package`, which is a dotted name."""
    if CORE_FOLDER not in text:
        return text
    # The user's application can have a `_core` of its own.
    core_import = re.compile(rf"^( *from )(\.+|{re.escape(package)}\.){CORE_FOLDER}\b")
    lines = text.split("\n")
    # Only the parser can distinguish an import from a line of the user's SQL in a string.
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.ImportFrom):
            index = node.lineno - 1
            lines[index] = core_import.sub(rf"\1{RUNTIME_PACKAGE}", lines[index])
    return "\n".join(lines)
