"""Encodes the application's Pydantic models. An error never contains a value."""

import json
import sys
from collections.abc import Callable, Sequence
from datetime import datetime
from decimal import Decimal
from typing import Any, cast

from ..decoding.json_text import ParseFloat, parse_json
from ..decoding.pydantic_json import is_json_mode
from ..decoding.values import field_names
from .encoders import attribute_of, wrong_type


class _Float(Decimal):
    """A float, in the form in which it equals the Decimal with its digits."""


def model_encoder(
    model: Any,
    name: str,
    key: str | None = None,
    *,
    reads_json: bool = False,
    parse_float: ParseFloat = Decimal,
    routed_by: Sequence[str] = (),
) -> Callable[[object, str], dict[str, object]]:
    """Return the encoder of the message `name`, or raise TypeError if it has none.

    `parse_float` is how its receivers read a fraction. `routed_by` has the paths in
    the model's JSON at which the spec reads a key or a type.
    """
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

    def read(text: str, path: str, parse_float: ParseFloat) -> dict[str, object]:
        if reads_json:
            return _fields(model.model_validate_json(text))
        return _fields(model.model_validate(parse_json(text, path, parse_float)))

    def encode(value: Any, path: str) -> dict[str, object]:
        if type(value) is not model:
            raise wrong_type(value, path, model.__name__)
        try:
            # Pydantic's warnings contain values.
            text = value.model_dump_json(by_alias=True, round_trip=True, warnings=False)
            # As a consumer reads it. A validator can alter its input, so parse twice.
            received = read(text, path, parse_float)
            sent = _fields(value)
            if untyped := _with_more_decimals(received, sent):
                # A field of type Decimal can hold a float that was never validated.
                untyped = _with_more_decimals(received, read(text, path, float))
            unsent = _computed_paths(value, text, routed_by)
        except Exception as error:
            reason = _reason(model, error)
        else:
            body = _unchanged_body(text, sent, received, path)
            if untyped:
                raise ValueError(
                    f"{path}.{untyped[0]} has a float that would arrive as a Decimal. "
                    "Give the value a type, or append `.model_validate_json` to the "
                    "message's path, in this spec and in each receiver's."
                )
            if unsent:
                raise ValueError(
                    f"{path}.{unsent[0]} is a computed field, so it is not sent, but "
                    "`producer` reads the key or type from it. Make it an ordinary "
                    "field with a default."
                )
            return body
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


def _with_more_decimals(
    fields: dict[str, object], others: dict[str, object]
) -> list[str]:
    """List the fields that contain more Decimals than they do in `others`."""
    return [
        name
        for name, value in fields.items()
        if _count_decimals(value) > _count_decimals(others.get(name))
    ]


def _count_decimals(value: Any) -> int:
    parts: list[object]
    match value:
        case Decimal():
            return int(not isinstance(value, _Float))
        case {**items}:
            parts = list(items.values())
        case [*_] | set() | frozenset():
            parts = list(cast("Sequence[object]", value))
        case type():  # `_comparable` pairs a value with its class.
            parts = []
        case _:
            parts = [getattr(value, name) for name in field_names(value)]
    return sum(map(_count_decimals, parts))


def _computed_paths(message: Any, text: str, paths: Sequence[str]) -> list[str]:
    """List the paths that `text` lacks only because it omits computed fields."""
    missing = [path for path in paths if not _has_path(json.loads(text), path)]
    if not missing:
        return []
    whole = message.model_dump(mode="json", by_alias=True, warnings=False)
    return [path for path in missing if _has_path(whole, path)]


def _has_path(value: Any, path: str) -> bool:
    try:
        for step in path.split("."):
            value = value[int(step) if type(value) is list else step]
    except (LookupError, TypeError, ValueError):
        return False
    return True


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
        case float():
            return _Float(str(float(value)))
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
