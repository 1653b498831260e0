"""Recognizes the marker table's unique keys by their columns."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from .checks import Check, Row
from .texts import ADOPT_FIRST, APPLY_CONTRACT, APPLY_KEY_CHANGE, UNLESS_NEWER


class UniqueKey(NamedTuple):
    """A unique key that the database enforces."""

    label: str  # The name as the checks report it, which can be quoted or qualified.
    name: str
    columns: set[str]  # In lowercase. An expression is an empty string.

    def is_on(self, columns: Iterable[str]) -> bool:
        """Return whether the key has exactly these columns, in any order."""
        return self.columns == lowercase(columns)


def lowercase(columns: Iterable[str]) -> set[str]:
    """Prepare column names for a comparison. Most databases ignore their case."""
    return {column.lower() for column in columns}


def parse_keys(rows: Iterable[Row]) -> list[UniqueKey]:
    """Group the rows of `Catalog.unique_keys` by key."""
    keys: dict[object, UniqueKey] = {}
    for label, name, column in rows:
        key = keys.setdefault(label, UniqueKey(str(label), str(name), set()))
        key.columns.add(str(column or "").lower())
    return list(keys.values())


def fix_for(check: Check, row: Row, keys: Sequence[UniqueKey]) -> str:
    """Name the migration if a former key explains `row`, or return the check's fix.

    That fix would do the migration's work, but without checking the markers first.
    """
    for former in reversed(check.former_keys):
        for key in keys:
            if not key.is_on(former.columns):
                continue
            is_reported = key.label == row[1]
            if check.name == "other-key" and is_reported:
                return APPLY_CONTRACT.format(revision=former.revision)
            has_former_name = is_reported and key.name == former.name
            if check.name == "key" or has_former_name:
                return APPLY_KEY_CHANGE.format(revision=former.revision)
    if check.name == "key" and not check.fix.startswith(ADOPT_FIRST):
        expected = lowercase(str(row[1]).split(", "))
        if any(key.columns > expected for key in keys):
            return UNLESS_NEWER + check.fix
    return check.fix
