"""The contexts of a standalone `models.py`, and of the modules that it imports."""

from __future__ import annotations

import ast
from collections.abc import Collection
from dataclasses import dataclass, replace
from importlib.resources import files

from inboxgen.model import Dialect, Inbox
from inboxgen.targets.package.models import Column, ModelsContext


@dataclass(frozen=True)
class StandaloneModelsContext(ModelsContext):
    """The marker's model, and what `with_inbox` must hide from Alembic."""

    source: str = "standalone/models"

    @property
    def columns(self) -> list[Column]:
        """The attributes of `Marker`, each with an explicit type."""
        return [replace(column, type=column.type or "TIMESTAMP") for column in self.marker_columns]

    @property
    def keeps_existing_objects(self) -> bool:
        """Whether the table can have columns that the model lacks. A renamed table may have been adopted before."""
        return self.inbox.migrations.enabled and bool(self.inbox.table.was)

    @property
    def hides_identity(self) -> bool:
        """Whether the model's id is an identity column, although the table's may not be."""
        all_have_identities = set(self.inbox.dialects) <= {Dialect.POSTGRESQL, Dialect.MSSQL}
        return self.has_identity and (self.keeps_existing_objects or not all_have_identities)


@dataclass(frozen=True)
class CopiedContext:
    """A module of `runtime/tables` that needs only SQLAlchemy. It is copied, so that the two cannot differ."""

    runtime_module: str
    unused_definitions: Collection[str]
    source: str = "standalone/copied"

    @property
    def text(self) -> str:
        """The module's source code, without the unused classes and functions."""
        text = files("inboxgen").joinpath(f"runtime/tables/{self.runtime_module}.py").read_text(encoding="utf-8")
        lines = text.splitlines()
        for node in reversed(ast.parse(text).body):
            if isinstance(node, ast.ClassDef | ast.FunctionDef) and node.name in self.unused_definitions:
                del lines[node.lineno - 1 : node.end_lineno]
        return "\n".join(lines)


def model_modules(inbox: Inbox) -> dict[str, StandaloneModelsContext | CopiedContext]:
    """Return the context of `models.py`, and of each module that it needs."""
    models = StandaloneModelsContext(inbox)
    modules: dict[str, StandaloneModelsContext | CopiedContext] = {"models": models}
    if models.custom_types:
        # A squashed revision can use a class that the models no longer need.
        modules["column_types"] = CopiedContext("mysql_types", ())
    if models.keeps_existing_objects:
        modules["_adopted"] = CopiedContext("adopted", () if models.table_comment else ("keep_existing_comment",))
    return modules
