"""Finds the line of the application's code at which an error was raised."""

import sys
from pathlib import PurePath
from traceback import walk_tb
from types import FrameType

from ...deliveries.origins import is_runtime_frame, package_of_error
from ...support.own_modules import name_in_core
from ...support.text import printable

_USER_OWNED_MODULES = ("handlers", "decoder", "payloads")
_LIBRARY_FOLDERS = {"site-packages", "dist-packages"}
_MAX_LENGTH = 300


def error_location(error: BaseException) -> str | None:
    """Return the application's innermost frame as `FILE:LINE in FUNCTION`.

    Returns None if its code was not involved, as when the commit fails.
    """
    entries = list(walk_tb(error.__traceback__))
    in_runtime = [is_runtime_frame(frame) for frame, _ in entries]
    if any(in_runtime):  # Skip the code that called the inbox.
        entries = entries[in_runtime.index(True) :]
    package = package_of_error(error) or ""
    for frame, line in reversed(entries):
        if _is_application_frame(frame, package):
            code = frame.f_code
            location = printable(f"{code.co_filename}:{line} in {code.co_name}")
            return location[-_MAX_LENGTH:]
    return None


def _is_application_frame(frame: FrameType, package: str) -> bool:
    module = str(frame.f_globals.get("__name__"))
    path = frame.f_code.co_filename
    # An engine's statements pass through the core of the first inbox that used it.
    if name_in_core(module) or path.startswith("<"):  # such as <string>
        return False
    if module.startswith(f"{package}."):
        return _top_level(module.removeprefix(f"{package}.")) in _USER_OWNED_MODULES
    if _top_level(module) == _top_level(package):
        return True  # The application may be installed like a library.
    if _top_level(module) in sys.stdlib_module_names:
        return False
    return _LIBRARY_FOLDERS.isdisjoint(PurePath(path).parts)


def _top_level(module: str) -> str:
    return module.partition(".")[0]
