# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Imports the session factory and the session class that the application names."""

from collections.abc import Callable
from functools import cache, partial
from typing import Any

from sqlalchemy import Engine
from sqlalchemy.orm import Session

from ..claims.errors import AtomicityError
from ..inbox.definition import InboxDefinition
from ..sessions.factories_sync import LazyFactory, sessions_for
from ..support.imports import import_setting
from ..support.text import error_text


def import_sessions(
    inbox: InboxDefinition, setting: str, path: str
) -> Callable[[], Any]:
    """Import a session factory, or an engine to create one for."""
    found: object = import_setting(setting, path)
    if isinstance(found, Engine):
        return sessions_for(inbox, found)
    if not callable(found):
        raise AtomicityError(
            f"{setting} {path} is not a session factory. Give the MODULE:NAME of your "
            "sessionmaker, scoped_session or Engine.",
            misconfigured=True,
        )
    return found


def lazy_sessions(inbox: InboxDefinition, path: str) -> LazyFactory[Any]:
    """Return a factory that imports the spec's `app.sessions` on first use."""
    return LazyFactory(partial(import_sessions, inbox, "app.sessions", path))


def lazy_session_class(path: str) -> Callable[[], type[Any]]:
    """Return a function that imports the spec's `app.session_class` on first use."""

    @cache
    def session_class() -> type[Any]:
        found: type[Any] = import_setting("app.session_class", path)
        if Session not in getattr(found, "__mro__", ()):
            raise AtomicityError(
                f"app.session_class {path} is not a subclass of Session. "
                "Check the name, and `api` in the spec.",
                misconfigured=True,
            )
        return found

    return session_class


def session_error(error: Exception) -> AtomicityError:
    """Explain an error of the application's session factory or context."""
    reason = error_text(error).partition("\n")[0].rstrip(".")
    return AtomicityError(
        f"cannot open a session: {type(error).__name__}: {reason}. The factory must "
        "return an instance of Session. If it needs an application context, name "
        "that in `app.context` in the spec, or the application in `app.flask`.",
        misconfigured=True,
    )
