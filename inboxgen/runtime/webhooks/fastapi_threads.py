"""Lets FastAPI serve an inbox with `api: sync`."""

from fastapi.concurrency import run_in_threadpool

from .endpoint_sync import Endpoint
from .replies import Reply
from .requests import Request


class InThreads:
    """Runs a blocking endpoint in FastAPI's pool of threads."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.settings = endpoint.settings
        self._endpoint = endpoint

    async def check_at_startup(self) -> None:
        """Log a missing table. Raise AtomicityError for a mistake in the wiring."""
        await run_in_threadpool(self._endpoint.check_at_startup)

    async def receive(self, request: Request) -> Reply:
        """Process a request."""
        return await run_in_threadpool(self._endpoint.receive, request)
