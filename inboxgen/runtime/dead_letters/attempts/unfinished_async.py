"""Reads from the dead-letter table whether the last attempt at a delivery has ended."""

from typing import TypeVar

import sqlalchemy as sa

from ...consume.own_work_async import in_transaction
from ...decoding.delivery import Delivery
from ...inbox.definition import Key
from ...sessions.factories_async import Factory
from ..delivery_rows import has_body_of, identities_of
from ..status import FAILING, IN_FLIGHT
from .failures_async import Failures

_K = TypeVar("_K", bound=Key)


async def has_unfinished_attempt(
    failures: Failures[_K], sessions: Factory, consumer: str, delivery: Delivery
) -> bool:
    """Return whether an attempt was counted in advance, and has not ended."""
    rows = await _read_rows(failures, sessions, consumer, delivery)
    return any(reason == IN_FLIGHT for _, reason in rows)


async def has_recorded_end(
    failures: Failures[_K], sessions: Factory, consumer: str, delivery: Delivery
) -> bool:
    """Return whether the delivery awaits a retry, and no attempt has begun since.

    A missing row proves nothing, because a first delivery that crashes leaves none.
    Neither does a dead row, whose reason a further attempt does not change.
    """
    rows = await _read_rows(failures, sessions, consumer, delivery)
    is_waiting = any(state == FAILING for state, _ in rows)
    return is_waiting and all(reason != IN_FLIGHT for _, reason in rows)


async def _read_rows(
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

    return await in_transaction(failures.letters.inbox, sessions, read)


def _row_conditions(
    failures: Failures[_K], consumer: str, delivery: Delivery
) -> list[sa.ColumnElement[bool]]:
    letters, decoder = failures.letters, failures.decoder
    if decoder.runs_user_code:
        # Reading the key would run the decoder, which may be the cause of the crash.
        return [has_body_of(letters, decoder, consumer, delivery)]
    identities = identities_of(letters, decoder, consumer, delivery)
    return [letters.column.identity == identity for identity in identities]
