"""Looks for a message's marker before its consumer runs."""

from collections.abc import Iterable
from typing import TypeVar

from sqlalchemy import Connection

from ..inbox.definition import InboxDefinition, Key

_K = TypeVar("_K", bound=Key)


def first_marked(
    connection: Connection, inbox: InboxDefinition, stored_name: str, keys: Iterable[_K]
) -> _K | None:
    """Return the first of `keys` for which the consumer has a marker."""
    find = inbox.backend(connection.dialect).find
    for key in keys:
        if connection.execute(find, inbox.values(stored_name, key)).first():
            return key
    return None
