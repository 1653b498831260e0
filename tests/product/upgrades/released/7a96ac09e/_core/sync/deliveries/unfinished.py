# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Reads from the dead-letter table whether the last attempt at a delivery has ended."""

from contextlib import suppress
from typing import TypeVar

import sqlalchemy as sa

from ...decoding.delivery import Delivery
from ...decoding.errors import Undecodable
from ...definition import Key
from ...letters.shared_bodies import shares_body_with
from ...letters.status import FAILING, IN_FLIGHT
from ..maintenance import in_transaction
from ..sessions import Factory
from .failures import Failures

_K = TypeVar("_K", bound=Key)


def has_unfinished_attempt(
    failures: Failures[_K], sessions: Factory, consumer: str, delivery: Delivery
) -> bool:
    """Return whether an attempt was counted in advance, and has not ended."""
    rows = _read_rows(failures, sessions, consumer, delivery)
    return any(reason == IN_FLIGHT for _, reason in rows)


def has_recorded_end(
    failures: Failures[_K], sessions: Factory, consumer: str, delivery: Delivery
) -> bool:
    """Return whether the delivery awaits a retry, and no attempt has begun since.

    A missing row proves nothing, because a first delivery that crashes leaves none.
    Neither does a dead row, whose reason a further attempt does not change.
    """
    rows = _read_rows(failures, sessions, consumer, delivery)
    is_waiting = any(state == FAILING for state, _ in rows)
    return is_waiting and all(reason != IN_FLIGHT for _, reason in rows)


def _read_rows(
    failures: Failures[_K], sessions: Factory, consumer: str, delivery: Delivery
) -> list[tuple[str, str]]:
    """Return the state and the reason of each row of the delivery and its items."""
    column = failures.letters.column
    conditions = _row_conditions(failures, consumer, delivery)

    def read(connection: sa.Connection) -> list[tuple[str, str]]:
        query = sa.select(column.state, column.reason)
        return [
            (state, reason)
            for condition in conditions
            for state, reason in connection.execute(query.where(condition))
        ]

    return in_transaction(failures.letters.inbox, sessions, read)


def _row_conditions(
    failures: Failures[_K], consumer: str, delivery: Delivery
) -> list[sa.ColumnElement[bool]]:
    letters, decoder = failures.letters, failures.decoder
    column = letters.column

    def has_identity_of(message: Delivery) -> sa.ColumnElement[bool]:
        key = decoder.key_of(decoder.item_of(message))
        return (
            column.identity == letters.build(consumer, key, message.body, {}).identity
        )

    if decoder.runs_user_code:
        # Reading the key would run the decoder, which may be the cause of the crash.
        return [_has_body_of(failures, consumer, delivery)]
    if not decoder.format.has_items:
        return [has_identity_of(delivery)]
    conditions: list[sa.ColumnElement[bool]] = []
    for item in decoder.items_of(delivery):
        with suppress(Undecodable):  # an item without a key never reaches the handler
            conditions.append(has_identity_of(item.delivery))
    return conditions


def _has_body_of(
    failures: Failures[_K], consumer: str, delivery: Delivery
) -> sa.ColumnElement[bool]:
    """Return the condition for the rows of a delivery, whatever their keys are."""
    letters, column = failures.letters, failures.letters.column
    stored_name = letters.stored_names[consumer]
    has_body = (column.consumer == stored_name) & (column.body == delivery.body)
    if not failures.decoder.format.indexes_items:
        return has_body
    prefix = letters.identities.body_prefix(stored_name, delivery.body)
    return has_body | shares_body_with(letters, prefix)
