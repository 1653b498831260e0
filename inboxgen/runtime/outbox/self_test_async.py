"""Removes the outbox rows that a test publishes, so that no later relay sends them."""

from collections.abc import Generator
from contextlib import contextmanager
from typing import Any

import sqlalchemy as sa
from sqlalchemy import event

from ..support.queries import skip_uncommitted
from ..testing.trial_async import Trial
from .definition import Outbox


@contextmanager
def discard_published(trial: Trial[Any], outbox: Outbox) -> Generator[None, None, None]:
    """Delete, after the block, the rows that it published on the trial's engine."""
    table = outbox.table
    # The copies that `execution_options` makes of an engine share its pool.
    pool = trial.in_transaction(lambda connection: connection.engine.pool)
    own_rows: list[sa.ColumnElement[bool]] = []

    def record(conn: sa.Connection, **execution: Any) -> None:
        is_publication = execution["clauseelement"] in outbox.inserts.values()
        if is_publication and conn.engine.pool is pool:
            # Older rows can have the same id, because `publish` accepts `message_id`.
            has_id = table.c.id == execution["params"]["id"]
            newest = sa.select(sa.func.max(table.c.seq)).where(has_id)
            seq = conn.scalar(skip_uncommitted(newest, table))
            own_rows.append(has_id & (table.c.seq == seq))

    def delete(connection: sa.Connection) -> None:
        for is_own_row in own_rows:
            connection.execute(sa.delete(table).where(is_own_row))

    event.listen(sa.Engine, "after_execute", record, named=True)
    try:
        yield
    finally:
        event.remove(sa.Engine, "after_execute", record)
        trial.in_transaction(delete)
