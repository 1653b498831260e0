"""The statements that register the inbox's tables with Citus.

Citus uses two-phase commit only for tables in its metadata. A table outside it commits separately from the handler's
writes to distributed tables, so every table of the inbox must be registered.

A connection's `lock_timeout` does not reach the worker nodes, so it must be set for the role. That setting also limits
how long a revision's index build waits for older transactions. After a timeout, the revision can run again.

Lock files hash the text of the statements that `distribute` returns, so it must not change.
"""

from inboxgen.dialects.database import Database
from inboxgen.dialects.layout import exists
from inboxgen.dialects.literals import text
from inboxgen.dialects.postgresql.blocks import block, refuse_if
from inboxgen.dialects.steps import Check
from inboxgen.model import Inbox, SideTable, VersionTable
from inboxgen.runtime.operations.probe.postgresql.citus import IS_INSTALLED, add_to_metadata, is_registered

WHY_REGISTER = "-- Citus commits atomically only with the tables that it manages."


def colocated_table(inbox: Inbox, database: Database) -> str:
    """Return the quoted name of the `colocate_with` table, or "" if the spec has none."""
    name = inbox.table.distribution.colocate_with if inbox.table.distribution else ""
    return ".".join(map(database.quoted, name.split("."))) if name else ""


def preconditions(inbox: Inbox, database: Database) -> tuple[Check, ...]:
    """Return the checks that the cluster can hold the distributed table."""
    if not inbox.table.distribution:
        return ()
    no_citus = Check(
        "no_citus",
        f"SELECT WHERE NOT {IS_INSTALLED}",
        "table.distribute requires Citus. Run CREATE EXTENSION citus and add the worker nodes first.",
    )
    no_coordinator = Check(
        "no_coordinator",
        "SELECT FROM pg_dist_node HAVING min(groupid) > 0",
        "The coordinator is not in the Citus metadata. Call citus_set_coordinator_host first.",
    )
    return (no_citus, no_coordinator, *colocation_checks(inbox, database))


def colocation_checks(inbox: Inbox, database: Database) -> tuple[Check, ...]:
    """Return the check that the markers can be co-located with the `colocate_with` table, if the spec has one."""
    column = inbox.distribution_column
    other = colocated_table(inbox, database)
    if column is None or not other:
        return ()
    types = ("text", "varchar") if inbox.colocates_by_text else (database.catalog_type(column.type),)
    find_column = (
        "SELECT FROM pg_dist_partition JOIN pg_attribute ON attrelid = logicalrelid\n"
        f"WHERE logicalrelid = to_regclass({text(other)}) AND partmethod = 'h'\n"
        "AND attname = column_to_column_name(logicalrelid, partkey)\n"
        f"AND atttypid IN ({', '.join(f'to_regtype({text(name)})' for name in types)})\n"
        "AND attcollation NOT IN (SELECT oid FROM pg_collation WHERE NOT collisdeterministic)"
    )
    collation = " with a deterministic collation" if inbox.colocates_by_text else ""
    advice = (
        f"The colocate_with table must be distributed by a column of type {' or '.join(types)}{collation}, like "
        f"{column.column}. Distribute it first, or correct the spec and run inboxgen new SPEC --amend."
    )
    return (Check("other_distribution", f"SELECT WHERE NOT {exists(find_column)}", advice),)


def distribute(inbox: Inbox, database: Database) -> list[str]:
    """Distribute the marker table and register the side tables, if the spec has `distribute`."""
    statements = [*match_text_type(inbox, database), *distribute_markers(inbox, database)]
    for side_table in inbox.side_tables:
        statements += register_side_table(inbox, side_table, database)
    return statements


def match_text_type(inbox: Inbox, database: Database) -> list[str]:
    """Give a string column the type and collation of the co-located table's, as Citus requires.

    Deterministic collations all compare bytes for equality.
    """
    column = inbox.distribution_column
    if column is None or not inbox.colocates_by_text:
        return []
    alter = f"ALTER TABLE {database.table_name(inbox)} ALTER COLUMN {database.quoted(column.column)} TYPE "
    return [f"""\
DO $inbox$
BEGIN
    EXECUTE {text(alter)} || (
        SELECT CASE atttypid WHEN 'text'::regtype THEN 'text' ELSE 'varchar({column.type.length})' END
            || ' COLLATE ' || attcollation::regcollation
        FROM pg_dist_partition JOIN pg_attribute ON attrelid = logicalrelid
        WHERE logicalrelid = to_regclass({text(colocated_table(inbox, database))}) AND partmethod = 'h'
        AND attname = column_to_column_name(logicalrelid, partkey)
    );
END
$inbox$"""]


def distribute_markers(inbox: Inbox, database: Database) -> list[str]:
    """Distribute the marker table, if the spec has `distribute`."""
    column = inbox.distribution_column
    if column is None:
        return []
    return [_distribute_table(database.table_name(inbox), column.column, colocated_table(inbox, database))]


def register_side_table(inbox: Inbox, side_table: SideTable, database: Database) -> list[str]:
    """Distribute the entity versions. Dead letters are few, so they stay on the coordinator."""
    if not inbox.table.distribution:
        return []
    table = database.in_schema(inbox.table, side_table.name)
    if isinstance(side_table, VersionTable):
        return [_distribute_table(table, side_table.entity)]
    return [add_to_metadata(table, side_table.id, f"NOT {is_registered(f'to_regclass({text(table)})')}")]


def abort_rename(table: str) -> str:
    """Abort a rename if the table was registered without the spec, so that `inboxgen new` could not reject it."""
    message = (
        "Citus cannot write through the view that a rename needs. Restore the names, and run inboxgen new SPEC --amend."
    )
    return block(refuse_if(is_registered(f"to_regclass({text(table)})"), message))


def _distribute_table(table: str, column: str, colocate_with: str = "") -> str:
    return f"""\
DO $inbox$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_dist_partition WHERE logicalrelid = to_regclass({text(table)})
        AND partmethod = 'h') THEN
        PERFORM create_distributed_table({text(table)}, {text(column)},
            colocate_with => {text(colocate_with or "none")});
        PERFORM truncate_local_data_after_distributing_table({text(table)});
    END IF;
END
$inbox$"""
