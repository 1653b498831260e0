"""A blocking interface to generated workers, both sync and async."""

import asyncio
import importlib
import inspect
from collections.abc import Callable, Iterator
from functools import partial
from threading import Event
from types import ModuleType
from typing import Any

import pytest
from sqlalchemy import URL, Engine, NullPool
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker


def is_async(package: ModuleType) -> bool:
    """Return whether the package has the async API."""
    return inspect.iscoroutinefunction(package.consume_credit)


def handle_of(package: ModuleType, engine: Engine) -> Callable[..., Any]:
    """Return a blocking version of the package's `handle`, bound to the engine's database."""
    deliveries = importlib.import_module(f"{package.__name__}.deliveries").DISPATCHER
    if not is_async(package):
        return partial(deliveries.handle, sessionmaker(engine))
    # Each call has its own event loop, so connections cannot be pooled.
    async_engine = create_async_engine(async_url(engine.url), poolclass=NullPool, connect_args={"timeout": 0.2})
    return lambda *delivery: asyncio.run(deliveries.handle(async_sessionmaker(async_engine), *delivery))


def serve_of(package: ModuleType) -> Callable[..., Iterator[None]]:
    """Return a version of the package's `serve` that takes a blocking `handle` for one delivery."""
    serve: Callable[..., Any] = importlib.import_module(f"{package.__name__}.transport").serve
    return partial(_serve_async if is_async(package) else _serve_sync, serve)


def async_url(url: URL) -> URL:
    """Return the URL with an async driver."""
    return url.set(drivername="sqlite+aiosqlite") if url.drivername == "sqlite" else url


def _serve_sync(serve, url, places, handle, *arguments, **options):
    def handle_all(consumer, deliveries):
        return (handle(consumer, delivery) for delivery in deliveries)

    return serve(url, places, handle_all, *arguments, **options)


def _serve_async(serve, url, places, handle, stop, *options):
    async def handle_all(consumer, deliveries):
        for delivery in deliveries:
            yield await asyncio.to_thread(handle, consumer, delivery)

    with asyncio.Runner() as runner:
        end = asyncio.Event()
        steps = serve(url, places, handle_all, end, *options)
        while runner.run(_advance(steps)):
            yield
            if stop.is_set():
                end.set()


async def _advance(steps: Any) -> bool:
    """Advance one step, and return whether there was one."""
    async for _ in steps:
        return True
    return False


def refusal(package: ModuleType, place: str, url: str) -> str:
    """Run a worker that only acknowledges messages, and return the error that stops it."""
    decisions = importlib.import_module(f"{package.__name__}._core.deliveries.decisions")
    done = decisions.Decision(decisions.Action.ACKNOWLEDGE, 0, {"x-inbox-failures": 0})
    with pytest.raises(decisions.Unusable) as raised:
        for _ in serve_of(package)(url, [("credit", place)], lambda *_: done, Event(), 1):
            pass
    return str(raised.value)
