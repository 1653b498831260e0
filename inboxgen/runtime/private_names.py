"""Check that another library still has the private names that the inbox relies on."""

from inspect import get_annotations
from types import CodeType


class UnsupportedLibrary(RuntimeError):
    """An installed library lacks a private name that a guarantee depends on."""


def require_names(owner: object, *names: str, library: str, purpose: str) -> None:
    """Raise `UnsupportedLibrary` unless the object has, or the code uses, every name.

    Assigning to a renamed attribute, or overriding a renamed method, raises nothing.
    Call this at startup, so that the error never counts as a message's failure.
    `purpose` completes the phrase "which the inbox needs to".
    """
    prefix = getattr(owner, "co_name", getattr(owner, "__name__", type(owner).__name__))
    missing = [f"{prefix}.{name}" for name in names if not _has_name(owner, name)]
    if missing:
        raise UnsupportedLibrary(
            f"The installed version of {library} lacks {', '.join(missing)}, which "
            f"the inbox needs to {purpose}. Install the version of {library} that "
            "last worked, or upgrade inboxgen and regenerate the package."
        )


def _has_name(owner: object, name: str) -> bool:
    if isinstance(owner, CodeType):
        return name in (*owner.co_names, *owner.co_varnames, *owner.co_consts)
    # A class's annotations name the attributes of its instances. Creating an instance
    # could connect, or call the application's listeners.
    classes = owner.__mro__ if isinstance(owner, type) else ()
    return hasattr(owner, name) or any(name in get_annotations(cls) for cls in classes)
