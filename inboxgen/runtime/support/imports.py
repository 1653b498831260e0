"""Import the application's objects on first use, so that it can import this package."""

from inspect import currentframe
from pkgutil import resolve_name
from traceback import walk_stack
from types import FrameType
from typing import Any

from ..claims.errors import AtomicityError
from .text import error_text


def import_setting(setting: str, path: str) -> Any:
    """Return the object at a MODULE:NAME path. An error names `setting`."""
    try:
        return resolve_name(path)
    except Exception as error:  # importing runs the application's code
        raise AtomicityError(
            f"cannot import {setting} {path}: "
            f"{type(error).__name__}: {error_text(error)}. "
            "Check the name, the working directory and PYTHONPATH.",
            misconfigured=True,
        ) from error


def is_importing() -> bool:
    """Return whether this thread is importing a module, and so holds its lock."""
    return any(_is_import(frame) for frame, _ in walk_stack(currentframe()))


def _is_import(frame: FrameType) -> bool:
    # The main program has no spec, or with `python -m`, one of another name.
    spec = frame.f_globals.get("__spec__")
    is_imported = spec is not None and spec.name == frame.f_globals.get("__name__")
    return is_imported and frame.f_code.co_name == "<module>"
