"""The context of `package/consumers.py.j2`."""

from dataclasses import dataclass

from inboxgen.model import Batch, Consumer, Effect
from inboxgen.targets.package.shared import SharedContext
from inboxgen.targets.package.versions import version_rows_name
from inboxgen.targets.rendering.render import python_literal


@dataclass(frozen=True)
class ConsumerFunction:
    """The annotations and expressions in the generated functions of one consumer.

    Users' classes are qualified with their module, so that they cannot shadow a name in the generated code.
    """

    shared: SharedContext
    consumer: Consumer

    @property
    def message_type(self) -> str:
        """The annotation of the message."""
        return " | ".join(f"messages.{message.name}" for message in self.consumer.messages) or "Mapping[str, object]"

    @property
    def result_type(self) -> str:
        """The annotation of what the handler returns."""
        if self.consumer.result:
            return f"messages.{self.consumer.result.name}"
        return "None" if self.shared.results and not self.consumer.ignore_older else "object"

    @property
    def handled_type(self) -> str:
        """The return annotation for a single delivery."""
        return f"Handled[{self.result_type}]" if self.shared.results else "Handled"

    @property
    def batch_handled_type(self) -> str:
        """The annotation of a successful delivery in a batch."""
        return "Handled[None]" if self.shared.results and not self.consumer.result else self.handled_type

    @property
    def is_plain(self) -> bool:
        """Whether no feature takes part in a delivery."""
        consumer = self.consumer
        features = (consumer.fingerprint, consumer.result, consumer.fast_path, consumer.ignore_older)
        return not (any(features) or consumer.is_external or self.shared.inbox.letters)

    @property
    def fingerprint(self) -> str:
        """The expression for the fingerprint of `message`."""
        fields = ", ".join(f"message.{field}" for field in self.consumer.fingerprint)
        version = self.consumer.fingerprint_version(self.shared.inbox.producer)
        return f"fingerprint_of({python_literal(version)}, {fields})"

    @property
    def codec(self) -> str | None:
        """The codec of the handler's result, if it has one."""
        return f"results.{self.consumer.result.name}Codec" if self.consumer.result else None

    @property
    def new_version(self) -> str | None:
        """The expression for the version of `message`, if `ignore_older` is set."""
        fields = self.consumer.ignore_older
        if fields is None:
            return None
        name = python_literal(version_rows_name(self.consumer.stored_name, fields.generation))
        entity = ", ".join(f"message.{field}" for field in fields.entities)
        if len(fields.entities) > 1:
            entity = f"({entity})"
        return f"RULES.new_version({name}, {entity}, message.{fields.version})"

    @property
    def marker_name(self) -> str:
        """The expression for the consumer name that is stored in the marker."""
        if self.consumer.effect is Effect.NATURAL:
            return '""'
        if self.shared.inbox.letters and self.consumer.fingerprint:
            return "past.consumer"
        return python_literal(self.consumer.stored_name)

    @property
    def marking(self) -> str:
        """The expression for the transactions on the message's marker."""
        codec = f", codec={self.codec}" if self.codec else ""
        return f"Marking(INBOX, {self._marker_arguments()}{codec})"

    @property
    def claim(self) -> str:
        """The expression for the claim on an external effect."""
        return f"Claim({self._marker_arguments()})"

    @property
    def handler(self) -> str:
        """The expression for what runs in the marker's transaction."""
        if self.consumer.batch is Batch.WHOLE:
            handler = "batch_of_one(handler.handle_batch)"
        elif self.consumer.ignore_older:
            handler = "newer.handle"
        else:
            handler = "handler.handle"
        return f"past.delete_with({handler})" if self.shared.inbox.letters else handler

    def _marker_arguments(self) -> str:
        fingerprint = ", fingerprint" if self.consumer.fingerprint else ""
        return f"sessions, {self.marker_name}, key{fingerprint}"


@dataclass(frozen=True)
class ConsumersContext(SharedContext):
    """The functions that process a single delivery."""

    @property
    def functions(self) -> list[ConsumerFunction]:
        """One function for each consumer."""
        return [ConsumerFunction(self, consumer) for consumer in self.inbox.consumers]
