"""Decides whether a provider's resend of a dead event gets another attempt.

Nobody reviews a resend, so it may do only what `dead-letters replay --all` would do
without an operator's consent.
"""

from dataclasses import dataclass
from typing import NamedTuple

import sqlalchemy as sa

from ..dead_letters.commands.replay_checks import check_replayable
from ..dead_letters.commands.replay_steps import load
from ..dead_letters.commands.replays import ReplayOptions
from ..dead_letters.commands.with_letters import MessagesWithLetters
from ..dead_letters.letter import is_dead
from ..dead_letters.status import WORKER_CRASHED


class Resend(NamedTuple):
    """The verdict on one resend."""

    identity: bytes  # of the dead letter
    reason: str  # the dead letter's, before this resend
    advice: str  # for the log, in case the event stays dead
    may_run: bool = False


@dataclass(frozen=True)
class Resends:
    """The transactions before and after the attempt at a dead event."""

    messages: MessagesWithLetters
    package: str  # the name of the generated package
    retention: int | None = None  # in seconds

    def admit(self, connection: sa.Connection, identity: bytes) -> Resend | None:
        """Judge a resend and count its attempt. Return None if no row is dead now."""
        letters = self.messages.letters.store
        # The UPDATE takes the write lock on SQLite, which has no FOR UPDATE.
        connection.execute(letters.touch(identity, letters.now(connection)))
        locked = letters.lock_row(connection, identity, ("id", "state", "reason"))
        if locked is None or not is_dead(locked):
            return None
        letter_id, reason = locked["id"], locked["reason"]
        command = f"`python -m {self.package} dead-letters replay {letter_id}`"
        resend = Resend(identity, reason, f"To retry it, run {command}.")
        if reason == WORKER_CRASHED:
            return resend

        found = load(connection, self.messages, letter_id)
        assert found is not None  # the row is locked
        row, status = found
        if rejection := check_replayable(row, status, ReplayOptions(), self.retention):
            advice = f"Review it before you run {command}: {rejection.text}"
            return resend._replace(advice=advice)

        # A crash cannot record itself. IN_FLIGHT would not do: it lets another copy
        # revert the row, although the provider was told that the event is stored.
        column = letters.column
        in_advance = {
            column.reason: WORKER_CRASHED,
            column.attempts: row["attempts"] + 1,
        }
        connection.execute(letters.update(identity).values(in_advance))
        return resend._replace(may_run=True)

    def revert_crash(self, connection: sa.Connection, resend: Resend) -> None:
        """Restore the reason that `admit` replaced, because the attempt has ended."""
        letters = self.messages.letters.store
        reason = letters.column.reason
        update = letters.update(resend.identity).where(reason == WORKER_CRASHED)
        connection.execute(update.values({reason: resend.reason}))
