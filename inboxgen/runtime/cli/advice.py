"""Builds the commands that another command advises, for the same database and tenant.

Without its options, a pasted `dead-letters drop 1` would delete another tenant's row.
"""

from collections.abc import Generator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

from ..support.shell import quote
from ..support.text import printable

_target: ContextVar[Mapping[str, str] | None] = ContextVar("target", default=None)


@contextmanager
def targeting(options: Mapping[str, str]) -> Generator[None, None, None]:
    """Add these options, given by flag, to each command that the block advises."""
    token = _target.set(options)
    try:
        yield
    finally:
        _target.reset(token)


def with_target(command: str) -> str:
    """Return `command` with the running command's options that it does not have."""
    for flag, value in (_target.get() or {}).items():
        if flag not in command.split():
            command += f" {flag} {quote(value)}"
    return command


def advised(command: str) -> str:
    """Return `command` with its target, in backticks for use in a sentence."""
    return f"`{with_target(command)}`"


def release_command(consumer: str, *flags: str) -> str:
    """Return the advised command that releases a claim of `consumer`."""
    words = f"release KEY --consumer {quote(printable(consumer))} --reason TEXT"
    return advised(" ".join([words, *flags]))
