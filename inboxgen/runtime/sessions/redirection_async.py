"""Enters the redirection of a delivery that uses a scoped session."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from .scopes import Redirection


@asynccontextmanager
async def redirected(delivery: Redirection) -> AsyncGenerator[None, None]:
    """Enter a delivery's redirection, and close its own sessions afterwards."""
    try:
        with delivery.entered():
            yield
    finally:
        for session in list(delivery.scopes.values()):
            await session.close()
