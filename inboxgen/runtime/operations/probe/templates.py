"""Checks with placeholders for an inbox's names, which `CheckBuilder` fills in."""

from enum import Enum, auto
from typing import NamedTuple


class Scope(Enum):
    """What a check is repeated for."""

    INBOX = auto()  # It runs once, and `{table}` is the marker table.
    KEYED_TABLE = auto()
    SIDE_TABLE = auto()
    TABLE_WITH_ID = auto()
    OUTBOX_WITH_ID = auto()
    # These two add `{name}`, `{column}` and other placeholders for the column.
    TEXT_KEY_COLUMN = auto()
    STATE_COLUMN = auto()


class Template(NamedTuple):
    """A `Check` whose texts are format strings, so `{{0}}` is a row's first value."""

    name: str
    query: str
    fix: str
    only_if: str = ""
    scope: Scope = Scope.INBOX


class Catalog(NamedTuple):
    """Queries about the marker table, with the placeholders of a `Template`."""

    # A row for each column of each key that can reject a duplicate claim: the key's
    # name as the checks report it, its plain name, and the column's name.
    unique_keys: str
    is_table: str  # Returns no row for a view, a synonym or a missing table.
    require_visible_keys: str = ""  # Fails if keys can be hidden from the user.


# Finds two different ids that the column treats as equal. The derived table inherits
# the column's collation.
COLLIDING = """\
SELECT {name}, one, other FROM (
    SELECT {column} AS one, {column} AS other FROM {inbox} WHERE 1 = 0
    UNION ALL SELECT 'order', 'ORDER'{trailing_space}
) AS ids WHERE one = other"""
TRAILING_SPACE = "\n    UNION ALL SELECT 'order', 'order '"


def with_table(query: str) -> str:
    """Return `query` with the table's name as its first column."""
    return f"SELECT {{table}}, found.* FROM (\n{query}\n) AS found"


def text(value: str) -> str:
    """Return a standard SQL string literal. A spec's names have no backslashes."""
    return "'" + value.replace("'", "''") + "'"
