"""The consumers and the messages that they handle."""

from dataclasses import dataclass
from datetime import timedelta

from inboxgen.model.choices import Batch, Effect, OnUnknown
from inboxgen.model.message import Message, MessageField, hash_fields
from inboxgen.model.producer import Producer


@dataclass(frozen=True, slots=True)
class IgnoreOlder:
    """The names of the message fields that hold the entity's id and version.

    `entity` is a tuple only if it has several fields. Each `generation` has its own rows in the version table.
    """

    entity: str | tuple[str, ...]
    version: str
    generation: int = 1

    @property
    def entities(self) -> tuple[str, ...]:
        """The fields that together identify the entity."""
        return (self.entity,) if isinstance(self.entity, str) else self.entity


@dataclass(frozen=True, slots=True)
class Route:
    """The message that one of the producer's types, such as `invoice.paid`, is decoded as."""

    type: str
    message: Message


@dataclass(frozen=True, slots=True)
class Consumer:
    """A consumer and its options.

    Attributes:
        name: The name in the spec.
        identifier: The name in Python.
        stored_name: The name stored in markers.
        staged: The effect is external in the spec, but still runs in the marker's transaction, because instances
            of the previous release would treat an unfinished claim as done.
        fingerprint: The message fields that must be the same in a redelivery.
        broker_name: The spec's setting, if any. `Inbox.broker_name` returns the name to use.
        routes: The spec's `handles`, if that is a mapping. `handles` is then None.
        ignore: Patterns for the types to acknowledge without processing, unless they have a route.
        tombstone_message: The message that a Kafka record with a null value is decoded as.
        ignores_tombstones: Whether such a record is acknowledged without processing.
        listed_messages: The spec's `handles`, sorted by name, if that lists several messages. `handles` is then None.
    """

    name: str
    identifier: str
    stored_name: str
    handles: Message | None = None
    fast_path: bool = False
    effect: Effect = Effect.TRANSACTION
    lease: timedelta | None = None
    on_unknown: OnUnknown | None = None
    idempotency_window: timedelta | None = None
    staged: bool = False
    ignore_older: IgnoreOlder | None = None
    fingerprint: tuple[str, ...] = ()
    result: Message | None = None
    batch: Batch | None = None
    broker_name: str = ""
    routes: tuple[Route, ...] = ()
    ignore: tuple[str, ...] = ()
    tombstone_message: Message | None = None
    ignores_tombstones: bool = False
    listed_messages: tuple[Message, ...] = ()

    @property
    def messages(self) -> tuple[Message, ...]:
        """The messages that the handler can receive, sorted by name. Empty if the consumer is untyped."""
        if self.tombstone_message is None:
            return self.body_messages
        return tuple(sorted({*self.body_messages, self.tombstone_message}, key=lambda message: message.name))

    @property
    def body_messages(self) -> tuple[Message, ...]:
        """The messages of the spec's `handles`, sorted by name."""
        if self.handles:
            return (self.handles,)
        if self.listed_messages:
            return self.listed_messages
        by_name = {route.message.name: route.message for route in self.routes}
        return tuple(by_name[name] for name in sorted(by_name))

    @property
    def shared_fields(self) -> tuple[MessageField, ...]:
        """The fields that all of `messages` have. `fingerprint` and `ignore_older` use only these."""
        if not self.messages:
            return ()
        names = set.intersection(*({field.name for field in message.fields} for message in self.messages))
        return tuple(field for field in self.messages[0].fields if field.name in names)

    @property
    def is_external(self) -> bool:
        """Whether the consumer commits a claim first, and then runs its handler outside a transaction."""
        return self.effect is Effect.EXTERNAL and not self.staged

    @property
    def orders_by_time(self) -> bool:
        """Whether the version field of `ignore_older` is a datetime."""
        if not self.ignore_older or not self.messages:
            return False
        kinds = {field.name: field.kind for field in self.shared_fields}
        return kinds[self.ignore_older.version] == "datetime"

    @property
    def orders_by_offset(self) -> bool:
        """Whether the version field of `ignore_older` is a Kafka record's offset."""
        return self.ignore_older is not None and "property.offset" in self.sources_of(self.ignore_older.version)

    def sources_of(self, name: str) -> set[str]:
        """Return the `from` paths that a field has in the consumer's messages."""
        return {field.source for message in self.messages for field in message.fields if field.name == name}

    def fingerprint_version(self, producer: Producer | None) -> str:
        """Hash the fingerprint fields' names, types and locations. Return "" if there is no fingerprint."""
        if not self.fingerprint:
            return ""
        names = set(self.fingerprint)
        fields = [field for message in self.messages for field in message.fields if field.name in names]
        return hash_fields(fields, producer.settings_for(fields) if producer else ())
