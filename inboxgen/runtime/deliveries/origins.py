"""Finds the inbox that raised an error, since a handler can call another inbox.

Inboxes that share an installed runtime also share its exception classes, so the class
does not say. An error belongs to the innermost inbox in its traceback.
"""

from traceback import walk_tb
from types import FrameType

from ..inbox.definition import InboxDefinition

_RUNTIME_PREFIX = __name__.removesuffix("deliveries.origins")


def is_own_error(error: Exception, own_class: type) -> bool:
    """Return whether `error` is from the generated package that has `own_class`."""
    package = package_of_error(error)
    return package is None or own_class.__module__.startswith(f"{package}.")


def package_of_error(error: BaseException) -> str | None:
    """Return the name of the generated package that `error` is from, if it is known."""
    frames = [frame for frame, _ in walk_tb(error.__traceback__)]
    for frame in reversed(frames):
        if package := _package_of_inbox(frame) or _package_of_decoder(frame):
            return package
    return None


def is_runtime_frame(frame: FrameType) -> bool:
    """Return whether a frame runs a function of this runtime."""
    return str(frame.f_globals.get("__name__")).startswith(_RUNTIME_PREFIX)


def _package_of_inbox(frame: FrameType) -> str | None:
    """Look for the inbox that a runtime function holds in a variable or in `self`."""
    if not is_runtime_frame(frame):
        return None
    attributes = getattr(frame.f_locals.get("self"), "__dict__", {})
    for value in (*frame.f_locals.values(), *attributes.values()):
        # isinstance() would evaluate the application's lazy proxies.
        if type(value) is InboxDefinition:
            return value.marker.__module__.rpartition(".")[0]
    return None


def _package_of_decoder(frame: FrameType) -> str | None:
    """Recognize a generated `decoding` module, which holds no inbox."""
    names = frame.f_globals
    package, _, module = str(names.get("__name__")).rpartition(".")
    return package if module == "decoding" and "DECODER" in names else None
