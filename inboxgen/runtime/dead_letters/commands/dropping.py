"""The action `drop`, which deletes dead letters without processing them.

A webhook's worker must not bring a dropped event back. A letter is therefore deleted
only if, while it is locked, one read of the queue finds no request whose retry would
run its handler. Deleting the requests does not prove that: a worker can take one
first, and return it at any time.
"""

from argparse import Namespace
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import chain
from typing import Any

import sqlalchemy as sa

from ...cli.advice import advised
from ...decoding.decoder import Decoder
from ...operations.status.state import HoldingRequest, MarkerRow, State, Status
from ...support.command_results import CommandError, CommandResult
from ...support.text import printable
from ..letter import Row, has_body
from ..status import DEAD, IN_FLIGHT
from .ending_requests import end_requests
from .letters import Letters, pages
from .replay_steps import ClaimResolver, delivery_of
from .selection import Selection
from .with_letters import MessagesWithLetters


class Dropper:
    """Deletes dead letters, and closes the claims of their external effects."""

    def __init__(
        self,
        messages: MessagesWithLetters,
        claims: ClaimResolver | None,
        decoder: Decoder[Any],
    ) -> None:
        self._messages = messages
        self._claims = claims
        self._decoder = decoder
        self._store = messages.letters.store

    def drop(self, connection: sa.Connection, options: Namespace) -> CommandResult:
        """Delete the rows with the given ids, or the dead ones that match filters."""
        if options.ids:
            return self._drop_by_id(connection, options)
        return self._drop_by_filter(connection, options)

    def _drop_by_id(
        self, connection: sa.Connection, options: Namespace
    ) -> CommandResult:
        ids = [row["id"] for row in self._find(connection, options.ids)]
        # Reject before locking, because a running handler can hold the lock.
        _reject_returning(self._find_returning(connection, ids))
        if options.dry_run:
            preview = self._preview(connection, ids, skipped=0)
            return preview._replace(ok=len(ids) == len(options.ids))
        # A worker or a replay may have deleted a row since it was found.
        self._lock(connection, ids)
        rows = self._find(connection, ids)
        ids = [row["id"] for row in rows]
        _reject_returning(self._end_requests(connection, ids))
        closed = self._delete(connection, ids)
        lines = [f"{len(ids)} dropped", *map(_describe_letter, rows)]
        lines += _describe_claims(closed, "")
        found_all = len(ids) == len(options.ids)
        return CommandResult({"dropped": ids}, "\n".join(lines), found_all)

    def _drop_by_filter(
        self, connection: sa.Connection, options: Namespace
    ) -> CommandResult:
        selection = Selection(connection, self._messages, options)
        matching = selection.ids(connection)
        types: dict[int, str] = {}
        if options.ignored:
            letters = self._messages.letters
            types = find_ignored(connection, letters, self._decoder, matching)
            matching = list(types)
        ids = self._droppable(connection, selection, matching, options)
        if options.dry_run or (ids and not options.yes):
            preview = self._preview(connection, ids, skipped=len(matching) - len(ids))
            if options.ignored:
                preview = _with_type_counts(preview, [types[id_] for id_ in ids])
            if options.dry_run:
                return preview
            raise CommandError(
                f"{preview.text}\nNothing was changed. Pass --yes to drop them."
            )
        # A worker or a replay may have changed a row since it was selected.
        self._lock(connection, ids)
        ids = self._droppable(connection, selection, ids, options)
        returning = self._end_requests(connection, ids)
        if not options.ignored:
            ids = [letter_id for letter_id in ids if letter_id not in returning]
        closed = self._delete(connection, ids)
        return _report(ids, closed, skipped=len(matching) - len(ids), is_preview=False)

    def _find(self, connection: sa.Connection, ids: Sequence[int]) -> Sequence[Row]:
        fields = ["id", "consumer", "message_key"]
        return self._messages.letters.select(connection, fields, ids)

    def _droppable(
        self,
        connection: sa.Connection,
        selection: Selection,
        ids: Sequence[int],
        options: Namespace,
    ) -> list[int]:
        """Select the rows that a filter may delete."""
        selected = [
            status.letter.id
            for status in selection.statuses(connection, ids)
            if status.letter and (_is_dead(status) or _is_unwanted(status, options))
        ]
        if options.ignored:  # A retry of an ignored event stores nothing.
            return selected
        returning = self._find_returning(connection, selected)
        return [letter_id for letter_id in selected if letter_id not in returning]

    def _find_returning(
        self, connection: sa.Connection, ids: Sequence[int]
    ) -> set[int]:
        """Predict the result of `_end_requests`, and change nothing."""
        holding = self._messages.holding_requests(connection, ids)
        return self._returning(connection, holding)

    def _end_requests(self, connection: sa.Connection, ids: Sequence[int]) -> set[int]:
        """Delete the removable requests, and return the letters that would come back.

        Lock the letters first. That waits for a replay, which must not happen while a
        deleted request's lock can block the route.
        """
        while True:
            holding = self._messages.holding_requests(connection, ids)
            requests = list(chain.from_iterable(holding.values()))
            if not any(request.is_removable for request in requests):
                return self._returning(connection, holding)
            end_requests(connection, self._store, requests)

    def _returning(
        self, connection: sa.Connection, holding: Mapping[int, Sequence[HoldingRequest]]
    ) -> set[int]:
        """Return the letters that a request which must stay would bring back."""
        held = [
            letter_id
            for letter_id, requests in holding.items()
            if not all(request.is_removable for request in requests)
        ]
        return {
            status.letter.id
            for page in pages(held)
            for status in self._messages.find_letters(connection, page)
            if status.letter and _can_return(status)
        }

    def _preview(
        self, connection: sa.Connection, ids: Sequence[int], skipped: int
    ) -> CommandResult:
        claims: Sequence[MarkerRow] = ()
        if self._claims:
            claims = self._claims.find_unneeded(connection, self._messages, ids)
        return _report(ids, claims, skipped=skipped, is_preview=True)

    def _lock(self, connection: sa.Connection, ids: Sequence[int]) -> None:
        column = self._store.column
        # An UPDATE takes the lock on every database, including SQLite.
        update = sa.update(self._store.table).values({column.attempts: column.attempts})
        for page in pages(ids):
            connection.execute(update.where(column.id.in_(page)))

    def _delete(
        self, connection: sa.Connection, ids: Sequence[int]
    ) -> Sequence[MarkerRow]:
        """Delete dead letters, and return the claims that this has closed."""
        closed: Sequence[MarkerRow] = ()
        if self._claims:
            closed = self._claims.complete(connection, self._messages, ids)
        delete = sa.delete(self._store.table)
        for page in pages(ids):
            connection.execute(delete.where(self._store.column.id.in_(page)))
        return closed


