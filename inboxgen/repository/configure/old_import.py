"""Find and change an import of the package by a name that a changed `package` has replaced."""

from __future__ import annotations

import re
from collections.abc import Sequence

from inboxgen.repository.application.import_names import imported_names
from inboxgen.repository.configure.env_wrapper import models_import


def old_import(text: str, module: str, old_names: Sequence[str]) -> str | None:
    """Return the one of `old_names` that `text` imports instead of `module`.

    Once `module` is imported too, an old name can belong to another inbox, or to the application.
    """
    if not old_names:
        return None
    # Of `inbox` and `inbox.inbox`, an import means the longest that it starts with.
    longest_first = sorted((module, *old_names), key=len, reverse=True)
    imported = {
        next((package for package in longest_first if f"{name}.".startswith(f"{package}.")), None)
        for name in imported_names(text)
    }
    return None if module in imported else next((old for old in old_names if old in imported), None)


def import_change(old: str, module: str) -> str:
    """Describe the edit of `change_import`."""
    return f"change the imports of `{old}` to `{module}`"


def change_import(text: str, old: str, module: str) -> str:
    """Import `module` instead of `old`, where that renames no variable that `text` can use."""
    name = re.escape(old)
    from_import = rf"from (?={name}[. ])"
    import_with_alias = rf"import (?={name}(?:\.[\w.]+)? as )"
    changed = re.sub(rf"(?m)^([ \t]*(?:{from_import}|{import_with_alias})){name}", rf"\g<1>{module}", text)
    is_named_once = len(re.findall(rf"\b{name}\.", text)) == 1
    if changed == text and is_named_once:
        return text.replace(models_import(old), models_import(module))
    return changed
