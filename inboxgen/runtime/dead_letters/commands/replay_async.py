"""Passes a dead letter to its consumer, for `dead-letters replay`."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Generic, Protocol, TypeVar

from sqlalchemy import Connection

from ...application.tenant_names import expecting_tenants
from ...claims.classifier import Verdict
from ...cli.log import operations_log
from ...consume.own_work_async import in_transaction
from ...decoding.decoder import Decoder
from ...decoding.delivery import Delivery
from ...decoding.errors import Undecodable
from ...decoding.items import Item
from ...deliveries.origins import is_own_error
from ...deliveries.related_errors import describe_with_related
from ...inbox.definition import Key
from ...operations.status.state import FINISHED_STATES, State, Status
from ...sessions.factories_async import Factory
from ...support.placeholders import accepting_placeholders
from ...support.text import describe, error_text, printable
from ..attempts.locations import error_location
from ..failure import MismatchLetter, Noted
from ..letter import Letter, Row, broke_atomicity
from ..past_failures_async import PastFailures
from ..splitting import split_letter
from ..status import MISMATCH
from ..store import DeadLetters
from ..writes_async import write_with_retries
from .replay_checks import (
    check_replayable,
    explain_undecodable,
    predict_result,
)
from .replay_report import ReplayReport
from .replay_steps import (
    ClaimResolver,
    delivery_of,
    load,
    note_replay,
    reject_waiting,
    replace_error,
)
from .replays import (
    ATTEMPTED_SINCE,
    INCOMPARABLE,
    OUTCOME_RESULTS,
    SHARED_PLACEHOLDER,
    UNVERIFIED,
    ReplayOptions,
    ReplayResult,
    ambiguous,
    not_found,
)
from .with_letters import MessagesWithLetters

_S = TypeVar("_S", bound=Factory)
_K = TypeVar("_K", bound=Key)
_T = TypeVar("_T")


class Handled(Protocol):
    """What a generated `consume_*` function returns."""

    @property
    def outcome(self) -> Enum:
        """The generated `Outcome`."""
        ...


@dataclass(frozen=True, kw_only=True)
class Replayer(Generic[_S, _K]):
    """Replays the dead letters of an inbox. `_S` is the type of its session factory."""

    letters: DeadLetters[_K]
    messages: MessagesWithLetters
    decoder: Decoder[_K]
    # Decodes an item and consumes it, by the consumer's name in the spec.
    consumers: Mapping[str, Callable[[_S, _K, Item, Noted], Awaitable[Handled]]]
    retention: int | None = None  # in seconds
    claims: ClaimResolver | None = None
    # Takes a consumer's stored name.
    read_fingerprint: Callable[[str, Delivery], str | None] | None = None
    # Finds the spelling of a CloudEvent's key that has a marker.
    marked_key: Callable[[_S, str, Item], Awaitable[_K]] | None = None
    # Explains why a record's offset cannot be compared with a consumer's versions.
    offset_problem: Callable[[_S, str, Delivery], Awaitable[str | None]] | None = None
    # Explains why the sessions lack the tenant that a webhook's route had.
    tenant_problem: Callable[[_S, Delivery], Awaitable[str | None]] | None = None
    # Continues a message's trace. Takes a consumer's stored name.
    span: Callable[[str, Delivery], AbstractContextManager[None]] | None = None
    has_transport: bool = True  # Without one, only the caller can supply a key.
    holds_items: bool = False  # Whether items are stored before their first attempt.
    may_be_ordered: bool = False  # Whether the spec names a source that can keep order.
    versioned_consumers: Sequence[str] = ()  # Those with `ignore_older`.

    async def replay(
        self, sessions: _S, letter_id: int, options: ReplayOptions, report: ReplayReport
    ) -> ReplayResult:
        """Run the consumer, whose transaction also deletes the dead letter."""
        found = await in_transaction(
            self.letters.inbox,
            sessions,
            partial(load, messages=self.messages, letter_id=letter_id),
        )
        if found is None:
            return not_found(options)
        row, status = found
        if rejection := check_replayable(row, status, options, self.retention):
            return rejection._replace(was_rejected=True)
        if status.may_repeat_former_key:
            report.warn_of_former_key(letter_id)
        # The consumer may copy the stored key, to add the values of extra columns.
        has_placeholder = self.letters.keys.has_placeholder(row)
        with accepting_placeholders() if has_placeholder else nullcontext():
            return await _Replay(self, sessions, row, status, options, report).run()


class _Replay(Generic[_S, _K]):
    """The replay of one dead letter."""

    def __init__(
        self,
        replayer: Replayer[_S, _K],
        sessions: _S,
        row: Row,
        status: Status,
        options: ReplayOptions,
        report: ReplayReport,
    ) -> None:
        self._replayer = replayer
        self._letters = replayer.letters
        self._decoder = replayer.decoder
        self._sessions = sessions
        self._row = row
        self._status = status
        self._options = options
        self._report = report
        self._consumer = self._letters.inbox.name_in_spec(status.consumer)

    async def run(self) -> ReplayResult:
        try:
            delivery = delivery_of(self._row)
            if problem := await self._offset_problem(delivery):
                return ReplayResult(problem, was_rejected=True, advises_publishing=True)
            if problem := await self._tenant_problem(delivery):
                return ReplayResult(problem, was_rejected=True)
            self._check_order(delivery)
            if self._status.letter and self._status.letter.may_have_crashed:
                self._report.warn_of_crash(self._row["id"])
            checked = [] if self._options.ignore_tenant else [delivery.headers]
            with expecting_tenants(*checked):
                return await self._replay_delivery(delivery)
        except Exception as error:
            return await self._fail(error)

    async def _offset_problem(self, delivery: Delivery) -> str | None:
        find = self._replayer.offset_problem
        if find is None or self._status.state in FINISHED_STATES:
            return None
        return await find(self._sessions, self._consumer, delivery)

    async def _tenant_problem(self, delivery: Delivery) -> str | None:
        find = self._replayer.tenant_problem
        runs_no_handler = self._status.state in FINISHED_STATES
        if find is None or runs_no_handler or self._options.ignore_tenant:
            return None
        return await find(self._sessions, delivery)

    def _check_order(self, delivery: Delivery) -> None:
        if self._status.state in FINISHED_STATES:
            return  # No handler will run.
        has_group = delivery.envelope.group is not None  # as on an SQS FIFO queue
        is_guarded = self._consumer in self._replayer.versioned_consumers
        if (has_group or self._replayer.may_be_ordered) and not is_guarded:
            self._report.warn_of_order(self._consumer)

    async def _fail(self, error: Exception) -> ReplayResult:
        await self._store_error(error)
        marker = self._letters.inbox.marker
        if isinstance(error, Undecodable) and is_own_error(error, marker):
            await self._reject_waiting(error)
            reason = printable(error_text(error))
            return explain_undecodable(self._row["id"], reason, self._status)
        return ReplayResult(
            f"failed again: {describe_with_related(error)}",
            location=error_location(error),
        )

    async def _replay_delivery(self, delivery: Delivery) -> ReplayResult:
        is_item = self._letters.identities.shares_body(delivery.headers)
        if self._status.key is not None or is_item:
            return await self._replay_item(self._decoder.item_of(delivery))
        items = self._decoder.items_of(delivery)  # it may have failed before the split
        if len(items) == 1:
            return await self._replay_item(items[0])
        if self._options.dry_run:
            return predict_result(self._status, self._options)
        return await self._split_and_replay(items)

    async def _split_and_replay(self, items: Sequence[Item]) -> ReplayResult:
        """Give each item a dead letter in place of the original, and replay it."""
        split = partial(
            split_letter,
            letters=self._letters,
            identity=self._row["identity"],
            items=[self._letter_of(item) for item in items],
        )
        item_ids = await write_with_retries(self._letters.inbox, self._sessions, split)
        if item_ids is None:
            return not_found(self._options)
        kept: list[str] = []
        was_resolved = True
        advises_publishing = False
        for item_id in item_ids:
            result = await self._replayer.replay(
                self._sessions, item_id, self._options, self._report
            )
            was_resolved &= result.was_resolved
            advises_publishing |= result.advises_publishing
            if not result.succeeded:
                kept.append(f"  new dead letter {item_id}: {result.text}")
        summary = f"handled {len(items) - len(kept)} of {len(items)} items"
        return ReplayResult(
            "\n".join([summary, *kept]),
            succeeded=not kept,
            was_resolved=was_resolved,
            advises_publishing=advises_publishing,
        )

    def _letter_of(self, item: Item) -> Letter:
        key = None
        with suppress(Undecodable):
            key = self._decoder.key_of(item)
        body, headers, _ = item.delivery
        return self._letters.build(self._consumer, key, body, headers)

    async def _replay_item(self, item: Item) -> ReplayResult:
        if self._decoder.ignored_types(self._consumer, item):
            return OUTCOME_RESULTS["ignored"]
        stored_key = self._letters.keys.stored_key(self._row)
        try:
            # Without a stored key, the spec may have been fixed since the failure.
            key = stored_key or self._decoder.key_of_sample(item)
        except Undecodable as error:
            await self._store_error(error)
            await self._reject_waiting(error)
            if await self._has_marked_placeholder(item):
                return SHARED_PLACEHOLDER
            advice = "Publish it again with a valid key, then drop it."
            if self._replayer.has_transport:
                advice = (
                    "Fix the spec, or publish it again with a valid key and drop it."
                )
            reason = printable(error_text(error))
            return ReplayResult(
                f"it has no key: {reason}. {advice}", advises_publishing=True
            )
        if self._options.dry_run:
            self._decoder.readers[self._consumer](item)  # It may raise Undecodable.
            return predict_result(self._status, self._options)
        key = await self._marked_key(key, item)
        outcome = "mismatch"
        if self._status.state is not State.MISMATCH:
            outcome = await self._deliver(self._row, key, item)
        if outcome == "mismatch" and self._options.accept_payload:
            outcome = await self._deliver(self._as_mismatch(key), key, item)
        if outcome == "duplicate":
            return await self._judge_duplicate()
        if outcome == "parked" and self._options.not_done_at:
            return ATTEMPTED_SINCE
        return OUTCOME_RESULTS[outcome]

    async def _has_marked_placeholder(self, item: Item) -> bool:
        """Return whether an earlier release may have applied it under a placeholder."""
        try:
            with accepting_placeholders():
                key = self._decoder.key_of_sample(item)
        except Undecodable:
            return False
        find = partial(
            self._replayer.messages.find,
            key=key.columns(),
            consumer=self._status.consumer,
        )
        return any(status.marker for status in await self._in_transaction(find))

    async def _marked_key(self, key: _K, item: Item) -> _K:
        marked_key = self._replayer.marked_key
        if marked_key and self._status.marker is None:
            with suppress(Undecodable):  # a caller of record_failure() may omit headers
                if key == self._decoder.key_of(item):
                    return await marked_key(self._sessions, self._consumer, item)
        return key

    def _as_mismatch(self, key: _K) -> Row:
        """Fill in what is missing if the row is old, or its message was undecodable."""
        row = self._row
        fingerprint = row["fingerprint"]
        if not fingerprint and (read := self._replayer.read_fingerprint):
            fingerprint = read(row["consumer"], delivery_of(row))
        key_columns = self._letters.keys.write_columns(key)
        return {
            **row,
            "reason": MISMATCH,
            "key_columns": key_columns,
            "fingerprint": fingerprint,
        }

    async def _deliver(self, row: Row, key: _K, item: Item) -> str:
        """Run the consumer, and return the value of its Outcome."""
        noted = await self._in_transaction(
            partial(note_replay, letters=self._letters, row=row)
        )
        await self._release_claim(key, item, noted)
        consume = self._replayer.consumers[self._consumer]
        span = self._replayer.span
        with span(self._status.consumer, item.delivery) if span else nullcontext():
            handled = await consume(self._sessions, key, item, noted)
        outcome: str = handled.outcome.value
        if outcome == "duplicate" and isinstance(noted, MismatchLetter):
            return "mismatch"  # The marker belongs to other content.
        return outcome

    async def _release_claim(self, key: _K, item: Item, noted: Noted) -> None:
        """With --not-done, allow the consumer to repeat an external effect."""
        claims = self._replayer.claims
        if claims is None or self._options.not_done_at is None:
            return
        consumer = self._status.consumer
        past = PastFailures(self._letters, self._sessions, consumer, noted)
        release = partial(
            claims.release,
            consumer=consumer,
            claimant=past.consumer,
            key=key,
            # An undecodable body raises here, before the claim is changed.
            message=self._decoder.readers[self._consumer](item),
            started_at=self._options.not_done_at,
        )
        await self._in_transaction(release)

    async def _judge_duplicate(self) -> ReplayResult:
        """Report whether the marker proves that this very message was applied."""
        if broke_atomicity(self._row):
            return UNVERIFIED  # The marker was committed after the state was read.
        was_accepted = self._status.state is State.MISMATCH
        if not was_accepted and self._letters.keys.has_placeholder(self._row):
            return SHARED_PLACEHOLDER
        if not was_accepted and self._letters.keys.removed_fields(self._row):
            return ambiguous(self._row["id"])
        if self._letters.fingerprints:
            select = self._replayer.messages.letters.select
            find_row = partial(select, fields=["id"], ids=[self._row["id"]])
            if await self._in_transaction(find_row):  # The consumer has kept it.
                return INCOMPARABLE
        return OUTCOME_RESULTS["duplicate"]

    async def _store_error(self, error: Exception) -> None:
        if self._options.dry_run:
            return
        inbox = self._letters.inbox
        if inbox.classifier.classify(error) is Verdict.TRANSIENT:
            return  # Keep the message's own error, so that the same filter finds it.
        replace = partial(
            replace_error, letters=self._letters, row=self._row, error=error
        )
        try:
            await write_with_retries(inbox, self._sessions, replace)
        except Exception as write_error:  # The result must still be reported.
            operations_log(inbox).warning(
                "cannot store the new error of dead letter %s: %s",
                self._row["id"],
                describe(write_error),
            )

    async def _reject_waiting(self, error: Undecodable) -> None:
        if self._replayer.holds_items and not self._options.dry_run:
            reject = partial(
                reject_waiting,
                letters=self._letters,
                letter_id=self._row["id"],
                error=error,
            )
            await self._in_transaction(reject)

    async def _in_transaction(self, work: Callable[[Connection], _T]) -> _T:
        return await in_transaction(self._letters.inbox, self._sessions, work)
