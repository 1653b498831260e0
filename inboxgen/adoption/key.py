"""Find the columns that identify a message. With the wrong ones, no redelivery would match an old row."""

from typing import NamedTuple

from inboxgen.adoption import AdoptionError
from inboxgen.adoption.column_names import MESSAGE_ID, STATUS, holds_document, matching
from inboxgen.adoption.table import Column, Table, UniqueKey
from inboxgen.runtime.support.shell import quote

Key = tuple[Column, ...]


class KeyGuess(NamedTuple):
    """A key. `doubt` says what to check if it lacks a telling name."""

    columns: Key
    doubt: str = ""


class _UniqueCandidate(NamedTuple):
    """The part of a unique key that can identify a message: `source` can also have a consumer, time or row number."""

    key: Key
    source: UniqueKey


def guess_key(table: Table, consumer: Column | None) -> KeyGuess:
    """Return the message id, together with the columns that scope it in a unique key.

    Raises AdoptionError if the names and the unique keys suggest no key, or several.
    """
    columns = [column for column in table.columns if column is not consumer]
    named = matching([column for column in columns if not column.is_time and not _is_row_id(table, column)], MESSAGE_ID)
    found = _unique_keys(table, columns, named)
    unique = [candidate.key for candidate in found]
    confirmed = [key for key in unique if any(column in key for column in named)]
    if not confirmed:
        candidates = [*unique, *((column,) for column in named)]
    elif _names(confirmed[0]) == table.primary_key:
        candidates = unique  # The primary key may be the application's own id for the row.
    else:
        candidates = confirmed
    if confirmed and not any(named[0] in key for key in confirmed):
        candidates = [*candidates, (named[0],)]

    # Only a unique key shows whether an id needs a second column, such as a chat or a provider.
    if not unique or len(candidates) != 1 or any(map(_is_unfit, candidates[0])):
        raise _undecided(table, candidates, found)
    (key,) = candidates
    if confirmed:
        return KeyGuess(key)
    return KeyGuess(
        key,
        f"The key is ({', '.join(_names(key))}), only because {_evidence(key, found)}. "
        "If the producer does not send this value, pass --key.",
    )


def _unique_keys(table: Table, columns: list[Column], named: list[Column]) -> list[_UniqueCandidate]:
    """Return the distinct unique keys that could reject a redelivery, without the consumer."""
    by_name = {column.name: column for column in columns}
    keys: dict[frozenset[str], _UniqueCandidate] = {}
    for unique in table.keys:
        key = tuple(by_name[name] for name in dict.fromkeys(unique.columns) if name in by_name)
        if any(column in key for column in named):
            # Partitioning forces such columns into every unique key.
            key = tuple(column for column in key if not column.is_time and not column.is_identity)
        elif any(_is_row_id(table, column) for column in key):
            continue
        if key:
            keys.setdefault(frozenset(_names(key)), _UniqueCandidate(key, unique))
    return list(keys.values())


def _is_row_id(table: Table, column: Column) -> bool:
    """Return whether the column identifies the row and not the message."""
    if column.is_identity:
        return True
    is_unique = any(key.columns == [column.name] for key in table.keys)
    # Sequences and id generators outside the table leave no trace in its definition.
    is_row_number = column.is_integer and column.name.lower() == "id"
    return is_unique and (is_row_number or (column.is_generated and not column.is_computed))


def _is_unfit(column: Column) -> bool:
    """Return whether the column's value may differ between two deliveries of a message."""
    return column.is_generated or column.is_time or bool(matching([column], STATUS))


def _evidence(key: Key, unique: list[_UniqueCandidate]) -> str:
    """Describe the unique key that suggests `key`, with all of its columns, or else the name that does."""
    source = next((candidate.source for candidate in unique if candidate.key == key), None)
    if source is None:
        return f"({', '.join(_names(key))}) is named like a message id"
    limit = "" if source.is_plain else " with a filter, expression, prefix or option"
    return f"({', '.join(source.columns)}) is unique{limit}"


def _undecided(table: Table, candidates: list[Key], unique: list[_UniqueCandidate]) -> AdoptionError:
    facts = [_evidence(key, unique) for key in candidates]
    for column in table.columns:
        if column.is_generated and not column.is_time:
            facts.append(f"the database generates {column.name}")
        elif _is_row_id(table, column):
            facts.append(f"{column.name} seems to number the rows")
        elif _is_unfit(column) and any(column in key for key in candidates):
            facts.append(f"{column.name} may differ on redelivery")
    if candidates and not unique:
        facts.append("no unique key shows whether an id also needs a column such as a chat, tenant or provider")
    reasons = f": {'; '.join(facts)}" if facts else ""
    choices = [column.name for column in table.columns if not _is_unfit(column)] or _names(tuple(table.columns))
    message = (
        f"cannot tell which column holds the message id{reasons}. "
        f"Pass --key with one of: {', '.join(map(quote, choices))}. "
        "Repeat it for each column that your old check compares."
    )
    if documents := [column.name for column in table.columns if holds_document(column)]:
        message += f" If the id is inside {' or '.join(documents)}, pass that column."
    return AdoptionError(message)


def _names(key: Key) -> list[str]:
    return [column.name for column in key]
