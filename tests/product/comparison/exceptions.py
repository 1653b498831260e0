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


SERVICES = "reference/sessions.md"
LIMITS = (
    Limit(r"outer_commit_before_any_write \w+\.claim", SERVICES, "misses writes that begin only after that commit"),
    Limit(r"(late_task|thread_outlives)\S* (runtime|\w+\.claim)", SERVICES, "a late task shares its scope's session"),
    Limit(r"late_task_leaves_the_commit_to_the_request", SERVICES, "It must commit that session itself"),
)
BREAKS = (
    Break(
        r"driver_ends_the_transaction\[commit\] standalone\.consume",
        "The hold rejects a handler's commit, because a failure after it would lose the remaining work.",
    ),
    Break(
        r"ended_service_(hides_the_outer_session|is_called_again)",
        "A service's session raises after its block, because its close() could undo the outer session's writes.",
    ),
    Break(
        r"scoped_service_discards_nested_one_on_purpose\[rollback",
        "It looks the same as a service that does not know of the nested one, whose commit it would silently undo.",
    ),
)
