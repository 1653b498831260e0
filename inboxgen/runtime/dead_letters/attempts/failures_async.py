"""Counts the failures of each message in the dead-letter table."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Generic, TypeVar

from sqlalchemy import func

from ...decoding.decoder import Decoder
from ...decoding.delivery import Delivery
from ...deliveries.causes import Causes
from ...inbox.definition import Key
from ...sessions.factories_async import Factory
from ...support.text import describe, printable
from ..decoded_keys import as_resend
from ..failure import Failure, Unfinished
from ..letter import Letter, Values
from ..status import (
    HANDLER_FAILED,
    IN_FLIGHT,
    PERMANENT,
    TOO_LARGE,
    WORKER_CRASHED,
    LetterStatus,
    Transition,
)
from ..store import DeadLetters
from ..writes_async import change_letter
from . import transitions
from .stored_errors import stored_error

_K = TypeVar("_K", bound=Key)

# The values of the outcomes that dead-letter a message. They are stored as its reason.
_FINAL_OUTCOMES = ("mismatch", "parked")


@dataclass(frozen=True, kw_only=True)
class Failures(Generic[_K]):
    """Records attempts and failures, and dead-letters a message at `max_failures`.

    The generated failures.py documents the two public methods.
    """

    letters: DeadLetters[_K]
    decoder: Decoder[_K]
    causes: Causes
    max_failures: int
    # Takes a stored consumer name. Only an inbox that compares fingerprints has it.
    read_fingerprint: Callable[[str, Delivery], str | None] | None = None
    # A webhook's provider may never resend a message that another worker has claimed.
    keeps_unfinished: bool = False

    async def note_delivery(
        self,
        sessions: Factory,
        consumer: str,
        key: _K | None,
        body: bytes,
        headers: Mapping[str, object],
        *,
        revert_previous: bool = False,
        skips_dead: bool = False,
    ) -> Failure:
        """Count a redelivery, or a possible one, before the handler runs.

        With `skips_dead`, a dead letter gets no attempt even below `max_failures`.
        """

        def is_skipped(status: LetterStatus) -> bool:
            # A message that was too large to store has never been acknowledged.
            return skips_dead and status.is_dead and status.reason != TOO_LARGE

        def revert(status: LetterStatus) -> LetterStatus:
            return transitions.revert_count(status) if revert_previous else status

        # Use one transaction: reverting alone could delete the message's only copy.
        def count(status: LetterStatus) -> LetterStatus:
            if is_skipped(status):
                return status
            return transitions.count_in_advance(revert(status), self.max_failures)

        letter = self.letters.build(consumer, key, body, headers)
        if skips_dead and key is not None and self.decoder.runs_user_code:
            # The decoder has returned, so it can show that a crashed row is this one's.
            letter = letter._replace(is_decoded=True)
        if skips_dead:
            letter = as_resend(self.letters, self.decoder, letter)
        before, failure = await change_letter(self.letters, sessions, letter, count)
        if is_skipped(before):
            return failure
        if transitions.may_run(revert(before), self.max_failures):
            # Even if the row is dead: its cause, such as a wrong spec, may be fixed.
            return Failure(failure.attempts, False, failure.letter)
        has_no_result = before.reason in (IN_FLIGHT, WORKER_CRASHED)
        if self.keeps_unfinished and failure.dead and has_no_result:
            return Unfinished(*failure)
        return failure

    async def record_failure(
        self,
        sessions: Factory,
        consumer: str,
        key: _K | None,
        body: bytes,
        headers: Mapping[str, object],
        error: Exception | Enum,
        *,
        was_noted: bool = False,
        logs_dead_letter: bool = True,
    ) -> Failure:
        """Store a message that was not processed. `error` can also be an Outcome."""
        letter = self.letters.build(consumer, key, body, headers)
        details: Values = {}
        if isinstance(error, Enum):
            transition = self._after_outcome(error)
        else:
            transition, details = self._after_error(error)
        if was_noted:
            transition = partial(transitions.after_count_in_advance, transition)
        self._add_fingerprint(letter, Delivery(body, headers))
        _, failure = await change_letter(
            self.letters, sessions, letter, transition, details
        )
        log = self.letters.inbox.log
        if failure.dead and logs_dead_letter:
            log.error(
                "%s, %s: dead-lettered after %s attempts",
                consumer,
                printable(key),
                failure.attempts,
            )
        elif failure.exhausted:
            log.error(
                "%s, %s: %s bytes are too large for the dead-letter table",
                consumer,
                printable(key),
                len(body),
            )
        return failure

    def _add_fingerprint(self, letter: Letter, delivery: Delivery) -> None:
        if self.read_fingerprint is None:
            return
        if letter.key is None and self.decoder.runs_user_code:
            return  # the decoder may have just failed, so do not run it again
        if fingerprint := self.read_fingerprint(letter.consumer, delivery):
            letter.content[self.letters.column.fingerprint] = fingerprint

    def _after_outcome(self, outcome: Enum) -> Transition:
        """Return the change to the row's status."""
        if outcome.value in _FINAL_OUTCOMES:
            return partial(transitions.count_permanent_failure, reason=outcome.value)
        if self.keeps_unfinished:
            return transitions.keep_uncounted
        return transitions.revert_count

    def _after_error(self, error: Exception) -> tuple[Transition, Values]:
        """Return the change to the row's status, and the error details to store."""
        causes, column = self.causes, self.letters.column
        transition: Transition
        if isinstance(error, causes.permanent_failure):
            transition = partial(transitions.count_permanent_failure, reason=PERMANENT)
        elif causes.has_age_limit(error):
            transition = partial(
                transitions.count_retry, max_failures=self.max_failures
            )
        elif causes.is_misconfiguration(error) or causes.is_transient(error):
            # The message's own error, if it has had one, is more useful to an operator.
            first_error = func.coalesce(column.error, describe(error))
            return transitions.keep_uncounted, {column.error: first_error}
        elif causes.is_permanent(error):
            transition = partial(
                transitions.count_permanent_failure, reason=HANDLER_FAILED
            )
        else:
            transition = partial(
                transitions.count_failure, max_failures=self.max_failures
            )
        error_class, text = stored_error(error)
        return transition, {column.error_class: error_class, column.error: text}
