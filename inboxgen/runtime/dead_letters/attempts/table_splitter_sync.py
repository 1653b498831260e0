# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Splits a delivery, and counts the crashes of a user's decoder in the table.

While the decoder runs, the keys are unknown, so the whole delivery has a row.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from time import perf_counter
from typing import Generic, TypeVar

from ...consume.own_work_sync import in_transaction
from ...decoding.delivery import Delivery
from ...decoding.items import Item
from ...deliveries.counters import attempts_of
from ...deliveries.decisions import Decision
from ...deliveries.steps_sync import Call
from ...inbox.definition import Key
from ...support.text import describe
from ..shared_bodies import release_body
from ..status import LetterStatus
from ..writes_sync import change_letter
from .table_attempts_sync import TableAttempts

_K = TypeVar("_K", bound=Key)


@dataclass(frozen=True)
class TableSplitter(Generic[_K]):
    """The Splitter of an inbox with a dead-letter table."""

    attempts: TableAttempts[_K]

    def split(self, call: Call[_K], delivery: Delivery) -> Sequence[Item] | Decision:
        """Return the items, or the decision if decoding has crashed too often."""
        counted_in = None
        if call.decoder.runs_user_code and attempts_of(delivery):
            # The decoder may have crashed a worker.
            noted = self.attempts.failures.note_delivery(
                call.sessions, call.consumer, None, delivery.body, delivery.headers
            )
            if refusal := self.attempts.refusal(noted):
                call.report_refusal(None, perf_counter(), refusal)
                return refusal
            counted_in = noted.letter
        items = call.decoder.items_of(delivery)
        self._before_handlers(call, delivery, items, counted_in)
        return items

    def finish(self, call: Call[_K], delivery: Delivery, decision: Decision) -> None:
        """Delete the delivery's stored body, unless one of its items has a row."""
        may_have_body = call.decoder.format.indexes_items and attempts_of(delivery)
        if not may_have_body or decision.is_outage:
            return
        letters = self.attempts.failures.letters
        stored_name = letters.stored_names[call.consumer]
        prefix = letters.identities.body_prefix(stored_name, delivery.body)
        release = partial(release_body, letters=letters, identity=prefix)
        try:
            in_transaction(letters.inbox, call.sessions, release)
        except Exception as error:  # no message depends on this, so do not retry
            call.log.warning(
                "%s: a stored body is left until the next replay: %s",
                call.consumer,
                describe(error),
            )

    def _before_handlers(
        self,
        call: Call[_K],
        delivery: Delivery,
        items: Sequence[Item],
        counted_in: bytes | None,
    ) -> None:
        """Delete the row that counted the decoder. `counted_in` is its identity."""
        if counted_in is None:
            return
        if not call.decoder.format.indexes_items:  # otherwise splitting has run it
            for item in items:
                call.lacks_key(item)  # runs the decoder while it is counted
        letters = self.attempts.failures.letters
        whole = letters.build(call.consumer, None, delivery.body, delivery.headers)
        change_letter(letters, call.sessions, whole, lambda _: LetterStatus())
