"""Lets a command build a key that is already stored, although it is a placeholder."""

from collections.abc import Generator
from contextlib import contextmanager

from ..claims.keys import ACCEPTED


@contextmanager
def accepting_placeholders() -> Generator[list[object], None, None]:
    """Yield the placeholders that the block's keys contain, instead of raising."""
    placeholders: list[object] = []
    token = ACCEPTED.set(placeholders)
    try:
        yield placeholders
    finally:
        ACCEPTED.reset(token)
