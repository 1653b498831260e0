"""Lambda calls a plain function, so a handler needs an event loop of its own."""

import asyncio
import weakref
from collections.abc import Awaitable, Callable
from functools import cache
from typing import Any

from ...sessions.flavor_async import FindEngine, needs_selector_loop
from .events import Response


def as_handler(
    process_event: Callable[[Any, Any], Awaitable[Response]],
    find_engine: FindEngine,
) -> Callable[[Any, Any], Response]:
    """Return a function that runs `process_event` to its end."""
    # Pooled connections belong to an event loop, so all invocations share one.
    default_loop = asyncio.new_event_loop()

    @cache
    def choose_loop() -> asyncio.AbstractEventLoop:
        if not default_loop.run_until_complete(needs_selector_loop(find_engine)):
            return default_loop
        selector_loop = asyncio.SelectorEventLoop()
        weakref.finalize(default_loop, selector_loop.close)
        return selector_loop

    def handler(event: Any, context: Any) -> Response:
        return choose_loop().run_until_complete(process_event(event, context))

    weakref.finalize(handler, default_loop.close)
    return handler
