"""Finds the columns, messages, tables and keys whose names are taken by something else.

The checks read the model, so they also apply to the spec in a lock file. A conflict that it has is only a warning if
stored data has the name: that of a column, table or index, or the type of the published messages.
"""

from collections.abc import Iterator
from typing import NamedTuple

from inboxgen.model import Dialect, Inbox
from inboxgen.model.choices import BUILT_IN_SCHEMAS
from inboxgen.model.exports import exported_names
from inboxgen.model.partitions import partition_names
from inboxgen.names import ALEMBIC_TABLE
from inboxgen.runtime.support.parameters import OWN_PREFIX
from inboxgen.spec.report import Loc, Report
from inboxgen.spec.reserved import EXTRA_FIELDS, KEY_FIELDS

_SYSTEM_COLUMNS = ("cmax", "cmin", "ctid", "tableoid", "xmax", "xmin")


class Conflict(NamedTuple):
    """A name that is taken. `workaround` replaces `fix` in the warning for an inbox that keeps the name."""

    loc: Loc
    code: str
    what: str
    why: str
    fix: str
    workaround: str = ""
    is_fatal: bool = False  # even in an existing inbox


def name_conflicts(inbox: Inbox) -> list[Conflict]:
    """Return the conflicts of `inbox`. Each is identified by its `what`."""
    return [*_column_conflicts(inbox), *_message_conflicts(inbox), *_object_conflicts(inbox)]


def check_name_conflicts(inbox: Inbox, report: Report) -> None:
    """Report each new conflict as an error, and each tolerated one as a warning."""
    reported = {(found.location.line, found.location.column) for found in report.diagnostics}
    for conflict in name_conflicts(inbox):
        loc, code, what = conflict.loc, conflict.code, conflict.what
        if what in report.tolerated_codes and not conflict.is_fatal:
            report.warn(code, f"{what} ({conflict.why})", conflict.workaround or conflict.fix)
        elif loc[0] in ("table", "names"):
            report.value(loc, code, what, conflict.why, conflict.fix)
        elif report.keys.get(loc) not in reported:
            report.key(loc, code, what, conflict.why, conflict.fix)


def _column_conflicts(inbox: Inbox) -> Iterator[Conflict]:
    table = inbox.table
    for field in ("id", "consumer", "received_at", "processed_at"):
        yield from _check_column(inbox, "names", field, getattr(table, field), set())
    for optional in table.optional:
        yield from _check_column(inbox, "names", optional.field, optional.column, set())
    key_fields = KEY_FIELDS | {"coordinates"} if inbox.fallback else KEY_FIELDS
    for key in inbox.key:
        yield from _check_column(inbox, "key", key.field, key.column, key_fields)
    for extra in table.extra:
        yield from _check_column(inbox, "extra_columns", extra.field, extra.column, EXTRA_FIELDS)


def _check_column(inbox: Inbox, section: str, field: str, column: str, reserved: set[str]) -> Iterator[Conflict]:
    loc = (section, field)
    code = "E336" if section == "extra_columns" else "E302"
    role = {"key": "key column", "extra_columns": "extra column"}.get(section, "column")
    if field in reserved:
        why = "the generated `MessageKey` or `Marker` uses this name"
        fix = f"rename it to `event_{field}`; `names: {{event_{field}: {column}}}` keeps the column name"
        workaround = f"{fix}, and `was: {field}` records the rename"
        yield Conflict(loc, code, f"{role} name `{field}` is reserved", why, fix, workaround)
    fix = f"give it another name in the database with `names`, such as `event_{column}`"
    if column in _SYSTEM_COLUMNS and Dialect.POSTGRESQL in inbox.dialects:
        why = "every PostgreSQL table has a system column with this name"
        yield Conflict(loc, code, f"{role} `{column}` clashes with another column", why, fix)
    elif column.startswith(OWN_PREFIX) and not inbox.standalone:
        why = "the runtime's own SQL parameters have this prefix"
        yield Conflict(loc, code, f"{role} `{column}` starts with `{OWN_PREFIX}`", why, fix)


def _message_conflicts(inbox: Inbox) -> Iterator[Conflict]:
    if inbox.standalone:
        return  # `STANDALONE_CLASSES` reserves its names.
    modules = {name: module for module, names in exported_names(inbox).items() for name in names}
    for consumer in inbox.consumers:
        modules.pop(f"consume_{consumer.identifier}", None)  # E301 reports this at the consumer.
    # The name of a published message is its type in outbox rows and on the broker, so a rename would reach receivers.
    published = {route.message for route in inbox.outbox.routes} if inbox.outbox else set()
    for name in (message.name for message in inbox.messages if message.name in modules):
        yield Conflict(
            ("messages", name),
            "E302",
            f"message name `{name}` is also exported by the package",
            f"the message hides the package's own `{name}`",
            f"rename it, for example to `{name}Message`",
            f"reach the hidden one with `from {inbox.module}.{modules[name]} import {name}`",
            is_fatal=name not in published,
        )


def _object_conflicts(inbox: Inbox) -> Iterator[Conflict]:
    table = inbox.table
    owners = {name.casefold(): owner for owner, names in _fixed_objects(inbox).items() for name in names}
    chosen: dict[Loc, str] = {
        ("table", "name"): table.name,
        ("names", "primary_key"): table.primary_key,
        ("names", "dedup_key"): table.dedup_key,
    }
    if owners.get(table.was.casefold()) == "the outbox":
        chosen["table", "was"] = table.was
    # SQLAlchemy cannot declare two tables with exactly the same name.
    is_fatal = any(side.name == table.name for side in inbox.side_tables)
    for loc, name in chosen.items():
        setting = "`table`" if loc == ("table", "name") else f"`{loc[0]}.{loc[1]}`"
        if owner := owners.get(name.casefold()):
            what = f"{owner} already uses the name `{name}`"
            why = "tables and indexes share a namespace on PostgreSQL, and other databases ignore case"
            yield Conflict(loc, "E307", what, why, f"set {setting} to another name", is_fatal=is_fatal)
            if setting == "`table`":
                return  # The later names can derive from this one.
        owners[name.casefold()] = setting


def _fixed_objects(inbox: Inbox) -> dict[str, list[str]]:
    """Return the table and index names that a spec cannot change, by owner. Added indexes choose a free name."""
    objects = {"a partition": partition_names(inbox)}
    if inbox.migrations.enabled and inbox.table.schema in (None, *BUILT_IN_SCHEMAS.values()):
        objects["Alembic's version table"] = [ALEMBIC_TABLE, f"{ALEMBIC_TABLE}_pkc"]
    if letters := inbox.letters:
        objects["the dead-letter table"] = [letters.name, letters.primary_key, letters.identity_key]
    if versions := inbox.versions:
        objects["the table of `ignore_older`"] = [versions.name, versions.primary_key]
    if outbox := inbox.outbox_table:
        objects["the outbox"] = [outbox.name, outbox.primary_key, outbox.index]
    return objects
