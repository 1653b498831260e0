"""Builds the headers that are stored with a message. The relay adds its id and type."""

import json
import re
from collections.abc import Mapping
from functools import cache
from importlib import import_module
from typing import Any, cast

from ..support.text import printable
from .encoders import from_string, wrong_type

# RabbitMQ closes the connection if a message's headers exceed one frame.
_MAX_BYTES = 16 * 1024
_MAX_NAME_LENGTH = 128  # AMQP's limit
_VISIBLE_ASCII = re.compile("[!-~]+")
# Receivers read the message's identity and format from these. RabbitMQ routes by CC and
# BCC, and rejects a string in them.
_RESERVED = re.compile(
    "(?i:id|(inbox-)?type|message[-_]id|content[-_](type|encoding))|B?CC"
)
_EVENT_ATTRIBUTE = re.compile(
    "(?i)(ce[-_]|cloudevents[:_])(specversion|id|type|source)"
)


def user_headers(headers: object, *, is_event: bool) -> dict[str, str]:
    """Validate the argument `headers`, so that no broker rejects the message for it."""
    if headers is None:
        return {}
    if not isinstance(headers, Mapping):
        raise wrong_type(headers, "headers", "Mapping")
    valid: dict[str, str] = {}
    for key, value in cast("Mapping[object, object]", headers).items():
        name = from_string(key, "a header's name")
        _check_name(name, is_event=is_event)
        valid[name] = from_string(value, f"the header {name}")
        if "\0" in valid[name]:
            raise ValueError(f"the header {name} must not contain a NUL character")
    size = len(json.dumps(valid))
    if size > _MAX_BYTES:
        raise ValueError(
            f"the headers have {size} bytes as JSON, but the limit is {_MAX_BYTES}. "
            "Put large values in the message's fields."
        )
    return valid


def _check_name(name: str, *, is_event: bool) -> None:
    if len(name) > _MAX_NAME_LENGTH or not _VISIBLE_ASCII.fullmatch(name):
        raise ValueError(
            f"the header name '{printable(name, _MAX_NAME_LENGTH)}' is invalid. Use 1 "
            f"to {_MAX_NAME_LENGTH} printable ASCII characters, without spaces."
        )
    if _RESERVED.fullmatch(name) or (is_event and _EVENT_ATTRIBUTE.fullmatch(name)):
        raise ValueError(f"the header name '{name}' is reserved. Choose another.")


def event_headers(source: str, message_id: str, message_type: str) -> dict[str, str]:
    """Return the required attributes of a CloudEvent in binary mode."""
    return {
        "ce_specversion": "1.0",
        "ce_id": message_id,
        "ce_type": message_type,
        "ce_source": source,
    }


def trace_headers() -> dict[str, str]:
    """Return the current OpenTelemetry context, which the relay will not be in."""
    headers: dict[str, str] = {}
    if propagate := _import_propagate():
        propagate.inject(headers)
    return headers


@cache
def _import_propagate() -> Any:
    try:
        return import_module("opentelemetry.propagate")
    except ImportError:
        return None
