"""The context of `operations/live.py.j2`."""

from __future__ import annotations

from dataclasses import dataclass

from inboxgen.model import Dialect, Inbox
from inboxgen.targets.package.samples import samples


@dataclass(frozen=True)
class LiveContext:
    """The test message of `probe --live`."""

    inbox: Inbox

    @property
    def key_arguments(self) -> list[str]:
        """The arguments of `MessageKey`, as expressions of a UUID variable named `message`."""
        return samples(self.inbox)

    @property
    def tests_dead_letter_sequence(self) -> bool:
        """Whether to insert a test dead letter. Only PostgreSQL hides a sequence from the consumers' user."""
        return self.inbox.dead_letter_table is not None and Dialect.POSTGRESQL in self.inbox.dialects
