"""Describes the causes of an exception, and the members of an exception group."""

from collections.abc import Iterator
from itertools import islice
from typing import cast

from sqlalchemy.exc import StatementError

from ..support.text import describe, printable

# Together, these leave room for the error's own text and location in a dead letter.
_MAX_ERRORS = 6
_MAX_LENGTH = 200


def describe_related(error: BaseException) -> list[str]:
    """Return one printable line for each cause and member, depth first."""
    lines = islice(_walk(error, seen={id(error)}), _MAX_ERRORS)
    return [printable(line, _MAX_LENGTH) for line in lines]


def describe_with_related(error: BaseException) -> str:
    """Format an error with its causes and members, on one line."""
    return "; ".join([describe(error), *describe_related(error)])


def _walk(error: BaseException, seen: set[int]) -> Iterator[str]:
    for relation, other in _related(error):
        if id(other) not in seen:
            seen.add(id(other))
            yield f"{relation} {describe(other)}".removesuffix(": ")
            yield from _walk(other, seen)


def _related(error: BaseException) -> Iterator[tuple[str, BaseException]]:
    # The cause of a StatementError is the driver's error, which `describe` shows.
    if error.__cause__ is not None and not isinstance(error, StatementError):
        yield "caused by", error.__cause__
    if isinstance(error, BaseExceptionGroup):
        for member in cast("ExceptionGroup[Exception]", error).exceptions:
            yield "member", member
