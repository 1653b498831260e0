"""Where a producer puts a message's key, type and content, and how much one delivery may contain."""

from collections.abc import Sequence
from dataclasses import dataclass

from inboxgen.model.message import MessageField, nested_in

MEBIBYTE = 1024 * 1024
DEFAULT_BODY_BYTES = 32 * MEBIBYTE

PROPERTIES = {
    "rabbitmq": ("message_id", "correlation_id", "type", "app_id", "content_type", "timestamp", "routing_key"),
    "kafka": ("topic", "partition", "offset", "timestamp"),
    "sqs": ("message_id", "message_group_id"),
    "azure-service-bus": ("message_id", "correlation_id", "subject", "content_type", "session_id"),
    "nats": ("subject", "stream", "stream_sequence"),
    "redis": ("stream", "entry_id"),
    "celery": ("task_id",),
    "dramatiq": ("message_id",),
}
"""The names that can follow `property.` in a path, by broker."""


def split_path(path: str) -> tuple[str, tuple[str, ...]]:
    """Split a path into its root and its steps. A header name is one lowercase step, even if it contains dots."""
    root, _, rest = path.partition(".")
    if root == "header":
        return root, (rest.lower(),)
    return root, tuple(rest.split(".")) if rest else ()


def leave_each(path: str, each: str) -> tuple[int, tuple[str, ...]]:
    """Return the number of steps that a `whole_body` path shares with `each`, and its remaining steps."""
    steps = split_path(path)[1]
    depth = 0
    for step, each_step in zip(steps, split_path(each)[1], strict=False):
        if step != each_step:
            break
        depth += 1
    return depth, steps[depth:]


@dataclass(frozen=True, slots=True)
class Producer:
    """The spec's `producer`, with its preset expanded. Each location is a path such as `body.data.object`.

    Attributes:
        preset: A key of `PRODUCER_PRESETS`, or empty.
        key: The (field, path) pairs of the key. If there are none, the key is read as it is without a producer.
        type: The message type or a list of types. Empty if messages have no type.
        content: The object that holds the message's fields.
        each: A list of messages, or empty. In the other paths, `body` is then one item of this list.
        case: How the producer spells field names: camel, pascal, or empty for the spelling in the spec.
        each_optional: Whether a body or branch without the list has no messages, instead of being undecodable.
    """

    preset: str = ""
    key: tuple[tuple[str, str], ...] = ()
    type: str = ""
    content: str = "body"
    each: str = ""
    case: str = ""
    each_optional: bool = False

    def settings_for(self, fields: Sequence[MessageField]) -> list[str]:
        """List what can give the fields other values than they have without a producer.

        Stored fingerprints include a hash of the list, so its format must not change.
        """
        nested_fields = [*message.fields for message in nested_in(fields)]
        has_json = any(field.element.kind == "json" for field in (*fields, *nested_fields))
        settings = {
            "content": "" if self.content == "body" else self.content,
            "each": self.each,
            "case": self.case,
            "fractions": "decimal" if has_json else "",
        }
        return [f"{name}={value}" for name, value in settings.items() if value]


@dataclass(frozen=True, slots=True)
class Limits:
    """The size limits of one delivery. The defaults exceed GitHub's 25 MB and Event Grid's 5,000 events."""

    body_bytes: int | None = None  # The default depends on the tree: see `webhook_body_limit` in upgrades.py.
    decompressed_bytes: int = DEFAULT_BODY_BYTES
    items: int = 10_000


DEFAULT_LIMITS = Limits()
