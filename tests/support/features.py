"""Call a package's features with any handler and consumer name, as its consumers.py and batches.py do.

With `api: async`, a result must be awaited.
"""

from collections.abc import Callable, Sequence
from inspect import iscoroutinefunction
from types import ModuleType
from typing import Any

from tests.support.library import runtime_module

Handler = Callable[..., Any]


def core_module(package: ModuleType, name: str) -> ModuleType:
    """Import the `_async` or `_sync` twin that the package's runtime has."""
    return runtime_module(package, f"{name}_{'async' if _is_async(package) else 'sync'}")


def find_marker(package: ModuleType, sessions: Any, consumer: str, key: Any) -> Any:
    """Look up a marker as `fast_path` does. Return the runtime's report, or None."""
    marking = core_module(package, "consume.marking").Marking(package.runtime.INBOX, sessions, consumer, key)
    return marking.find(before_claim=True)


def claim_and_work(package: ModuleType, sessions: Any, consumer: str, key: Any, message: Any, handler: Handler) -> Any:
    """Deliver a message to an external consumer, and return its `Handled`."""
    claim = package.Claim(sessions, consumer, key)
    report = core_module(package, "external_effects.work").claim_and_work(claim, message, handler)

    async def converted() -> Any:
        return package.runtime.as_handled(await report)

    return converted() if _is_async(package) else package.runtime.as_handled(report)


def if_newer(package: ModuleType, consumer: str, entity: object, version: object, handler: Handler) -> Any:
    """Wrap a handler for `ignore_older`."""
    new_version = package.versions.RULES.new_version(consumer, entity, version)
    return core_module(package, "ignore_older.handling").IfNewer(handler, package.versions.VERSIONS, new_version)


def outcome_after(package: ModuleType, newer: Any, outcome: Any) -> Any:
    """Return the `Outcome` of a delivery whose handler came from if_newer(), given that of its transaction."""
    return package.Outcome(newer.adjust(package.runtime.Report(outcome.value)).status)


def run_batch(
    package: ModuleType, sessions: Any, consumer: str, deliveries: Sequence[Any], handler: Handler, whole: bool = False
) -> Any:
    """Deliver a batch to a package with `api: sync`, and return a `Handled` or a `Failed` for each message."""
    ways = core_module(package, "batches.handling")
    handling = ways.WholeBatch(handler) if whole else ways.EachMessage(handler)
    batches = package.batches
    outcomes = batches.Batch(batches.STATEMENTS, sessions, consumer, deliveries, handling).run()
    return runtime_module(package, "batches").convert(outcomes, package.runtime.as_handled, package.Failed)


def _is_async(package: ModuleType) -> bool:
    return iscoroutinefunction(package.runtime.consume)
