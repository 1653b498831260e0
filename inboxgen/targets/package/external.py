"""The context of `package/external.py.j2`."""

from dataclasses import dataclass
from datetime import timedelta
from typing import NamedTuple

from inboxgen.model import OnUnknown
from inboxgen.targets.package.shared import SharedContext

# The marker's state after an attempt with an unknown result.
_STATE_ON_UNKNOWN = {OnUnknown.RETRY: "in progress", OnUnknown.PARK: "parked", OnUnknown.FAIL: "failed"}


class Policy(NamedTuple):
    """An entry of the generated `POLICIES`."""

    consumer: str
    lease_seconds: int | None
    state_on_unknown: str
    window_seconds: int | None


@dataclass(frozen=True)
class ExternalContext(SharedContext):
    """The settings of the consumers with `effect: external`."""

    @property
    def policies(self) -> list[Policy]:
        """One policy for each external consumer."""
        return [
            Policy(
                consumer=consumer.stored_name,
                lease_seconds=_seconds(consumer.lease),
                state_on_unknown=_STATE_ON_UNKNOWN[consumer.on_unknown or OnUnknown.PARK],
                window_seconds=_seconds(consumer.idempotency_window),
            )
            for consumer in self.external
        ]


def _seconds(duration: timedelta | None) -> int | None:
    return int(duration.total_seconds()) if duration else None
