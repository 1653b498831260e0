"""Converts an error to the text that its dead letter stores."""

from typing import NamedTuple

from sqlalchemy.exc import StatementError

_MAX_ERROR_LENGTH = 2000  # SQL Server counts some characters twice
_MAX_ERROR_CLASS_LENGTH = 200


class StoredError(NamedTuple):
    """The values of the columns `error_class` and `error`."""

    error_class: str
    error: str


def stored_error(error: BaseException) -> StoredError:
    """Return the error's class and text in a form that every database accepts."""
    if isinstance(error, StatementError) and error.orig:
        # Use the driver's error: SQLAlchemy's text includes the parameters.
        error = error.orig
    class_name = f"{type(error).__module__}.{type(error).__qualname__}"
    # Text columns reject lone surrogates, and on PostgreSQL also NUL.
    text = str(error).encode(errors="backslashreplace").decode().replace("\0", "\\0")
    return StoredError(class_name[:_MAX_ERROR_CLASS_LENGTH], text[:_MAX_ERROR_LENGTH])
