"""Converts an error to the text that its dead letter stores."""

import re
from typing import NamedTuple

from sqlalchemy.exc import StatementError

from ...deliveries.related_errors import describe_related
from ...external_effects.claim_notes import claim_token
from ...support.text import error_text
from .locations import error_location
from .stored_names import stored_name

_MAX_ERROR_LENGTH = 2000  # SQL Server counts some characters twice
_MAX_ERROR_CLASS_LENGTH = 200
_LOCATION_PREFIX = "\nRaised at "  # starts the last line of the column `error`
# The line before it ties the error to one attempt at an external effect.
_TOKEN_PREFIX = "\nClaim token "
_TOKEN_LINE = re.compile(rf"{_TOKEN_PREFIX}([0-9a-f]{{32}})\Z")


class StoredError(NamedTuple):
    """The values of the columns `error_class` and `error`."""

    error_class: str
    error: str


def stored_error(error: BaseException) -> StoredError:
    """Return the error's class, text, causes and location for every database."""
    location = error_location(error)
    related = describe_related(error)
    token = claim_token(error)
    if isinstance(error, StatementError) and error.orig:
        # Use the driver's error: SQLAlchemy's text includes the parameters.
        error = error.orig
    class_name = stored_name(type(error))
    # Text columns reject lone surrogates, and on PostgreSQL also NUL.
    text = error_text(error).encode(errors="backslashreplace").decode()
    text = text.replace("\0", "\\0")
    # The text can quote a message, whose sender must not be able to forge a location.
    text = text.replace(_LOCATION_PREFIX, _LOCATION_PREFIX.replace("\n", " "))
    if related and not text:  # `list` shows the first line.
        text = related.pop(0)
    ending = "".join(f"\n{line}" for line in related)
    if token:
        ending += _TOKEN_PREFIX + token
    if location:
        ending += _LOCATION_PREFIX + location
    text = text[: _MAX_ERROR_LENGTH - len(ending)] + ending
    return StoredError(class_name[:_MAX_ERROR_CLASS_LENGTH], text)


def split_location(stored: str | None) -> tuple[str | None, str | None]:
    """Split a value of the column `error` into the error's text and its location."""
    if stored is None:
        return None, None
    text, _, location = stored.partition(_LOCATION_PREFIX)
    return _TOKEN_LINE.sub("", text), location or None


def stored_token(stored: str) -> str | None:
    """Return the fencing token in a value of the column `error`, if it has one."""
    text, _, _ = stored.partition(_LOCATION_PREFIX)
    line = _TOKEN_LINE.search(text)
    return line[1] if line else None
