"""Decide whether a starter spec can set `app.scoped_sessions: false`, without importing the application."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable

from inboxgen.repository.syntax import parse_or_empty

_PLAIN_FACTORIES = ("sessionmaker", "async_sessionmaker")
# Flask-SQLAlchemy's session is scoped. `query_property` and `remove()` reveal a scoped session that a library created.
_SIGN_OF_SCOPES = re.compile(r"scoped_?session|flask|query_property|\.remove\(\)", re.IGNORECASE)


def has_only_plain_sessions(modules: Iterable[str | None], other_texts: Iterable[str]) -> bool:
    """Return whether a module creates a `sessionmaker`, and nothing hints at a scoped session.

    A hint counts even in a comment, because a wrong `false` makes the package reject the application's sessions.

    Args:
        modules: The text of each of the application's modules, or None if it cannot be read.
        other_texts: The project's tests, settings and dependencies.
    """
    has_factory = False
    for text in modules:
        if text is None or _SIGN_OF_SCOPES.search(text):
            return False
        has_factory = has_factory or _creates_plain_factory(text)
    return has_factory and not any(_SIGN_OF_SCOPES.search(text) for text in other_texts)


def _creates_plain_factory(text: str) -> bool:
    if "sessionmaker" not in text:  # Avoid parsing most modules.
        return False
    calls = (node for node in ast.walk(parse_or_empty(text)) if isinstance(node, ast.Call))
    return any(ast.unparse(call.func).rpartition(".")[2] in _PLAIN_FACTORIES for call in calls)
