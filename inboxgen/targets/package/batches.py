"""The context of `package/batches.py.j2`."""

from dataclasses import dataclass

from inboxgen.model import Batch
from inboxgen.targets.package.consumers import ConsumerFunction
from inboxgen.targets.package.shared import SharedContext


@dataclass(frozen=True)
class BatchesContext(SharedContext):
    """The features that the batch consumers use."""

    @property
    def functions(self) -> list[ConsumerFunction]:
        """One function for each consumer that accepts batches."""
        return [ConsumerFunction(self, consumer) for consumer in self.batches]

    @property
    def keeps_order(self) -> bool:
        """Whether a generated transport can pass the groups within which order matters."""
        return self.inbox.transport is not None

    def handling(self, function: ConsumerFunction) -> str:
        """Return the expression for the object that passes the messages to the handler."""
        if function.consumer.batch is Batch.WHOLE:
            return "WholeBatch(handler.handle_batch)"
        handler = "traced(handler.handle, TELEMETRY)" if self.inbox.telemetry else "handler.handle"
        if function.new_version:
            return f"EachNewerMessage({handler}, VERSIONS, lambda message: {function.new_version})"
        return f"EachMessage({handler}, {function.codec})" if function.codec else f"EachMessage({handler})"
