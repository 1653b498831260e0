"""Supports Pydantic's JSON mode, without importing Pydantic."""

import json
import sys
from collections.abc import Mapping
from decimal import Decimal
from typing import cast


def is_json_mode(parser: object) -> bool:
    """Check for Pydantic's own `model_validate_json`, which needs JSON text.

    An override is an ordinary class method, so it receives the parsed content.
    """
    base = getattr(sys.modules.get("pydantic"), "BaseModel", None)
    method = getattr(base, "model_validate_json", None)
    return method is not None and getattr(parser, "__func__", None) is method.__func__


def as_json_text(content: object) -> str:
    """Serialize parsed content. Raise TypeError for a type that JSON lacks."""
    return json.dumps(content, default=_json_value)


def _json_value(value: object) -> object:
    if isinstance(value, Decimal):
        return float(value)
    if isinstance(value, Mapping):
        return dict(cast("Mapping[object, object]", value))
    # Any encoding would be a guess: a model reads base64 text as its bytes.
    raise TypeError(
        f"the content has a value of type {type(value).__name__}, which JSON lacks. "
        "In the spec, remove `.model_validate_json` from the message's path."
    )
