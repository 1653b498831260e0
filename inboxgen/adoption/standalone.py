"""Write the spec of a standalone inbox whose claim runs in front of the old code, in a new table."""

from collections.abc import Iterator, Sequence

from inboxgen.adoption.column_names import EVENT_TYPE, best_match, holds_document
from inboxgen.adoption.roles import Roles
from inboxgen.adoption.spec_text import DEFAULT_CONSUMER, comment, consumer_names, key_fields, scalar, simple_name
from inboxgen.adoption.table import Column, Table
from inboxgen.dialects import DATABASES
from inboxgen.model import KeyType, Kind
from inboxgen.names import unused_name
from inboxgen.spec import options
from inboxgen.spec.extra_columns import MAX_CHARACTERS
from inboxgen.spec.keys import CONSUMER_TYPE
from inboxgen.spec.reserved import EXTRA_FIELDS
from inboxgen.spec.tables import BUILTIN_COLUMNS, BUILTIN_KEYS

GUIDE = "docs/adoption.md#cut-over-to-a-new-table"

# For an enum or unlimited text. With an id of 255 characters, it still fits in every database's index.
_EVENT_TYPE_LENGTH = 200
_MAX_STRING_LENGTH = 4000  # SQL Server's longest nvarchar(N)
_DIGEST = KeyType(Kind.DIGEST)


def inbox_name(table: Table) -> str:
    """Derive the inbox's name from the old table's."""
    name = simple_name(table.name, "inbox").removesuffix("_inbox")
    return "messages" if name == "inbox" else name


def spec_lines(table: Table, roles: Roles, consumers: Sequence[str], used_names: str) -> Iterator[str]:
    """Yield the spec. `consumers` has the old table's names for them, and `used_names` the database's objects."""
    name = inbox_name(table)
    event_type = best_match([column for column in table.columns if not holds_document(column)], EVENT_TYPE)
    fields = key_fields(roles)
    yield f"inbox: {scalar(name)}"
    yield "runtime: none"
    yield "transaction: caller"
    yield "extras: [service_session, scoped_session]  # for old code that commits"
    yield f"dialects: [{table.dialect}]"
    yield from _table(table, _free_table_name(f"{name}_inbox", used_names))
    yield "# Check that this is the id that the producer sends, and that it is the same on redelivery."
    yield "key:"
    for field, key_type in _key_types(table, fields, event_type).items():
        if holds_document(fields[field]):
            yield from comment(f"Pass only the id that is inside {fields[field].name}.", "  # ")
        note = "  # a hash, which accepts a string of any length; string(N) would be readable"
        yield f"  {scalar(field)}: {key_type}{note if key_type == _DIGEST else ''}"
    if event_type and event_type not in roles.dedup_columns:
        yield from _extra_column(event_type, list(fields))
    yield from _consumers(roles.consumer, consumers)
    yield ""
    yield "# api: async                      # for an AsyncSession; default: sync"
    yield "# retention: 30d                  # longer than the sender's longest resend time; default: forever"
    yield f"# package: shop/inbox             # default: {name}_inbox next to this file"
    yield '# app: {metadata: "shop.db:Base.metadata"}   # declare the table on your metadata'


def key_warnings(table: Table, roles: Roles) -> Iterator[str]:
    """Yield the ways in which the claim would skip or reject a message that the old table accepts."""
    names = {column.name for column in roles.dedup_columns}
    if not any(key.columns and set(key.columns) <= names for key in table.keys):
        ignored = names | {column.name for column in table.columns if column.is_time or column.is_generated}
        for key in table.keys:
            omitted = [name for name in key.columns if name not in ignored]
            if omitted and all(column.name in key.columns for column in roles.key):
                yield (
                    f"The new key omits {', '.join(omitted)} of the unique key ({', '.join(key.columns)}): "
                    "messages that differ only there would be skipped. Repeat --key for each column."
                )
    for column in roles.key:
        if column.nullable and not holds_document(column):
            yield (
                f"The claim rejects None for {column.name}. "
                "Skip the claim if a message has no id, and pass a constant for any other missing part of the key."
            )


def _free_table_name(preferred: str, used_names: str) -> str:
    """Return a name that no other name contains, because the names of the table's keys contain it too."""
    used = used_names.casefold()
    name = preferred
    number = 1
    while name in used:
        number += 1
        name = f"{preferred}_{number}"
    return name


def _table(old: Table, name: str) -> Iterator[str]:
    yield "# A new table. In the old one, the old check would take the claim's own row for a duplicate."
    if old.schema:
        yield f"table: {{name: {name}, schema: {scalar(old.schema, in_braces=True)}}}"
    else:
        yield f"table: {name}"


def _key_types(table: Table, fields: dict[str, Column], event_type: Column | None) -> dict[str, KeyType]:
    """Return types that accept the old columns' values. The widest become digests until the index can hold them."""
    database = DATABASES[table.dialect]
    types = {
        field: _key_type(column, _EVENT_TYPE_LENGTH if column is event_type else 0) for field, column in fields.items()
    }
    for field in sorted(types, key=lambda field: (fields[field] is event_type, -database.width(types[field]))):
        width = sum(map(database.width, (*types.values(), CONSUMER_TYPE)))
        if database.max_key_bytes and width > database.max_key_bytes and types[field].length:
            types[field] = _DIGEST
    return types


def _key_type(column: Column, default_length: int) -> KeyType:
    if holds_document(column):
        return _DIGEST
    if column.is_uuid:
        return KeyType(Kind.UUID)
    if column.is_integer:
        return KeyType(Kind.BIGINT)
    length = column.length or default_length
    if not 0 < length <= _MAX_STRING_LENGTH:
        return _DIGEST
    return KeyType(Kind.BYTES if column.is_binary else Kind.STRING, length)


def _extra_column(column: Column, key_names: list[str]) -> Iterator[str]:
    reserved = (*key_names, *BUILTIN_COLUMNS, *BUILTIN_KEYS, *options.COLUMNS, *EXTRA_FIELDS)
    field = unused_name(simple_name(column.name, "event_type"), reserved)
    yield "# Stored with each marker, but not part of the key. Pass a string to MessageKey."
    yield "extra_columns:"
    yield f"  {scalar(field)}: string({min(column.length or _EVENT_TYPE_LENGTH, MAX_CHARACTERS)})"


def _consumers(column: Column | None, values: Sequence[str]) -> Iterator[str]:
    if column is None:
        yield f"consumers: [{DEFAULT_CONSUMER}]"
    elif values:
        yield "consumers:"
        for name, value in consumer_names(values).items():
            yield from comment(f"Where {column.name} is {value}", "  # ")
            yield f"  - {scalar(name)}"
    else:
        # There is no default, because two consumers that shared one claim would skip each other's messages.
        yield from comment(f"Required. List one name for each value of {column.name}, as in [billing, email].")
        yield "consumers:"
