"""Counts the messages that need manual review, for `stats` and `dead-letters check`."""

from collections.abc import Iterable
from typing import NamedTuple

from ...cli.advice import advised
from .state import State, Status


class Alerts(NamedTuple):
    """The messages that need review. Each is in exactly one count."""

    dead: int
    failing: int  # Their rows in the dead-letter table are not dead yet.
    claims: int  # They have no row in that table.

    def describe_failing(self) -> list[str]:
        """Return a line about the failing messages, if there are any."""
        if not self.failing:
            return []
        noun = "message needs" if self.failing == 1 else "messages need"
        return [f"{self.failing:,} failing {noun} review. Run {advised('unfinished')}."]


def count_alerts(statuses: Iterable[Status]) -> Alerts:
    """Count the statuses that alert, by the stored state of their rows."""
    letters = [status.letter for status in statuses if status.alerts]
    states = [letter.state for letter in letters if letter]
    # The stored state has the same name. Not every inbox has dead_letters/.
    dead = states.count(State.DEAD)
    return Alerts(dead, failing=len(states) - dead, claims=len(letters) - len(states))
