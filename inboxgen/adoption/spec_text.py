"""Write the commented specs that `inboxgen adopt` prints."""

import json
import keyword
import re
import textwrap
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import yaml

from inboxgen.adoption.assessment import exact_key_type, find_signs_of_unprocessed_rows
from inboxgen.adoption.column_names import holds_document
from inboxgen.adoption.expressions import column_sql, consumer_sql, value_sql
from inboxgen.adoption.live import RowStatistics
from inboxgen.adoption.roles import Roles
from inboxgen.adoption.table import Column, Table
from inboxgen.model import Dialect
from inboxgen.names import snake_case, unused_name
from inboxgen.spec.reserved import DEVICES, KEY_FIELDS
from inboxgen.spec.tables import BUILTIN_COLUMNS

# Longer keys could exceed the size limit of an index.
_MAX_KEY_CHARACTERS = 450
_MAX_NAME_LENGTH = 40
DEFAULT_CONSUMER = "main"


@dataclass(frozen=True)
class SpecWriter:
    """Writes a spec for `table`."""

    name: str
    table: Table
    roles: Roles
    rows: RowStatistics

    def in_place(self) -> Iterator[str]:
        """Yield the lines of a spec that uses the table as the inbox."""
        table = self.table
        roles = self.roles
        yield from self._start(
            {field: str(exact_key_type(table, column)) for field, column in key_fields(self.roles).items()}
        )
        yield "table:"
        yield f"  name: {scalar(table.name)}"
        if table.schema:
            yield f"  schema: {scalar(table.schema)}"
        yield f"  was: {scalar(table.name)}  # the same name, to adopt the table instead of creating it"
        columns = {field: getattr(roles, field) for field in BUILTIN_COLUMNS} | key_fields(self.roles)
        names = {field: column.name for field, column in columns.items()}
        is_constraint = False
        for key in table.keys:
            # SQLite does not name the index of a constraint.
            if not key.name or (key.is_constraint and table.dialect is Dialect.SQLITE):
                continue
            if key.is_primary:
                names["primary_key"] = key.name
            elif key.columns == [column.name for column in roles.dedup_columns]:
                names["dedup_key"] = key.name
                is_constraint = key.is_constraint
        yield "names:"
        yield from (f"  {scalar(field)}: {scalar(name)}" for field, name in names.items())
        if "dedup_key" not in names:
            yield "# The first migration adds the unique key."
        yield f"uniqueness: {'alternate-key' if is_constraint else 'unique-index'}"

    def seeded(self, processed: str) -> Iterator[str]:
        """Yield the lines of a spec for a new inbox. Without `processed`, the user has to complete it."""
        table = self.table
        roles = self.roles
        dialect = table.dialect
        yield from self._start({field: self._new_key_type(column) for field, column in key_fields(self.roles).items()})
        yield f"table: {unused_name(f'{snake_case(self.name)}_inbox', [table.name])}  # the new table"
        yield "seed:"
        yield f"  table: {scalar(table.name)}"
        if table.schema:
            yield f"  schema: {scalar(table.schema)}"
        yield from self._page_by()
        yield "  # SQL expressions over the columns of that table."
        yield "  key:"
        for field, column in key_fields(self.roles).items():
            if holds_document(column):
                yield from comment(f"Required. Extract the id from {column_sql(column, dialect)}.", "    # ")
                yield f"    {scalar(field)}:"
            else:
                yield f"    {scalar(field)}: {scalar(value_sql(column, dialect))}"
        consumer = consumer_sql(roles.consumer, dialect) if roles.consumer else f"'{DEFAULT_CONSUMER}'"
        yield f"  consumer: {scalar(consumer)}"
        if time := roles.processed_at or roles.received_at:
            yield f"  time: {scalar(value_sql(time, dialect))}  # UTC, unless the value has a time zone"
        else:
            yield "  # Without `time`, the markers get the time of seeding."
        yield "  # Messages whose rows meet this condition are never processed again."
        if processed:
            yield f"  processed: {scalar(processed)}"
        else:
            for hint in self._condition_hints():
                yield from comment(hint, "  # ")
            yield "  processed:"

    def _condition_hints(self) -> Iterator[str]:
        dialect = self.table.dialect
        roles = self.roles
        if any(find_signs_of_unprocessed_rows(roles, self.rows)) or self.rows.unprocessed:
            candidates = [column_sql(column, dialect) for column in (*roles.statuses, roles.processed_at) if column]
            yield f"Required. Test {candidates[0]} for the value that means success."
            if self.rows.statuses:
                yield f"Its values are: {', '.join(self.rows.statuses)}"
            if candidates[1:]:
                yield f"Other candidates: {', '.join(candidates[1:])}"
        else:
            required = [f"{column_sql(column, dialect)} IS NOT NULL" for column in roles.key if column.nullable]
            yield "Required. If a row is committed only with the message's effect, write:"
            yield " AND ".join(required) or "1 = 1"

    def _start(self, key_types: dict[str, str]) -> Iterator[str]:
        yield f"inbox: {scalar(self.name)}"
        yield f"dialects: [{self.table.dialect}]"
        yield "# Check that this is the id that the producer sends, and that it is the same on redelivery."
        yield "key:"
        yield from (f"  {scalar(field)}: {key_type}" for field, key_type in key_types.items())
        if self.roles.consumer and not self.rows.consumers:
            column = self.roles.consumer.name
            yield from comment(f"List one consumer for each value of {column}, as `name: {{stored_as: VALUE}}`.")
        yield "consumers:"
        for name, stored_name in consumer_names(self.rows.consumers or (DEFAULT_CONSUMER,)).items():
            yield f"  {scalar(name)}: {{stored_as: {scalar(stored_name, in_braces=True)}}}"

    def _page_by(self) -> Iterator[str]:
        nullable = {column.name for column in self.table.columns if column.nullable}
        keys = [key for key in self.table.keys if key.is_primary or (key.is_plain and not nullable & set(key.columns))]
        if keys:
            names = max(keys, key=lambda key: key.is_primary).columns
        elif self.table.dialect is Dialect.SQLITE:
            names = ["rowid"]
        else:
            names = [self.roles.id.name] if self.roles.id else [column.name for column in self.roles.key]
            yield "  # These columns cannot be NULL. Without an index on them, every page scans the table."
        yield f"  page_by: [{', '.join(scalar(name, in_braces=True) for name in names)}]"

    def _new_key_type(self, column: Column) -> str:
        if column.is_uuid:
            return "uuid"
        if column.declared_type == "binary(16)":
            return "uuid  # if the bytes were reordered, as by .NET's Guid, restore their order in `seed.key`"
        if column.is_integer:
            return "bigint"
        if column.is_binary and not holds_document(column):
            return f"bytes({column.length or 255})"
        if (
            holds_document(column)
            or not column.length
            or sum(part.length for part in self.roles.key) > _MAX_KEY_CHARACTERS
        ):
            return "digest  # accepts ids of any length; string(255) would keep them readable"
        if column.length in (32, 36):
            return f"string({column.length})  # for UUIDs, use uuid, which accepts every spelling"
        return f"string({column.length})"


