"""Creates SQS clients with boto3."""

from contextlib import AbstractContextManager, closing
from threading import Lock
from typing import Any

import boto3  # type: ignore[import-untyped, unused-ignore]
from botocore import config  # type: ignore[import-untyped, unused-ignore]

from .client import client_arguments

_session_lock = Lock()  # boto3's default session is not thread-safe


def connect(url: str, user_settings: dict[str, Any]) -> AbstractContextManager[Any]:
    """Return the context manager of a client for the endpoint `url`."""
    arguments = client_arguments(url, user_settings, config.Config)
    default_session: Any = boto3
    with _session_lock:
        return closing(default_session.client("sqs", **arguments))
