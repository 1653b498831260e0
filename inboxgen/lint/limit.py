"""Limit the work on one function or claim. It is counted in steps, so that every run stops at the same point."""

from dataclasses import dataclass

from inboxgen.diagnostics import Location

MAX_STEPS = 2_000_000


class LimitReached(Exception):
    """The work has taken more than `MAX_STEPS`."""


class Work:
    """Counts steps. One step is about the work of evaluating one expression."""

    def __init__(self) -> None:
        self.steps = 0

    def count(self, steps: int = 1) -> None:
        """Add to the total. Raises LimitReached if it is then over the limit."""
        self.steps += steps
        if self.steps > MAX_STEPS:
            raise LimitReached


@dataclass(frozen=True, order=True)
class Unfinished:
    """A claim, block or function whose check reached the limit. It gets a note, which does not change the exit code."""

    location: Location
    name: str
