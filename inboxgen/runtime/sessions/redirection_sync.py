# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Enters the redirection of a delivery that uses a scoped session."""

from collections.abc import Generator
from contextlib import contextmanager

from .scopes import Redirection


@contextmanager
def redirected(delivery: Redirection) -> Generator[None, None, None]:
    """Enter a delivery's redirection, and close its own sessions afterwards."""
    try:
        with delivery.entered():
            yield
    finally:
        for session in list(delivery.scopes.values()):
            session.close()
