"""Claims batches of the outbox's rows, and records what happened to them.

A claim is an expiry time in one row, and covers the rows after it. A relay claims
first, and then reads from the start of the table up to another relay's claim. Of two
relays, the one that reads later therefore sees the other's claim, and their batches
share no row. Claims only save duplicates: neither delivery nor order depends on them.
"""

import json
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from datetime import datetime
from typing import Any, NamedTuple

import sqlalchemy as sa

from ..support.text import printable
from .definition import MAX_ERROR_LENGTH, Outbox
from .message import OutgoingMessage
from .statements import RelayStatements
from .waves import Waves

_MAX_BATCH_BYTES = 16 * 1024 * 1024
_MAX_RETRY_SECONDS = 30
_MAX_ERROR_LENGTH = MAX_ERROR_LENGTH // 2  # SQL Server counts some characters twice
_CLAIM_TRIES = 3


class _Claim(NamedTuple):
    """A claimed row. Its expiry distinguishes the claim from a later relay's."""

    seq: int
    id: str
    until: datetime

    def parameters(self) -> dict[str, object]:
        return {**_listing([self]), "held_until": self.until}


class Store:
    """The outbox table, as a relay uses it, one batch at a time."""

    def __init__(
        self, outbox: Outbox, dialect: sa.Dialect, batch_size: int, claim_seconds: int
    ) -> None:
        database = outbox.inbox.backend(dialect).database
        self.statements = RelayStatements(outbox.table, database, dialect, batch_size)
        self._claim_seconds = claim_seconds
        self._log = outbox.inbox.log
        self._claim: _Claim | None = None
        self._last_batch_start = 0

    def claim(
        self, connection: sa.Connection, retries: bool, paused: Collection[str]
    ) -> list[OutgoingMessage]:
        """Claim and return a batch of new messages or of due retries."""
        read = self.statements.read_retries if retries else self.statements.read_new
        active = {"paused": list(paused)}
        for _ in range(_CLAIM_TRIES):
            found = self._find_first(connection, retries, active)
            if not found:
                break
            seq, id, is_claimed, found_at, expiry = found[0]
            if is_claimed or not self._take(connection, _Claim(seq, id, expiry)):
                break
            own = {"own_seq": seq, "found_at": found_at}
            rows = _read(connection, read, {**active, **own})
            batch = self._with_large_bodies(connection, _unclaimed_messages(rows))
            if batch and batch[0].seq == seq:
                if not retries:
                    self._last_batch_start = seq
                return batch
            # The first row has changed, for example after a late commit.
            self._release(connection)
        return []

    def checkpoint(self, connection: sa.Connection, waves: Waves) -> bool:
        """Record the results so far, and renew the claim. Return False if it is lost.

        Another thread may add results meanwhile.
        """
        self._renew(connection)
        confirmed = waves.unstored(waves.confirmed)
        self._store_failures(connection, waves)
        old = self._claim
        if old and any(message.seq == old.seq for message in confirmed):
            # The claim must move before its row is deleted.
            heir = waves.first_unstored(excluding=confirmed)
            if not heir or not self._take(
                connection, _Claim(heir.seq, heir.id, old.until)
            ):
                confirmed = [message for message in confirmed if message.seq != old.seq]
        self._delete(connection, waves, confirmed)
        return self._claim is not None

    def settle(self, connection: sa.Connection, waves: Waves) -> None:
        """Postpone the failed rows, delete the confirmed ones, and end the claim."""
        # Failures first, because deleting the claimed row frees all others.
        self._store_failures(connection, waves)
        self._delete(connection, waves, waves.unstored(waves.confirmed))
        self._release(connection)

    def give_up(
        self,
        connection: sa.Connection,
        waves: Waves,
        stuck: Sequence[OutgoingMessage],
        reason: str,
        seconds: int,
    ) -> None:
        """Postpone the stuck messages by at least `seconds`, and free all others.

        `settle` can still record a late result.
        """
        self._postpone(connection, [(message, reason) for message in stuck], seconds)
        self.settle(connection, waves)

    def _find_first(
        self, connection: sa.Connection, retries: bool, active: Mapping[str, object]
    ) -> Sequence[Any]:
        """Propose a row to claim. The batch's query then shows whether it is first."""
        parameters = {**active, "inbox__seconds": self._claim_seconds}
        if retries:
            return _read(connection, self.statements.find_retry, parameters)
        # Starting at the previous batch saves a second pass over the held rows.
        start, self._last_batch_start = self._last_batch_start, 0
        find = self.statements.find_new
        found = _read(connection, find, {**parameters, "from_seq": start})
        if start and not found:
            found = _read(connection, find, {**parameters, "from_seq": 0})
        return found

    def _take(self, connection: sa.Connection, claim: _Claim) -> bool:
        """Claim a row, unless it is gone or another relay has claimed it."""
        parameters = {**_listing([claim]), "until": claim.until}
        if _write(connection, self.statements.claim, parameters) == 0:
            return False
        self._claim = claim
        return True

    def _renew(self, connection: sa.Connection) -> None:
        """Extend the claim, or forget it if it is no longer this relay's."""
        claim = self._claim
        if claim is None:
            return
        duration = {**_listing([claim]), "inbox__seconds": self._claim_seconds}
        if found := _read(connection, self.statements.read_expiry, duration):
            until = found[0].expiry
            renewal = {**claim.parameters(), "until": until}
            if _write(connection, self.statements.renew, renewal) != 0:
                self._claim = claim._replace(until=until)
                return
        self._claim = None

    def _release(self, connection: sa.Connection) -> None:
        if self._claim:
            _write(connection, self.statements.release, self._claim.parameters())
            self._claim = None

    def _delete(
        self, connection: sa.Connection, waves: Waves, sent: Sequence[OutgoingMessage]
    ) -> None:
        if not sent:
            return
        _write(connection, self.statements.delete, _listing(sent))
        seqs = {message.seq for message in sent}
        waves.stored |= seqs
        if self._claim and self._claim.seq in seqs:
            self._claim = None

    def _store_failures(self, connection: sa.Connection, waves: Waves) -> None:
        failed = [
            (message, error)
            for message, error in waves.failed
            if message.seq not in waves.stored
        ]
        self._postpone(connection, failed)
        waves.stored.update(message.seq for message, _ in failed)

    def _with_large_bodies(
        self, connection: sa.Connection, batch: list[OutgoingMessage]
    ) -> list[OutgoingMessage]:
        """Add the bodies that the batch's query left out."""
        large = [message for message in batch if not message.body]
        if not large:
            return batch
        rows = _read(connection, self.statements.read_bodies, _listing(large))
        bodies = {seq: payload.encode() for seq, payload in rows}
        return [
            message._replace(body=message.body or bodies[message.seq])
            for message in batch
            if message.body or message.seq in bodies  # or it was just sent or dropped
        ]

    def _postpone(
        self,
        connection: sa.Connection,
        failed: Sequence[tuple[OutgoingMessage, str]],
        min_seconds: int = 0,
    ) -> None:
        """Log and store failures, once for each group with the same error and delay."""
        groups: dict[tuple[str, str, int], list[OutgoingMessage]] = defaultdict(list)
        for message, error in failed:
            reason = printable(error, _MAX_ERROR_LENGTH)
            seconds = max(min_seconds, min(2**message.attempts, _MAX_RETRY_SECONDS))
            groups[message.to, reason, seconds].append(message)
        for (to, reason, seconds), messages in groups.items():
            self._log.error(
                "relay: cannot send %s%s to %s: %s; "
                "will be retried in %s s (attempt %s)",
                messages[0].id,
                f" and {len(messages) - 1} more" if len(messages) > 1 else "",
                printable(to),
                reason,
                seconds,
                messages[0].attempts + 1,
            )
            failure = {
                **_listing(messages),
                "reason": reason,
                "inbox__seconds": seconds,
            }
            _write(connection, self.statements.postpone, failure)


