"""Runs the transactions of a purge."""

import asyncio
from collections.abc import Callable, Sequence
from functools import partial
from time import monotonic

from sqlalchemy.exc import DBAPIError

from ...claims.classifier import Fault
from ...cli.log import operations_log
from ...consume.own_work_async import in_transaction
from ...sessions.factories_async import Factory
from .purger import Purged, Purger

# psycopg's ClientCursor sends a literal, which PostgreSQL casts before it applies the
# sign. The smallest bigint would overflow.
_BEFORE_FIRST_ID = 1 - 2**63


async def run_purge(
    purger: Purger,
    sessions: Factory,
    *,
    dry_run: bool,
    limit: int | None,
    on_batch: Callable[[Purged], object],
    other_consumers: Sequence[str],
) -> Purged:
    """Delete expired markers. The generated `purge` describes the arguments."""
    if isinstance(other_consumers, str):
        raise TypeError(f"other_consumers must be a list: pass [{other_consumers!r}]")
    inbox = purger.retention.inbox
    select = partial(purger.select, other_consumers=other_consumers)
    selection = await in_transaction(inbox, sessions, select)
    process = purger.count if dry_run else purger.delete
    # Counting holds no locks, so a dry run can use larger pages.
    page_size = 50 * purger.batch_size if dry_run else purger.batch_size
    purged = Purged()
    after = _BEFORE_FIRST_ID
    while limit is None or purged.rows < limit:
        started = monotonic()
        size = page_size if limit is None else min(page_size, limit - purged.rows)
        find_page = partial(purger.find_page, after=after, size=size)
        page = await in_transaction(inbox, sessions, find_page)
        if page is None:
            break
        after = page.upto
        process_page = partial(process, page=page, selection=selection)
        try:
            batch = await in_transaction(inbox, sessions, process_page)
        except DBAPIError as error:
            if inbox.classifier.diagnose(error) not in (Fault.RETRY, Fault.LOCK_WAIT):
                raise
            operations_log(inbox).warning(
                "skipped the batch ending at id %s: %s", page.upto, error.orig
            )
            continue
        purged = Purged(purged.rows + batch.rows, purged.bytes + batch.bytes)
        on_batch(purged)
        if not dry_run:
            # Pause for as long as the batch took, to leave capacity for the consumers.
            await asyncio.sleep(monotonic() - started)
    return purged
