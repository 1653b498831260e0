"""Import the application's objects on first use, so that it can import this package."""

from pkgutil import resolve_name
from typing import Any

from ..errors import AtomicityError
from ..text import error_text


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
