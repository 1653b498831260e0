# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Stores all items of a webhook's request before the first handler runs.

A provider may never resend the request, so after a crash the table has the only copy.
Each item gets the row that its attempt would write anyway, but without a count, so one
item's crashes do not count against the others. Processing the item deletes the row.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import TypeVar

import sqlalchemy as sa

from ..dead_letters.attempts.table_splitter_sync import TableSplitter
from ..dead_letters.decoded_keys import as_resend
from ..dead_letters.letter import Letter
from ..dead_letters.status import WAITING, LetterStatus
from ..dead_letters.store import DeadLetters
from ..dead_letters.writes_sync import write_with_retries
from ..dead_letters.writing import write_letter
from ..decoding.delivery import Delivery
from ..decoding.errors import Undecodable
from ..decoding.items import Item
from ..deliveries.counters import attempts_of
from ..deliveries.steps_sync import Call, Lookup
from ..inbox.definition import Key
from ..support.queries import read_clock

_K = TypeVar("_K", bound=Key)


@dataclass(frozen=True)
class StoreFirstSplitter(TableSplitter[_K]):
    """The Splitter of a webhook with a dead-letter table."""

    # The pipeline's lookups, so that both find the same keys.
    lookups: Sequence[Lookup[_K]] = ()

    def _before_handlers(
        self,
        call: Call[_K],
        delivery: Delivery,
        items: Sequence[Item],
        counted_in: bytes | None,
    ) -> None:
        """Store the items that are not ignored, in one transaction."""
        # A single item stores itself, unless it has to replace the decoder's row.
        if counted_in is None and not (attempts_of(delivery) and len(items) > 1):
            return
        letters = self.attempts.failures.letters
        waiting: list[Letter] = []
        for item in items:
            if not call.ignores(item):
                key = self._key_of(call, item)
                body, headers, _ = item.delivery
                letter = letters.build(call.consumer, key, body, headers)
                waiting.append(as_resend(letters, call.decoder, letter))
        whole = letters.build(call.consumer, None, delivery.body, delivery.headers)
        if counted_in is not None:
            whole = whole._replace(identity=counted_in, is_decoded=True)
            waiting = [letter._replace(is_decoded=True) for letter in waiting]

        def write(connection: sa.Connection) -> None:
            # The whole delivery has a row if it was counted before it could be split.
            write_letter(connection, letters, whole, lambda _: LetterStatus())
            rows = waiting
            # Each former identity of such an item is a hash of the whole body.
            is_costly = call.decoder.format.indexes_items
            if is_costly and not _may_have_former_rows(connection, letters, whole):
                rows = [letter._replace(former_identities=list) for letter in waiting]
            _write_waiting(connection, letters, rows)

        write_with_retries(letters.inbox, call.sessions, write)

    def _key_of(self, call: Call[_K], item: Item) -> _K | None:
        try:
            key = call.decoder.key_of(item)
            for lookup in self.lookups:
                key = lookup.run(call, item, key)
        except Undecodable:
            return None
        return key


def _may_have_former_rows(
    connection: sa.Connection, letters: DeadLetters[_K], whole: Letter
) -> bool:
    """Return whether an earlier release may have stored an item with the whole body."""
    column = letters.column
    has_same_size = column.body_size == len(whole.body)
    may_be_former = (
        has_same_size & (column.body != b"") & column.raw_headers.is_not(None)
    )
    query = sa.select(column.id).where(may_be_former).limit(1)
    return connection.scalar(query) is not None


def _write_waiting(
    connection: sa.Connection, letters: DeadLetters[_K], items: Sequence[Letter]
) -> None:
    now = read_clock(connection)
    # Overlapping batches would deadlock unless they lock their rows in the same order.
    for position, item in sorted(enumerate(items), key=lambda pair: pair[1].identity):
        before, stored = write_letter(connection, letters, item, _wait)
        if before == LetterStatus():  # `replay --all` restores the order from this time
            first_at = now + timedelta(microseconds=position)
            update = letters.update(stored.letter)
            connection.execute(update.values({letters.column.first_at: first_at}))


def _wait(status: LetterStatus) -> LetterStatus:
    """Add a row without a count, or leave the existing row as it is."""
    return LetterStatus(reason=WAITING) if status == LetterStatus() else status
