"""Lambda calls a plain function, so sync code needs no adapter."""

from collections.abc import Callable
from typing import Any

from ...sessions.flavor_sync import FindEngine
from .events import Response


def as_handler(
    process_event: Callable[[Any, Any], Response],
    _find_engine: FindEngine,
) -> Callable[[Any, Any], Response]:
    """Return `process_event` itself."""
    return process_event
