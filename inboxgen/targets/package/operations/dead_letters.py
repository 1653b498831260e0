"""The context of `package/operations/dead_letters.py.j2`."""

from dataclasses import dataclass

from inboxgen.targets.package.deliveries import DispatchContext

# NATS keeps the order with `max_ack_pending: 1`, which neither the spec nor a dead letter shows.
_ORDERED_BROKERS = ("kafka", "nats")


@dataclass(frozen=True)
class ReplayContext(DispatchContext):
    """Which consumers a replay can harm by being out of order."""

    @property
    def may_be_ordered(self) -> bool:
        """Whether the spec names a source whose order the consumers may rely on."""
        transport = self.inbox.transport
        return transport is not None and (transport.broker in _ORDERED_BROKERS or transport.sessions)

    @property
    def versioned_consumers(self) -> tuple[str, ...]:
        """The names of the consumers that have `ignore_older`."""
        return tuple(consumer.name for consumer in self.inbox.consumers if consumer.ignore_older)
