"""Builds instances of the application's own message classes."""

import dataclasses
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from functools import cache
from importlib import import_module
from inspect import isclass
from types import NoneType, UnionType
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints
from uuid import UUID

from . import field_types
from .errors import Undecodable, user_error_text
from .pydantic_json import as_json_text, is_json_mode
from .values import MISSING, Value

_type_hints = cache(get_type_hints)


class OwnClasses:
    """Builds messages. The arguments read the integers and booleans of a dataclass."""

    def __init__(
        self, as_int: Callable[[Value], int], as_bool: Callable[[Value], bool]
    ) -> None:
        self._scalars: dict[object, Callable[[Value], object]] = {
            str: field_types.as_text,
            int: as_int,
            float: field_types.as_float,
            bool: as_bool,
            bytes: field_types.as_bytes,
            Decimal: field_types.as_decimal,
            UUID: field_types.as_uuid,
            date: field_types.as_date,
            datetime: field_types.as_datetime,
        }

    def build(self, content: Value, parser: Any) -> Any:
        """Build a message with a class, a class method or a function.

        A ValueError becomes Undecodable. Errors that suggest a bug stay unchanged.
        """
        if type(content.raw) is getattr(parser, "__self__", parser):
            return content.raw  # A decoder has built it already.
        try:
            return self._call(content, parser)
        except Undecodable:
            raise
        except (ValueError, ArithmeticError, RecursionError) as error:
            raise content.error(f"is not valid: {user_error_text(error)}") from None

    def _call(self, content: Value, parser: Any) -> object:
        if content.is_absent:
            raise content.invalid("object")
        if hasattr(parser, "model_validate"):
            return parser.model_validate(_list_or_fields(content))
        if hasattr(parser, "__struct_fields__"):
            return _build_struct(_list_or_fields(content), parser)
        if hasattr(parser, "__dataclass_fields__"):
            return self._build_dataclass(content, parser)
        if is_json_mode(parser):
            return parser(as_json_text(_list_or_fields(content)))
        return parser(content.fields())

    def _build_dataclass(self, content: Value, dataclass: Any) -> object:
        """Convert each field to its annotated type, which a dataclass does not do."""
        arguments: dict[str, object] = {}
        content.fields()  # It must be an object, even if no field is required.
        for field in dataclasses.fields(dataclass):
            value = content.at(field.name)
            is_required = (
                field.default is dataclasses.MISSING
                and field.default_factory is dataclasses.MISSING
            )
            if field.init and (is_required or value.raw is not MISSING):
                arguments[field.name] = self._convert(
                    value, _type_hints(dataclass)[field.name]
                )
        return dataclass(**arguments)

    def _convert(self, value: Value, annotation: Any) -> object:
        origin: Any = get_origin(annotation) or annotation
        arguments: tuple[Any, ...] = get_args(annotation)
        if origin in self._scalars:
            return self._scalars[origin](value)
        if origin in (Any, object):
            return None if value.is_absent else value.raw
        if origin in (Union, UnionType):
            return self._convert_union(value, arguments)
        if origin in (list, Sequence, set, frozenset, tuple):
            return self._convert_collection(value, origin, arguments or (Any, ...))
        if origin in (dict, Mapping):
            return self._convert_mapping(value, *(arguments or (str, Any)))
        if origin is Literal:
            return value.convert(
                "choice", (str, int, bool), lambda raw: arguments[arguments.index(raw)]
            )
        return self._convert_class(value, annotation)

    def _convert_class(self, value: Value, annotation: Any) -> object:
        if hasattr(annotation, "__supertype__"):  # A NewType.
            return self._convert(value, annotation.__supertype__)
        if any(
            hasattr(annotation, name)
            for name in ("model_validate", "__struct_fields__", "__dataclass_fields__")
        ):
            return self.build(value, annotation)
        if isclass(annotation) and issubclass(annotation, Enum):
            return value.convert(annotation.__name__, (str, int), annotation)
        raise TypeError(
            f"cannot convert {value.path} to {annotation}. "
            "In the spec, name a class method that builds the dataclass."
        )

    def _convert_collection(
        self, value: Value, origin: Any, arguments: tuple[Any, ...]
    ) -> object:
        elements = value.elements()
        collection: Any = list if origin is Sequence else origin
        if origin is tuple and ... not in arguments:
            if len(elements) != len(arguments):
                raise value.error(f"must have {len(arguments)} elements")
            return tuple(
                self._convert(*pair) for pair in zip(elements, arguments, strict=True)
            )
        return collection(self._convert(element, arguments[0]) for element in elements)

    def _convert_mapping(self, value: Value, key_type: Any, value_type: Any) -> object:
        converted: dict[object, object] = {}
        for raw_key, raw in value.fields().items():
            name = str(raw_key)  # Unlike JSON, a decoder can return keys of any type.
            key = self._convert(Value(raw_key, name, value), key_type)
            converted[key] = self._convert(Value(raw, name, value), value_type)
        return converted

    def _convert_union(self, value: Value, members: tuple[Any, ...]) -> object:
        if value.is_absent and NoneType in members:
            return None
        if type(value.raw) in members:
            return value.raw
        *others, last = (member for member in members if member is not NoneType)
        for member in others:
            with suppress(Undecodable):
                return self._convert(value, member)
        try:
            return self._convert(value, last)
        except Undecodable:
            if value.is_blank and NoneType in members:
                return None
            raise


def _list_or_fields(content: Value) -> object:
    return content.opened() if type(content.opened()) is list else content.fields()


def _build_struct(data: object, struct: type) -> object:
    msgspec = import_module("msgspec")  # Only applications with a Struct have it.
    try:
        return msgspec.convert(data, struct, strict=False)
    except msgspec.ValidationError as error:  # Not a ValueError in older versions.
        raise ValueError(error) from None
