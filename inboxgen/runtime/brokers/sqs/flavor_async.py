"""Creates SQS clients with aioboto3."""

from contextlib import AbstractAsyncContextManager
from functools import cache
from typing import Any

import aioboto3  # type: ignore[import-untyped, unused-ignore]
from aiobotocore import config  # type: ignore[import-untyped, unused-ignore]

from .client import client_arguments


def connect(
    url: str, user_settings: dict[str, Any]
) -> AbstractAsyncContextManager[Any]:
    """Return the context manager of a client for the endpoint `url`."""
    arguments = client_arguments(url, user_settings, config.AioConfig)
    # Merging in the user's config leaves out its settings for aiohttp.
    if user_options := user_settings.get("config"):
        arguments["config"].connector_args |= getattr(
            user_options, "connector_args", {}
        )
    client: AbstractAsyncContextManager[Any] = _session().client("sqs", **arguments)
    return client


@cache
def _session() -> Any:
    """Return the session through which all clients share their credentials."""
    return aioboto3.Session()