def _unclaimed_messages(rows: Sequence[Any]) -> list[OutgoingMessage]:
    """Convert rows, up to the start of another relay's batch or the limit in bytes."""
    batch: list[OutgoingMessage] = []
    total_size = 0
    # Unpacking a row is several times as fast as reading its attributes.
    for seq, id, to, key, type, text, stored, attempts, size, is_claimed in rows:
        if is_claimed or total_size >= _MAX_BATCH_BYTES:
            break
        total_size += size
        # An inbox reads `message_id` by default. Debezium would send `id`.
        headers = {"message_id": id, "id": id, "type": type}
        if stored:
            headers = json.loads(stored) | headers
        body = text.encode() if text else b""
        batch.append(
            OutgoingMessage(seq, id, to, key, type, body, headers, attempts or 0)
        )
    return batch


def _listing(messages: Sequence[OutgoingMessage | _Claim]) -> dict[str, object]:
    """Return the parameters that select the rows of `messages`."""
    return {
        "seqs": [message.seq for message in messages],
        "ids": [message.id for message in messages],
    }


def _read(
    connection: sa.Connection, query: sa.Executable, parameters: Mapping[str, object]
) -> Sequence[Any]:
    with _committing(connection):
        return connection.execute(query, parameters).all()


def _write(
    connection: sa.Connection, change: sa.Executable, parameters: Mapping[str, object]
) -> int:
    with _committing(connection):
        return connection.execute(change, parameters).rowcount


def _committing(connection: sa.Connection) -> AbstractContextManager[object]:
    """Commit after a statement, unless it runs in a test's transaction.

    Autocommit mode is not enough: many SQLite engines send BEGIN from a listener.
    """
    return nullcontext() if connection.in_transaction() else connection.begin()
