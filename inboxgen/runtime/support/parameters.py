"""The parameters of the runtime's statements: their names, and their types."""

from collections.abc import Mapping

import sqlalchemy as sa
from sqlalchemy.sql import operators

from ..claims.database import KeyParameter

# A column's parameter has the column's name, and a spec cannot use this prefix in one.
OWN_PREFIX = "inbox__"


def own_parameters(**values: object) -> dict[str, object]:
    """Return `values` under the names that the statements use for them."""
    return {OWN_PREFIX + name: value for name, value in values.items()}


def has_key(table: sa.Table, key: Mapping[str, object]) -> list[sa.ColumnElement[bool]]:
    """Return the conditions for a key that has been validated, by column name."""
    conditions: list[sa.ColumnElement[bool]] = []
    for name, value in key.items():
        column = table.c[name]
        # As for a plain value. The value's own type would skip the column's conversion.
        compared = column.type.coerce_compared_value(operators.eq, value)
        conditions.append(column == KeyParameter(name, value, compared, unique=True))
    return conditions
