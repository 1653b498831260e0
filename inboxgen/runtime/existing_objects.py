"""Finds the objects that were created before a listener could see them."""

import gc
from typing import TypeVar

_T = TypeVar("_T")


def instances_of(*classes: type[_T]) -> list[_T]:
    """Return the live objects of exactly these classes. This scans all objects."""
    return [item for item in gc.get_referrers(*classes) if type(item) in classes]
