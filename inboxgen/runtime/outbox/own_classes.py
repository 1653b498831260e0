"""Encodes the application's Pydantic models. An error never contains a value."""

import sys
from collections.abc import Callable
from datetime import datetime
from decimal import Decimal
from typing import Any, cast

from ..decoding.json_text import parse_json
from ..decoding.pydantic_json import is_json_mode
from .encoders import attribute_of, wrong_type


def model_encoder(
    model: Any, name: str, key: str | None = None, *, reads_json: bool = False
) -> Callable[[object, str], dict[str, object]]:
    """Return the encoder of the message `name`, or raise TypeError if it has none."""
    if not _is_pydantic_model(model):
        raise TypeError(
            f"cannot publish {name}: its path in `messages` must name a Pydantic 2 "
            "model. Otherwise, declare its fields in the spec."
        )
    if key and attribute_of(key) not in (*model.model_fields, *dir(model)):
        raise TypeError(f"the `key` of {name} is {key}, but it has no such attribute")
    if reads_json and not is_json_mode(model.model_validate_json):
        raise TypeError(
            f"cannot publish {name}: its model overrides `model_validate_json`. "
            "Remove that method's name from its path in `messages`."
        )

    def read(text: str, path: str) -> object:
        if reads_json:
            return model.model_validate_json(text)
        return model.model_validate(parse_json(text, path, Decimal))

    def encode(value: Any, path: str) -> dict[str, object]:
        if type(value) is not model:
            raise wrong_type(value, path, model.__name__)
        try:
            # Pydantic's warnings contain values.
            text = value.model_dump_json(by_alias=True, round_trip=True, warnings=False)
            # As a consumer reads it. A validator can alter its input, so parse twice.
            received = _fields(read(text, path))
            sent = _fields(value)
        except Exception as error:
            reason = _reason(model, error)
        else:
            return _unchanged_body(text, sent, received, path)
        # Outside the handler, the error has no __context__ that could reveal a value.
        raise ValueError(f"{path} cannot be written as JSON and read back: {reason}")

    return encode


def _unchanged_body(
    text: str, sent: dict[str, object], received: dict[str, object], path: str
) -> dict[str, object]:
    """Return the body in `text`, or raise if a consumer would read other fields."""
    for field, value in sent.items():
        if value != received.get(field):
            raise ValueError(
                f"{path}.{field} changes when it is written as JSON and read back"
            )
    body = parse_json(text, path, Decimal)
    if not isinstance(body, dict):
        raise TypeError(f"{path} must be written as a JSON object")
    return cast("dict[str, object]", body)


def _is_pydantic_model(model: Any) -> bool:
    """Check for a subclass of Pydantic 2's BaseModel, without importing Pydantic."""
    base = getattr(sys.modules.get("pydantic"), "BaseModel", None)
    if base is None or not hasattr(base, "model_dump_json"):
        return False
    return isinstance(model, type) and issubclass(model, base)


def _fields(message: Any) -> dict[str, object]:
    """Return what must arrive. `==` also compares private and excluded attributes."""
    declared = message.__class__.model_fields
    names = [name for name in declared if not declared[name].exclude]
    # getattr() would warn about a deprecated field.
    fields: dict[str, Any] = {name: vars(message)[name] for name in names}
    fields.update(message.model_extra or {})
    return {name: _comparable(value) for name, value in fields.items()}


def _comparable(value: Any) -> object:
    match value:
        case {**items}:
            return {key: _comparable(item) for key, item in items.items()}
        case [*elements]:
            return [_comparable(element) for element in elements]
        case float():  # An untyped fraction can arrive as a Decimal.
            return Decimal(str(float(value)))
        case datetime():  # In the hour that DST repeats, `==` fails across zones.
            return datetime, value.isoformat()
        case _ if hasattr(value, "model_dump_json"):
            return value.__class__, _fields(value)
        case _:
            return value


def _reason(model: Any, error: Any) -> str:
    """Name a field and Pydantic's code. Texts and mappings' keys can hold values."""
    if type(error).__module__.startswith("pydantic") and hasattr(error, "errors"):
        first = error.errors()[0]
        field = () if "root" in model.model_fields else first["loc"][:1]
        return " ".join([*map(str, field), f"[{first['type']}]"])
    return type(error).__name__
