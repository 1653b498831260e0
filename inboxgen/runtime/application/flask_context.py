"""Provides the application context for `app.flask`."""

from collections.abc import Callable
from contextvars import Context
from inspect import currentframe, unwrap
from threading import RLock
from traceback import walk_stack
from types import FrameType

from flask import Flask, current_app, has_app_context
from flask.ctx import AppContext

from ..errors import AtomicityError
from ..text import error_text
from .factory_call import literal_arguments
from .imports import import_setting


class FlaskApplication:
    """The Flask application or factory at MODULE:NAME or MODULE:NAME(ARGUMENTS)."""

    def __init__(self, setting: str) -> None:
        self._setting = setting
        self._created: Flask | None = None
        self._is_creating = False
        self._lock = RLock()

    def __call__(self) -> AppContext:
        """Return a new application context, which has its own `db.session`."""
        if has_app_context():  # a test's application has another database
            return current_app.app_context()
        path, _, call = self._setting.partition("(")
        named = import_setting("app.flask", path)
        if isinstance(named, Flask):
            if call:
                raise self._error("is not a factory. Remove the parentheses.")
            return named.app_context()
        if not callable(named):
            found = type(named).__name__
            raise self._error(f"must be a Flask application or a factory, got {found}.")
        with self._lock:  # each application would have a connection pool of its own
            if self._created is None:
                self._created = self._create(named)
            return self._created.app_context()

    def for_worker(self) -> AppContext:
        """Return a new context of the application that a worker's thread would use."""
        if has_app_context() and self._is_loading():
            return self()  # The named application may not exist yet.
        # Ignore a test's application. With in-memory SQLite, its sessions share one
        # connection, so a rollback would discard the test's writes.
        return Context().run(self)

    def _is_loading(self) -> bool:
        """Return whether this thread is importing a module or running the factory."""
        callers = [frame for frame, _ in walk_stack(currentframe())]
        if any(_is_import(caller) for caller in callers):
            return True
        path = self._setting.partition("(")[0]
        # The module may push a context, which must not replace the caller's.
        named = Context().run(import_setting, "app.flask", path)
        factory_code = getattr(unwrap(named), "__code__", None)
        if any(caller.f_code is factory_code for caller in callers):
            return True
        with self._lock:  # A factory that is a class or a partial has no code to find.
            return self._is_creating

    def _create(self, factory: Callable[..., object]) -> Flask:
        if self._is_creating:
            raise self._error(
                "uses the inbox while it creates the application. In the factory, "
                "put that call inside `with app.app_context():`."
            )
        args, kwargs = literal_arguments(self._setting)
        self._is_creating = True
        try:
            application = factory(*args, **kwargs)
        except AtomicityError:
            raise
        except Exception as error:  # the factory is the application's code
            raise self._error(
                f"raised {type(error).__name__}: {error_text(error)}. Check the "
                "factory's settings. To pass arguments, write "
                "MODULE:NAME('production')."
            ) from error
        finally:
            self._is_creating = False
        if not isinstance(application, Flask):
            found = type(application).__name__
            raise self._error(f"must return a Flask application, got {found}.")
        return application

    def _error(self, problem: str) -> AtomicityError:
        return AtomicityError(
            f"app.flask {self._setting} {problem}", misconfigured=True
        )


def _is_import(frame: FrameType) -> bool:
    """Return whether `frame` runs the body of a module, other than the main program."""
    spec = frame.f_globals.get("__spec__")
    is_imported = spec is not None and spec.name == frame.f_globals.get("__name__")
    return is_imported and frame.f_code.co_name == "<module>"
