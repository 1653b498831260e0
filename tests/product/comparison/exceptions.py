"""The programs that still lose writes, and those that the checkout rejects on purpose.

Each limit quotes the manual, where users learn of it. A test fails if a quotation or an entry is out of date.
"""

from typing import NamedTuple


class Limit(NamedTuple):
    """A documented way to lose a write."""

    runs: str  # A pattern for "PROGRAM VARIANT"
    page: str
    quotation: str


class Break(NamedTuple):
    """A program that was right with the previous release, and now raises. It must not lose."""

    runs: str
    reason: str


SERVICES = "transactions.md"
LIMITS = (
    Limit(r"outer_commit_before_any_write \w+\.claim", SERVICES, "misses writes that begin only after that commit"),
    Limit(r"(late_task|thread_outlives)\S* (runtime|\w+\.claim)", SERVICES, "a late task shares its scope's session"),
    Limit(r"late_task_leaves_the_commit_to_the_request", SERVICES, "It must commit that session itself"),
)
BREAKS: tuple[Break, ...] = ()
