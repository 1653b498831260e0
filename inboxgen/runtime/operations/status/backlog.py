"""What the commands report about the webhook requests that wait for a worker."""

from collections.abc import Collection, Sequence
from datetime import timedelta
from typing import NamedTuple

from ...cli.advice import advised
from ...support.shell import quote
from ...support.text import printable


class Backlog(NamedTuple):
    """One consumer's stored requests. They are not dead letters."""

    consumer: str  # the stored name
    name: str  # the name in the spec, which `run` takes
    waiting: int  # all of them, also those in flight or postponed
    late: int  # those that have been due, or running, for too long
    lateness: timedelta  # the longest time for which one has been due
    hung: Sequence[str] = ()  # the events of the late ones that are running

    def describe(self) -> str:
        """Return a line with the counts, and the fix if requests are late."""
        noun = "request waits" if self.waiting == 1 else "requests wait"
        text = f"{self.name}: {self.waiting:,} {noun} for the worker."
        if self.hung:
            text += (
                f" Running for over an hour: {printable(', '.join(self.hung))}. If the "
                "handler hangs, restart the worker, and give its calls a timeout."
            )
        overdue = self.late - len(self.hung)
        if not overdue:
            return text
        minutes = self.lateness // timedelta(minutes=1)
        return (
            f"{text} Late: {overdue:,}, by up to {minutes:,} minutes. "
            f"{worker_advice(self.name)}"
        )


def worker_advice(name: str) -> str:
    """Return the fix for late requests of the consumer with this name in the spec."""
    return f"Keep {advised(f'run {quote(name)}')} running, or raise its --concurrency."


class Backlogs(list[Backlog]):
    """The backlog of each consumer. It is empty if the inbox has no such worker."""

    @property
    def late(self) -> int:
        """The number of late requests."""
        return sum(backlog.late for backlog in self)

    def of(self, consumers: Collection[str]) -> "Backlogs":
        """Select consumers by their stored names, or their names in the spec."""
        return Backlogs(
            backlog
            for backlog in self
            if backlog.consumer in consumers or backlog.name in consumers
        )

    def describe(self) -> list[str]:
        """Return a line for each consumer that has requests."""
        return [backlog.describe() for backlog in self if backlog.waiting]

    def as_json(self) -> dict[str, int]:
        """Return the totals as fields of a command's JSON object."""
        waiting = sum(backlog.waiting for backlog in self)
        return {"waiting_requests": waiting, "late_requests": self.late} if self else {}
