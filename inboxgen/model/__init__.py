"""The inbox that a spec describes, as immutable data.

Field names and enum values are written to lock files and hashed into revision ids, so they must not be renamed.
"""

from inboxgen.model.choices import MYSQL_DIALECTS, Api, Batch, Dialect, Effect, Naming, OnUnknown, Uniqueness
from inboxgen.model.consumer import Consumer, IgnoreOlder, Route
from inboxgen.model.field_types import ENTITY_FIELDS, FIELD_TYPES, VERSION_FIELDS
from inboxgen.model.inbox import Fallback, FileKind, Inbox, Migrations, RenderedFile, Retention, Transport
from inboxgen.model.key_kinds import KEY_KINDS
from inboxgen.model.message import Message, MessageField
from inboxgen.model.outbox import OutboxBroker, OutboxRoute, OutboxSettings
from inboxgen.model.producer import Producer
from inboxgen.model.table import (
    CLAIM_FIELDS,
    ENTITY_TYPE,
    LETTER_TYPES,
    OPTIONAL_IN_LETTERS,
    OUTBOX_TYPES,
    REQUIRED_IN_OUTBOX,
    DedupKey,
    KeyColumn,
    KeyType,
    Kind,
    Leftover,
    LetterTable,
    OptionalColumn,
    OutboxTable,
    SideTable,
    Table,
    VersionTable,
)

__all__ = [
    "CLAIM_FIELDS",
    "ENTITY_FIELDS",
    "ENTITY_TYPE",
    "FIELD_TYPES",
    "KEY_KINDS",
    "LETTER_TYPES",
    "MYSQL_DIALECTS",
    "OPTIONAL_IN_LETTERS",
    "OUTBOX_TYPES",
    "REQUIRED_IN_OUTBOX",
    "VERSION_FIELDS",
    "Api",
    "Batch",
    "Consumer",
    "DedupKey",
    "Dialect",
    "Effect",
    "Fallback",
    "FileKind",
    "IgnoreOlder",
    "Inbox",
    "KeyColumn",
    "KeyType",
    "Kind",
    "Leftover",
    "LetterTable",
    "Message",
    "MessageField",
    "Migrations",
    "Naming",
    "OnUnknown",
    "OptionalColumn",
    "OutboxBroker",
    "OutboxRoute",
    "OutboxSettings",
    "OutboxTable",
    "Producer",
    "RenderedFile",
    "Retention",
    "Route",
    "SideTable",
    "Table",
    "Transport",
    "Uniqueness",
    "VersionTable",
]
