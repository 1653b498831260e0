"""Describes a failure to send, without the content of the message."""

from pathlib import PurePath
from traceback import extract_tb


def describe_failure(error: Exception) -> str:
    """Return an error's class, its numeric code, and the line that led to it.

    Its text is left out, because that can quote a body, a key or a header.
    """
    description = type(error).__name__
    if isinstance(error, OSError) and error.args and isinstance(error.args[0], int):
        description += f" (code {error.args[0]})"  # an errno, or an SMTP status
    runtime = PurePath(__file__).parents[1]
    for frame in extract_tb(error.__traceback__):
        file = PurePath(frame.filename)
        if not file.is_relative_to(runtime):
            return f"{description} at {file.name}:{frame.lineno}"
    return description
