# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Runs the transactions of a batch until every delivery has an outcome."""

from collections.abc import Callable, Sequence
from typing import Any, Generic, TypeVar

from sqlalchemy import RowMapping
from sqlalchemy.orm import Session

from ..claims.classifier import Fault
from ..claims.errors import AtomicityError, RefusedWithoutMarker
from ..consume.marking_sync import Marking
from ..consume.transactions_sync import (
    check_isolation_level,
    transaction,
    wait_for_standby,
)
from ..inbox.definition import Key
from ..inbox.markers import read_marker
from ..inbox.outcomes import Report
from ..sessions.factories_sync import require_factory
from ..support.text import describe
from . import MarkersCommitted
from .chunk_sync import Chunk, Handling
from .progress import Outcomes, Progress
from .statements import BatchStatements

_S = TypeVar("_S", bound=Session)
_M = TypeVar("_M")
_R = TypeVar("_R")

# The outcome of a delivery that timed out waiting for a lock.
_TIMED_OUT: Report[Any] = Report("in progress")


class Batch(Generic[_S, _M, _R]):
    """A batch of deliveries to one consumer."""

    def __init__(
        self,
        statements: BatchStatements,
        sessions: Callable[[], _S],
        consumer: str,
        deliveries: Sequence[tuple[Key, _M]],
        handling: Handling[_S, _M, _R],
        *,
        groups: Sequence[str | None] = (),
        fingerprint: Callable[[_M], str] | None = None,
        fast_path: bool = False,
    ) -> None:
        self.progress = Progress(consumer, deliveries, groups)
        self._inbox = statements.inbox
        self._statements = statements
        self._sessions = require_factory(sessions, "a batch")
        self._handling = handling
        self._fingerprint = fingerprint
        self._fast_path = fast_path

    def run(self) -> list[Report[_R] | Exception]:
        """Process all messages, and return their outcomes in delivery order.

        After a failed COMMIT, the markers show whether it took effect. If it did not,
        smaller chunks are tried until the error belongs to a single message.

        Raises errors that belong to no message, such as a database outage, and
        MarkersCommitted if a handler bypassed the guards and committed.
        """
        progress = self.progress
        progress.identify(self._fingerprint)
        if self._fast_path:
            progress.outcomes |= self._find(progress.pending())
        size = len(progress.keys)
        while indexes := progress.next_chunk(size):
            size = self._process(Chunk(self._statements, progress, indexes))
        return [progress.outcomes[index] for index in range(len(progress.keys))]

    def _process(self, chunk: Chunk[_M]) -> int:
        """Process `chunk` in one transaction, and return the size of the next chunk."""
        progress = self.progress
        marking: Marking[_S, None] = Marking(
            self._inbox,
            self._sessions,
            progress.consumer,
            progress.keys[chunk.first],
            progress.fingerprints.get(chunk.first),
        )
        try:
            # This claims the first key, and passes the handling on as its message.
            report = marking.consume_anew(self._handling, chunk.process)
        except Exception as error:
            return self._recover(error, chunk)
        if report.status == "processed":
            progress.outcomes |= self._handling.reports(chunk.indexes)
            return 2 * len(chunk.indexes)
        found = self._find(chunk.indexes)
        if report == _TIMED_OUT:
            # Do not wait again for each of the other messages.
            found = {index: found.get(index, report) for index in chunk.indexes}
        progress.outcomes |= {chunk.first: report, **found}
        return len(chunk.indexes)

    def _recover(self, error: Exception, chunk: Chunk[_M]) -> int:
        """Record what a failed chunk proves, and return the size of the next chunk."""
        inbox = self._inbox
        indexes = chunk.indexes
        retry_size = chunk.retry_size
        # A handler's error says nothing about the state of the inbox.
        fault = inbox.classifier.diagnose(error) if retry_size is None else Fault.OTHER
        if fault in (Fault.UNAVAILABLE, Fault.UNDEPLOYED):
            raise error
        # A rejected claim is routine: the batch contains a duplicate.
        if not (fault is Fault.UNIQUE_OURS or isinstance(error, RefusedWithoutMarker)):
            consumer = inbox.name_in_spec(self.progress.consumer)
            inbox.log.warning(
                "%s: batch of %s failed: %s", consumer, len(indexes), describe(error)
            )
        found = self._find(indexes)
        is_suspect = chunk.may_have_committed or isinstance(error, AtomicityError)
        if is_suspect and len(found) == len(indexes):
            # Not `from error`: classify() follows causes, and this is never transient.
            raise MarkersCommitted(
                "a handler committed the markers of its batch: effects may be missing",
                keys=[self.progress.keys[index] for index in indexes],
            )
        if fault is Fault.LOCK_WAIT:
            found = {index: found.get(index, _TIMED_OUT) for index in indexes}
        half = len(indexes) // 2
        if retry_size is None:
            # The claim or the commit failed. Bisect, unless duplicates explain it.
            retry_size = len(indexes) if found else half
        if not found and retry_size == 0:
            # No other message ran before the first one, so the error is its own.
            found[indexes[0]] = error
        self.progress.outcomes |= found
        return retry_size or max(half, 1)

    def _find(self, indexes: list[int]) -> Outcomes:
        """Return the outcomes of the messages that have a committed marker."""
        inbox = self._inbox
        found: Outcomes = {}
        try:
            self._read_markers(indexes, found)
        except Exception as error:
            if not inbox.lookup_takes_locks:
                raise
            # A locking read can time out or deadlock, like a claim. The markers that
            # were read before a deadlock are still valid.
            fault = inbox.classifier.diagnose(error)
            if fault is Fault.LOCK_WAIT:
                return dict.fromkeys(indexes, _TIMED_OUT)
            if fault is not Fault.RETRY:
                raise
        return found

    def _read_markers(self, indexes: list[int], found: Outcomes) -> None:
        """Add an outcome to `found` for each committed marker of these deliveries."""
        progress = self.progress
        index_by_key = {progress.key_values[index]: index for index in indexes}
        key_length = len(self._statements.key_columns)
        marker: RowMapping | None = None
        with transaction(self._inbox, self._sessions) as begun:
            session, connection, guard = begun
            check_isolation_level(connection)
            for lookup, parameters in self._statements.find_all(
                guard.database, progress.consumer, sorted(index_by_key)
            ):
                rows = connection.execute(lookup, parameters)
                for marker in rows.mappings():
                    index = index_by_key.get(tuple(marker.values())[:key_length])
                    if index is not None and (report := self._report(index, marker)):
                        found[index] = report
            try:
                if marker is not None:
                    wait_for_standby(session, guard, marker)
            except Exception:
                found.clear()  # the standby may lack these markers
                raise

    def _report(self, index: int, marker: RowMapping) -> Report[_R] | None:
        """Return the outcome that a delivery's marker proves, if any."""
        inbox = self._inbox
        if inbox.leases and inbox.leases.is_released(marker):
            return None  # its claim takes it over when it is first in a chunk
        fingerprint = self.progress.fingerprints.get(index)
        return read_marker(inbox, marker, fingerprint, self._handling.codec)