def key_fields(roles: Roles) -> dict[str, Column]:
    """Return the key's columns by their names in the spec."""
    fields: dict[str, Column] = {}
    for column in roles.key:
        name = "id" if holds_document(column) else simple_name(column.name, "id")
        if name in (*BUILTIN_COLUMNS, *KEY_FIELDS):
            name = f"message_{name}"
        fields[unused_name(name, fields)] = column
    return fields


def renamed_keys(roles: Roles) -> Iterator[str]:
    """Yield a note for each key column whose field differs by more than its spelling."""
    for field, column in key_fields(roles).items():
        if field != snake_case(column.name) and not holds_document(column):
            yield f"The key column {column.name} is the field {field}, because a spec cannot use the column's name."


def consumer_names(stored_names: Iterable[str]) -> dict[str, str]:
    """Return the consumers' stored names by their names in the spec."""
    names: dict[str, str] = {}
    for stored_name in stored_names:
        preferred = simple_name(re.split(r"[./\\]", stored_name)[-1], "consumer")
        names[unused_name(preferred, [*DEVICES, *keyword.kwlist, *names])] = stored_name
    return names


def simple_name(text: str, default: str) -> str:
    """Derive a name that is valid in a spec and in Python."""
    name = snake_case(text)[:_MAX_NAME_LENGTH].rstrip("_")
    is_guid = re.match("[0-9a-fA-F]{8}", text)
    return name if re.fullmatch("[a-z][a-z0-9_]*", name) and not is_guid else default


def comment(text: str, prefix: str = "# ") -> list[str]:
    """Wrap text as YAML comment lines."""
    printable = "".join(character if character.isprintable() else " " for character in text)
    return textwrap.wrap(printable, 100, initial_indent=prefix, subsequent_indent=prefix.replace("-", " "))


def bullets(items: Iterable[str]) -> list[str]:
    """Format items as a list in a YAML comment."""
    return [*comment(item, "# - ") for item in items]


def scalar(text: str, *, in_braces: bool = False) -> str:
    """Format text as a YAML value, with quotes only if it needs them."""
    plain = r"[A-Za-z_][\w.-]*" if in_braces else r"[A-Za-z_][\w.,()'\"=<> -]*"
    if re.fullmatch(plain, text) and yaml.safe_load(text) == text:
        return text
    if '"' in text and text.isprintable():
        return "'" + text.replace("'", "''") + "'"
    return json.dumps(text, ensure_ascii=not text.isprintable())
