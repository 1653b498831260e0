"""Read the outcome of a `consume_*` call, whether it returns or raises."""

from collections.abc import Callable
from types import ModuleType
from typing import Any


def outcome_name(package: ModuleType, consume: Callable[[], Any]) -> str:
    """Return the name of the call's outcome, and check that it returned only if it may be acknowledged."""
    try:
        handled = consume()
    except getattr(package, "Unfinished", ()) as unfinished:
        assert not _may_acknowledge(unfinished)
        return str(unfinished.outcome.name)
    assert _may_acknowledge(handled)
    return str(handled.outcome.name)


def _may_acknowledge(result: Any) -> bool:
    if result.outcome.name == "LEASE_LOST":
        return result.retry_after is None
    return result.outcome.name in ("PROCESSED", "DUPLICATE", "OUTDATED")
