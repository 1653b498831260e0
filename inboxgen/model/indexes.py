"""The non-unique indexes, with the table and column names of one inbox."""

from dataclasses import asdict, dataclass

from inboxgen.model.inbox import Inbox
from inboxgen.model.table import OutboxTable
from inboxgen.model.upgrades import TableRole
from inboxgen.names import shorten, snake_case, unused_name


@dataclass(frozen=True, slots=True)
class TableIndex:
    """A non-unique index. `where` is its predicate in standard SQL, for databases that have partial indexes."""

    name: str
    table: str
    columns: tuple[str, ...]
    where: str = ""


def added_indexes(inbox: Inbox) -> tuple[TableIndex, ...]:
    """Return the indexes that schema upgrades have added to the tables of `inbox`."""
    indexes = []
    for declared in (index for upgrade in inbox.upgrades for index in upgrade.indexes):
        table = inbox.table_for(declared.table)
        if table is None:
            continue
        on_markers = declared.table in (TableRole.MARKERS, TableRole.CLAIMS)
        optional = inbox.optional_columns if on_markers else inbox.added_columns(table)
        names = {field: name for field, name in asdict(table).items() if isinstance(name, str)}
        names |= {column.field: column.column for column in optional}
        quoted = {field: '"' + name.replace('"', '""') + '"' for field, name in names.items()}
        # The inbox's name never changes, so renaming the table does not have to rename the index.
        preferred = shorten(f"ix_{snake_case(inbox.name)}_{declared.suffix}")
        indexes.append(
            TableIndex(
                name=unused_name(preferred, (*inbox.spec_objects, *inbox.table.avoided_names)),
                table=table.name,
                columns=tuple(names[field] for field in declared.fields),
                where=declared.where.format_map(quoted),
            )
        )
    return tuple(indexes)


def indexes_only_in(one: Inbox, other: Inbox) -> tuple[TableIndex, ...]:
    """Return the added indexes that `one` has and `other` lacks."""
    known = {index.name for index in added_indexes(other)}
    return tuple(index for index in added_indexes(one) if index.name not in known)


def outbox_index(table: OutboxTable, *, partial: bool) -> TableIndex:
    """Return the index that finds a key's failed messages. Unless it is partial, `failed` keeps them together."""
    if partial:
        return TableIndex(table.index, table.name, ("aggregateid", "retry_at"), '"retry_at" IS NOT NULL')
    return TableIndex(table.index, table.name, ("failed", "aggregateid"))
