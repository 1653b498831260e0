"""The `app.context` of the relay's tests."""

from contextlib import contextmanager
from contextvars import ContextVar

IS_ENTERED = ContextVar("is_entered", default=False)


@contextmanager
def context():
    token = IS_ENTERED.set(True)
    try:
        yield
    finally:
        IS_ENTERED.reset(token)
