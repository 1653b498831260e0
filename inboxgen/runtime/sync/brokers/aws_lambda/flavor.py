"""Lambda calls a plain function, so sync code needs no adapter."""

from collections.abc import Callable
from typing import Any

from ....brokers.aws_lambda.events import Response
from ...flavor import FindEngine


def as_handler(
    process_event: Callable[[Any, Any], Response],
    _find_engine: FindEngine,
) -> Callable[[Any, Any], Response]:
    """Return `process_event` itself."""
    return process_event
