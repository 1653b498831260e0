"""Binds a list of values as one PostgreSQL array."""

from collections.abc import Callable, Sequence
from typing import Any
from uuid import UUID

import sqlalchemy as sa
from sqlalchemy.types import UserDefinedType

# TEXT has no length. A cast to VARCHAR(n) would truncate values, and so merge keys.
_ELEMENT_TYPES = {UUID: "UUID", int: "BIGINT", bytes: "BYTEA", str: "TEXT"}


class _Array(UserDefinedType[Sequence[object]]):
    """An array that is sent as text, except by asyncpg, which sends it in binary.

    The drivers' own conversion to text is not safe for keys. For example, pg8000 does
    not quote the string "null", which PostgreSQL then reads as NULL.
    """

    cache_ok = True

    def __init__(self, element_type: str) -> None:
        self.element_type = element_type

    def get_col_spec(self, **_: Any) -> str:
        return f"{self.element_type}[]"

    def bind_processor(self, dialect: sa.Dialect) -> Callable[..., object]:
        return list if dialect.driver == "asyncpg" else _array_text


def array_parameter(name: str, column: sa.Column[Any]) -> sa.Cast[Sequence[object]]:
    """Return a parameter that takes a sequence of values for `column`."""
    array = _Array(_ELEMENT_TYPES[column.type.python_type])
    return sa.cast(sa.bindparam(name, type_=array), array)


def _array_text(values: Sequence[object]) -> str:
    return "{" + ",".join(map(_element_text, values)) + "}"


def _element_text(value: object) -> str:
    if value is None:
        return "NULL"
    text = f"\\x{value.hex()}" if isinstance(value, bytes) else str(value)
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
