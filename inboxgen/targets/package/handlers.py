"""The context of the handler skeletons in `package/handlers/`."""

from dataclasses import dataclass

from inboxgen.model import Batch, Consumer
from inboxgen.repository.handlers import UNTYPED
from inboxgen.targets.package.messages import reference_fields


@dataclass(frozen=True)
class HandlerContext:
    """The signature of one consumer's handler.

    The generated test recognizes a skeleton by the text of its exception, so that text must not change.
    """

    consumer: Consumer

    @property
    def source(self) -> str:
        """The template for this kind of consumer."""
        if self.consumer.is_external:
            return "handlers/external"
        if self.consumer.batch is Batch.WHOLE:
            return "handlers/whole_batch"
        return "handlers/handler"

    @property
    def message_type(self) -> str:
        """The annotation of the message."""
        return " | ".join(message.name for message in self.consumer.messages) or UNTYPED

    @property
    def result_type(self) -> str:
        """The annotation of the return value."""
        return self.consumer.result.name if self.consumer.result else "None"

    @property
    def message_classes(self) -> list[str]:
        """The classes to import from `messages`."""
        return sorted({message.name for message in (*self.consumer.messages, self.consumer.result) if message})

    @property
    def reference_fields(self) -> list[str]:
        """The message's fields whose payload the handler has to load."""
        return list(dict.fromkeys(name for message in self.consumer.messages for name in reference_fields(message)))
