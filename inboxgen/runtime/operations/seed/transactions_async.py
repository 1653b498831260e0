"""Runs the transactions that seed an inbox."""

from collections import Counter
from collections.abc import Callable
from functools import partial

from sqlalchemy import Connection
from sqlalchemy.exc import DBAPIError, IntegrityError

from ...claims.classifier import Fault
from ...consume.own_work_async import in_transaction
from ...inbox.definition import InboxDefinition
from ...sessions.factories_async import Factory
from .seeder import CopiedPage, Seeded, Seeder
from .source import Position

_MAX_EXAMPLES = 10
_MAX_ATTEMPTS = 5


async def run_seed(
    seeder: Seeder,
    sessions: Factory,
    *,
    verify: bool,
    skip: int,
    page_size: int,
    on_page: Callable[[Seeded], object],
) -> Seeded:
    """Write the missing markers. The generated `seed` describes the arguments."""
    if page_size < 1 or skip < 0:
        raise ValueError("the page size must be positive, and skip cannot be negative")
    if verify and skip:
        raise ValueError("verifying must read every row, so it cannot skip any")
    after = await _find_start(seeder, sessions, skip)
    counts = Counter[str]()
    examples: tuple[str, ...] = ()
    while True:
        copy_page = partial(
            seeder.copy_page, after=after, size=page_size, verify=verify
        )
        page = await _with_retries(seeder.inbox, sessions, copy_page)
        counts += page.counts
        examples = tuple(dict.fromkeys((*examples, *page.examples)))[:_MAX_EXAMPLES]
        total = Seeded(**counts, examples=examples)
        on_page(total)
        if not page.end:
            return total
        if page.end == after:
            raise ValueError("the driver rounds `seed.page_by`. Use another column.")
        after = page.end


async def _find_start(seeder: Seeder, sessions: Factory, skip: int) -> Position:
    """Check that pages can reach every row, and skip the first `skip` rows."""
    inbox, source = seeder.inbox, seeder.source
    if nulls := await in_transaction(inbox, sessions, source.count_null_positions):
        raise ValueError(
            f"`seed.page_by` is NULL in {nulls:,} rows. Use a primary key."
        )
    if not skip:
        return ()
    find_start = partial(source.find_position, after=(), rows=skip)
    start = await in_transaction(inbox, sessions, find_start)
    if not start:
        raise ValueError(f"cannot skip {skip:,} rows: the table has fewer")
    return start


async def _with_retries(
    inbox: InboxDefinition,
    sessions: Factory,
    copy_page: Callable[[Connection], CopiedPage],
) -> CopiedPage:
    """Repeat a page that conflicts with a consumer or with another run."""
    for _ in range(_MAX_ATTEMPTS - 1):
        try:
            return await in_transaction(inbox, sessions, copy_page)
        except DBAPIError as error:
            fault = inbox.classifier.diagnose(error)
            is_lock_conflict = fault in (Fault.RETRY, Fault.LOCK_WAIT)
            if not (is_lock_conflict or isinstance(error, IntegrityError)):
                raise
    return await in_transaction(inbox, sessions, copy_page)
