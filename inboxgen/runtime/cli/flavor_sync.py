"""What differs from async code by more than its keywords. See flavor_async.py."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from sqlalchemy import Engine


def as_engine(engine: Engine) -> Engine:
    """Return the engine in the form that can be disposed of here."""
    return engine


def run_twice_at_once(function: Callable[[], None]) -> None:
    """Call `function` in two threads, and wait for both."""
    with ThreadPoolExecutor(max_workers=2) as pool:
        for future in [pool.submit(function), pool.submit(function)]:
            future.result()
