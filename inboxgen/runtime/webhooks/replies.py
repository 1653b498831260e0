"""The responses of a webhook endpoint."""

from collections.abc import Mapping
from logging import Logger
from math import ceil
from types import MappingProxyType
from typing import NamedTuple

from ..deliveries.decisions import Action, Decision
from ..support.text import printable


class Reply(NamedTuple):
    """An HTTP response."""

    status: int
    headers: Mapping[str, str] = MappingProxyType({})
    body: bytes = b""


def reply_for(
    decision: Decision, *, success_status: int, stores_dead_letters: bool
) -> Reply:
    """Tell the provider whether to send the event again."""
    if decision.action is Action.ACKNOWLEDGE:
        return Reply(success_status)
    if decision.action is Action.DEAD_LETTER:
        # Providers disable an endpoint that keeps failing, so accept a stored event.
        return Reply(success_status if stores_dead_letters else 422)
    return retry_after(decision.delay)


def retry_after(seconds: float) -> Reply:
    """Ask the provider to send the event again."""
    return Reply(503, {"Retry-After": str(ceil(seconds))})


def unverified(log: Logger, path: str, verdict: object) -> Reply:
    """Log and reject a request for which `verify` did not return True."""
    # Any other value is named by its type, because it may contain the event.
    found = verdict if verdict is False or verdict is None else type(verdict).__name__
    log.warning(
        "%s: responding with 401: verify returned %s, not True", printable(path), found
    )
    return Reply(401)


def unanswered(log: Logger, path: str) -> Reply:
    """Log and reject a GET request for which `on_get` returned no response."""
    log.warning("%s: responding with 401: on_get returned no response", printable(path))
    return Reply(401)


def unreadable(log: Logger, path: str) -> Reply:
    """Log and postpone a request whose body the WSGI server withholds."""
    log.error(
        "%s: responding with 503: the request has no Content-Length, and the WSGI "
        "server does not set wsgi.input_terminated. Use one that does, such as "
        "gunicorn.",
        printable(path),
    )
    return retry_after(60)


def too_large(log: Logger, path: str, reason: str) -> Reply:
    """Log and reject a request that exceeds a limit."""
    log.error(
        "%s: responding with 413: %s. See `limits` in the spec.",
        printable(path),
        reason,
    )
    return Reply(413, {"Content-Type": "text/plain; charset=utf-8"}, reason.encode())
