"""Guess from names, types and keys what each column of an existing table means."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from inboxgen.adoption import AdoptionError, column_names
from inboxgen.adoption.column_names import best_match, matching
from inboxgen.adoption.key import KeyGuess, guess_key
from inboxgen.adoption.table import Column, Table
from inboxgen.model import Dialect
from inboxgen.runtime.support.shell import quote


@dataclass(frozen=True)
class Roles:
    """The columns that correspond to an inbox's.

    `statuses` may distinguish processed rows from the others, and the most likely one is first.
    `key_doubt` says what the user should check about a guessed key.
    """

    key: tuple[Column, ...]
    key_doubt: str
    consumer: Column | None
    id: Column | None
    received_at: Column | None
    processed_at: Column | None
    statuses: tuple[Column, ...]

    @property
    def dedup_columns(self) -> list[Column]:
        """The columns that identify one message for one consumer."""
        return [*self.key, self.consumer] if self.consumer else list(self.key)

    @property
    def shows_completion(self) -> bool:
        """Whether the time of processing can stay NULL until the message has been processed."""
        return _shows_completion(self.processed_at)

    def others(self, table: Table) -> list[Column]:
        """Return the table's columns that an inbox does not have."""
        known = (*self.dedup_columns, self.id, self.received_at, self.processed_at)
        return [column for column in table.columns if column not in known]


def find_roles(table: Table, key_names: Sequence[str], consumer_name: str | None, *, standalone: bool = False) -> Roles:
    """Assign the roles. `key_names` and `consumer_name` are the user's choices, if any."""
    chosen_key = tuple(_named(table, name) for name in dict.fromkeys(key_names))
    consumer = _named(table, consumer_name) if consumer_name else _guess_consumer(table, chosen_key)
    if standalone and consumer and not consumer_name and not matching([consumer], column_names.CERTAIN_CONSUMER):
        # A column such as subscription_id may get new values at any time. As a part of the key, it accepts them all.
        consumer = None
    if consumer in chosen_key:
        raise AdoptionError("--key and --consumer must name different columns.")
    key = KeyGuess(chosen_key) if chosen_key else guess_key(table, consumer)
    remaining = [column for column in table.columns if column not in (*key.columns, consumer)]
    times = [column for column in remaining if _may_hold_time(column, table.dialect)]
    processed_at = best_match(times, column_names.PROCESSED_AT)
    return Roles(
        key=key.columns,
        key_doubt=key.doubt,
        consumer=consumer,
        id=next((column for column in remaining if column.is_identity), None),
        received_at=best_match(times, column_names.RECEIVED_AT),
        processed_at=processed_at,
        statuses=_find_statuses([column for column in remaining if column is not processed_at], processed_at),
    )


def _guess_consumer(table: Table, key: tuple[Column, ...]) -> Column | None:
    candidates = [column for column in table.columns if column not in key and not column.is_identity]
    in_keys = [column for column in candidates if any(column.name in unique.columns for unique in table.keys)]
    # Wolverine's received_at is the address of the listening endpoint.
    endpoint = best_match([column for column in in_keys if column.is_text], ["receivedat"])
    if consumer := best_match(in_keys, column_names.CONSUMER) or endpoint:
        return consumer
    # Outside a unique key, a column such as subscription_id is more likely to be business data.
    named = matching(candidates, column_names.CERTAIN_CONSUMER)
    if len(named) > 1:
        raise AdoptionError(
            f"cannot tell which column names the consumer. Pass --consumer with one of: {_names(named)}"
        )
    return named[0] if named else None


def _find_statuses(columns: list[Column], processed_at: Column | None) -> tuple[Column, ...]:
    statuses = matching(columns, column_names.STATUS)
    if processed_at and not _shows_completion(processed_at):
        # The insert sets this time, so another column would have to show that the work is unfinished.
        statuses += [column for column in columns if column not in statuses and _may_show_progress(column)]
    return tuple(statuses)


def _shows_completion(processed_at: Column | None) -> bool:
    return processed_at is not None and processed_at.nullable and not processed_at.default


def _may_show_progress(column: Column) -> bool:
    if matching([column], column_names.WORK_IN_PROGRESS) or column.type in ("bool", "boolean", "bit", "tinyint"):
        return True
    can_be_unset = column.has_placeholder_default or (column.nullable and not column.default)
    return column.is_time and can_be_unset and not matching([column], column_names.UNRELATED_TIME)


def _may_hold_time(column: Column, dialect: Dialect) -> bool:
    if column.is_time:
        return True
    is_flag = re.fullmatch(column_names.FINISHED, column.name.lower())
    return not is_flag and (column.is_integer or (dialect is Dialect.SQLITE and column.is_text))


def _named(table: Table, name: str) -> Column:
    column = table.find(name)
    if column is None:
        raise AdoptionError(f"{table.name} has no column {name}. Use one of: {_names(table.columns)}")
    return column


def _names(columns: Sequence[Column]) -> str:
    return ", ".join(quote(column.name) for column in columns)
