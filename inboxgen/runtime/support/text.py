"""Makes text that a message's sender controls safe for logs, headers and terminals."""

from traceback import format_exception

_ELLIPSIS = "..."


def printable(value: object, limit: int = 1000) -> str:
    """Return `value` as one line of at most `limit` printable characters.

    Line breaks, terminal control codes and invalid Unicode become Python escapes.
    """
    text = as_text(value)[: limit + 1]
    if not text.isprintable():
        text = "".join(map(_escape, text))
    if len(text) <= limit:
        return text
    return text[: limit - len(_ELLIPSIS)] + _ELLIPSIS


def as_text(value: object) -> str:
    """Convert a value to a string, escaping bytes that are not valid UTF-8."""
    if isinstance(value, bytes):
        return value.decode(errors="backslashreplace")
    return str(value)


def error_text(error: object) -> str:
    """Return an error's text, or a placeholder if an application's __str__ raises."""
    try:
        return str(error)
    except Exception:
        return "<str() failed>"


def describe(error: BaseException) -> str:
    """Format an error for a log record or a message header."""
    # Use the driver's text: SQLAlchemy's includes the statement's parameters.
    text = error_text(getattr(error, "orig", error))
    return printable(f"{type(error).__name__}: {text}")


def printable_traceback(error: BaseException) -> str:
    """Format a traceback whose error texts are printable."""
    return "\n".join(map(_traceback_entry, format_exception(error)))


def with_grantee(grants: str) -> str:
    """End each of the GRANT statements with a placeholder for the database user."""
    return grants and grants.replace("; GRANT ", " TO <user>; GRANT ") + " TO <user>"


def _traceback_entry(entry: str) -> str:
    entry = entry.strip("\n")
    is_frame = entry.lstrip(" |").startswith('File "')
    lines = entry.split("\n") if is_frame else [entry]
    return "\n".join(map(printable, lines))


def _escape(character: str) -> str:
    if character.isprintable():
        return character
    return character.encode("unicode_escape").decode()
