"""The context of the standalone modules that are copies of the runtime's."""

from __future__ import annotations

import ast
from collections.abc import Collection
from dataclasses import dataclass
from importlib.resources import files


@dataclass(frozen=True)
class CopiedContext:
    """A runtime module that needs only SQLAlchemy and `AtomicityError`. It is copied, so that the two cannot differ."""

    runtime_module: str
    unused_definitions: Collection[str]
    source: str = "standalone/copied"

    @property
    def text(self) -> str:
        """The module's source code, without the unused classes and functions."""
        text = files("inboxgen").joinpath(f"runtime/{self.runtime_module}.py").read_text(encoding="utf-8")
        lines = text.replace("from ..errors import", "from ._types import").splitlines()
        for node in reversed(ast.parse(text).body):
            if isinstance(node, ast.ClassDef | ast.FunctionDef) and node.name in self.unused_definitions:
                del lines[node.lineno - 1 : node.end_lineno]
        return "\n".join(lines)
