"""The programs that may do worse than with a release, and those that still lose writes.

Each entry quotes the manual, where users learn of it. A test fails if a quotation or an entry is out of date.
"""

from typing import NamedTuple

from tests.product.comparison.verdicts import Change

UNDOES_A_WRITE = "A service rolls back, closes its session or fails, and that"
CLOSES_OVER_A_SERVICE = "A service calls `close()` or `remove()` on a scoped session"
CLOSES_ON_PURPOSE = "scoped_service_discards_nested_one_on_purpose[close,default]"

# These now raise. The values are from their upgrade notes.
ACCEPTED = {
    Change("caught_failure_after_nested_commit", "0.7", "right", "raises"): UNDOES_A_WRITE,
    Change("services_savepoint_around_another_service", "0.7", "right", "raises"): UNDOES_A_WRITE,
    Change("nested_read[call]", "0.7", "right", "raises"): "Any `CALL` counts as a write",
    Change(CLOSES_ON_PURPOSE, "0.7", "right", "raises"): CLOSES_OVER_A_SERVICE,
    Change(CLOSES_ON_PURPOSE, "0.8", "right", "raises"): CLOSES_OVER_A_SERVICE,
}

# A late task gets either a private session or its request's, and each choice loses the write of one program. The other
# program is `late_task_and_the_requests_cleanup`, which is the more common.
WAIVED = {
    Change("late_task_leaves_the_commit_to_the_request[request]", "0.8", "right", "loses"): (
        "A task that outlives a standalone delivery must commit its own session"
    ),
}


class Limit(NamedTuple):
    """A documented way to lose a write."""

    runs: str  # A pattern for "PROGRAM VARIANT"
    page: str
    quotation: str


SERVICES = "reference/sessions.md"
LIMITS = (
    Limit(r"gather_hides_errors", SERVICES, "Never run the services of one delivery concurrently"),
    Limit(r"outer_commit_before_any_write \w+\.claim", SERVICES, "misses writes that begin only after that commit"),
    Limit(r"outer_writes_inside_a_service|nested_reader_flushes_outer", SERVICES, "Do not use `session` inside"),
    Limit(r"scoped_service_undoes_nested_one\[rollback", SERVICES, "Its `rollback()` undoes their commits too"),
    Limit(r"nested_write\[function\]", SERVICES, "a `SELECT` that writes through a function"),
    Limit(r"(late_task|thread_outlives)\S* (runtime|\w+\.claim)", SERVICES, "a late task shares its scope's session"),
    Limit(r"late_task_leaves_the_commit_to_the_request", SERVICES, "It must commit that session itself"),
    Limit(r"driver_ends_the_transaction\[commit\]", "reference/guards.md", "Whatever was committed stays"),
)