def _is_dead(status: Status) -> bool:
    """Match a dead row that nobody uses. Others can be a webhook's only copy."""
    letter = status.letter
    if letter is None or status.state is State.RUNNING:
        return False
    # A last attempt is dead before it runs.
    return letter.state == DEAD and letter.reason != IN_FLIGHT


def _is_unwanted(status: Status, options: Namespace) -> bool:
    """Match a row that neither a worker nor a replay would apply."""
    letter = status.letter
    if letter is None or status.state is State.RUNNING:
        return False
    return bool(options.ignored) or (letter.is_request and not letter.has_consumer)


def _can_return(status: Status) -> bool:
    """Return whether a retry of a dropped message would run its handler.

    A marker or a closed claim makes it a duplicate, unless that is for other content.
    A drop does not close a running claim.
    """
    return status.marker is None or status.state in (State.MISMATCH, State.RUNNING)


def _reject_returning(ids: set[int]) -> None:
    if not ids:
        return
    letter_id = min(ids)
    replay = advised(f"dead-letters replay {letter_id}")
    raise CommandError(
        f"dead letter {letter_id} would come back, because a worker has taken "
        "its request, or that request can hold other events. Nothing was "
        f"changed. Try again, or fix the handler and run {replay}. Or make the "
        "handler raise PermanentFailure for the request's failing events, and "
        "drop it after the next retry."
    )


def _report(
    ids: Sequence[int], claims: Sequence[MarkerRow], *, skipped: int, is_preview: bool
) -> CommandResult:
    would_be = "would be " if is_preview else ""
    lines = [f"{len(ids):,} {would_be}dropped"]
    if skipped:
        lines.append(
            f"{skipped:,} {would_be}skipped: not dead, in use, or just changed"
        )
    lines += _describe_claims(claims, would_be)
    data = {
        "would_drop" if is_preview else "dropped": ids,
        "skipped": skipped,
        "claims": [
            {"consumer": claim.consumer, "key": claim.key, "state": claim.state}
            for claim in claims
        ],
    }
    return CommandResult(data, "\n".join(lines))


def _with_type_counts(preview: CommandResult, types: Sequence[str]) -> CommandResult:
    counts = Counter(types).most_common()
    lines = [f"{count:,} of type {printable(name)}" for name, count in counts]
    return preview._replace(text="\n".join([preview.text, *lines]))


def _describe_letter(row: Row) -> str:
    key = row["message_key"] or "no key"
    return printable(f"  {row['id']}: {row['consumer']}, {key}")


def _describe_claims(claims: Sequence[MarkerRow], would_be: str) -> list[str]:
    if not claims:
        return []
    noun = "claim" if len(claims) == 1 else "claims"
    heading = f"{len(claims):,} {noun} {would_be}closed, so that no later copy runs:"
    return [heading, *map(_describe_claim, claims)]


def _describe_claim(claim: MarkerRow) -> str:
    key = " ".join(f"{name}={value}" for name, value in claim.key.items())
    return printable(f"  {claim.consumer}, {key} ({claim.state})")


def find_ignored(
    connection: sa.Connection,
    letters: Letters,
    decoder: Decoder[Any],
    ids: Sequence[int],
) -> dict[int, str]:
    """Return the type of each dead letter whose type was since added to `ignore`."""
    found: dict[int, str] = {}
    fields = letters.store.column.keys()
    for letter_id in ids:  # One at a time, because a body can be large.
        for row in filter(has_body, letters.select(connection, fields, [letter_id])):
            # Keep a row that cannot be read. A user's decoder can raise any error.
            with suppress(Exception):
                if types := _ignored_types(letters, decoder, row):
                    found[letter_id] = ", ".join(sorted(types))
    return found


def _ignored_types(letters: Letters, decoder: Decoder[Any], row: Row) -> set[str]:
    """Return the types of the row's messages, if its consumer ignores all of them."""
    store = letters.store
    delivery = delivery_of(row)
    if row["message_key"] or store.identities.shares_body(delivery.headers):
        items = [decoder.item_of(delivery)]
    else:  # The body may have failed before it was split.
        items = list(decoder.items_of(delivery))
    consumer = store.inbox.name_in_spec(row["consumer"])
    types = [decoder.ignored_types(consumer, item) for item in items]
    return {name for names in types for name in names} if all(types) else set()
