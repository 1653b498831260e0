"""Adding a side table to an existing inbox."""

from inboxgen.changes.conflicts import table_conflict
from inboxgen.dialects.ownership import ChecksOwnership
from inboxgen.model import Inbox, SideTable
from inboxgen.model.indexes import TableIndex
from inboxgen.schema import build_side_table, create_side_table


def add_side_table(inbox: Inbox, table: SideTable, database: ChecksOwnership) -> list[str]:
    """Create the table and its indexes, unless they exist. Check `side_table_conflicts` first."""
    statements = database.create_once(inbox, table.name, create_side_table(inbox, table, database.dialect))
    for index in _indexes(inbox, table, database):
        statements += database.index_new_table(inbox, index)
    return [*statements, *database.apply_side_table_layout(inbox, table)]


def side_table_conflicts(inbox: Inbox, table: SideTable, database: ChecksOwnership) -> list[str]:
    """Return the queries for other objects with the names of the table and its indexes."""
    other_table = table_conflict(inbox, build_side_table(inbox, table, database.dialect), database)
    return [other_table, *(database.index_conflict(inbox, index) for index in _indexes(inbox, table, database))]


def _indexes(inbox: Inbox, table: SideTable, database: ChecksOwnership) -> list[TableIndex]:
    return [index for index in database.indexes(inbox) if index.table == table.name]
