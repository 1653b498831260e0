"""Sends each column of a batch as one array, so one statement serves every size."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any
from uuid import UUID

import sqlalchemy as sa
from sqlalchemy.types import UserDefinedType

from .inbox import Inbox
from .on_conflict import insert_if_new

# Columns of the inbox table, by the name of the parameter that has their values.
Columns = Mapping[str, sa.Column[Any]]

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


def unnest(columns: Columns) -> sa.FromClause:
    """Return a table with a column for each parameter, and with numbered rows."""
    arrays = map(array_parameter, columns, columns.values())
    rows = sa.func.unnest(*arrays).table_valued(*columns, with_ordinality="ordinality")
    return rows.render_derived(name="unnested")


def insert_arrays(inbox: Inbox, columns: Columns, consumer: str) -> sa.Insert:
    """Return the claim of any number of markers. `consumer` names a parameter."""
    rows = unnest(columns)
    now = inbox.backends["postgresql"].database.now
    values: dict[str, Any] = {
        **{column.name: None for column in inbox.unique_key},  # The key comes first.
        inbox.consumer: sa.bindparam(consumer, type_=sa.String).label(inbox.consumer),
        inbox.received_at: now(),
        inbox.processed_at: now(),
    }
    values |= {column.name: rows.c[name] for name, column in columns.items()}
    # The order of the rows is the order of their locks.
    in_order = sa.select(*values.values()).order_by(rows.c.ordinality)
    insert = insert_if_new(inbox.table, inbox.unique_key)
    return insert.from_select([*values], in_order, include_defaults=False)


def _array_text(values: Sequence[object]) -> str:
    return "{" + ",".join(map(_element_text, values)) + "}"


def _element_text(value: object) -> str:
    if value is None:
        return "NULL"
    text = f"\\x{value.hex()}" if isinstance(value, bytes) else str(value)
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
