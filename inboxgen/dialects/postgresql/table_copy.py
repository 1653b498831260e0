"""Replacing the marker table with a copy, because PostgreSQL cannot partition a table in place.

Everything happens in one transaction under an exclusive lock. A waiting writer then resolves the table's name again,
and finds the copy with every marker.
"""

from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.layout import indented
from inboxgen.dialects.literals import text
from inboxgen.dialects.postgresql import citus
from inboxgen.dialects.postgresql.blocks import block, refuse_if, when
from inboxgen.dialects.postgresql.partitions import Partitions
from inboxgen.model import Inbox, Uniqueness
from inboxgen.model.indexes import added_indexes
from inboxgen.model.partitions import partition_names, partition_prefix, table_prefix
from inboxgen.model.table import IDS_PER_NODE
from inboxgen.names import shorten
from inboxgen.runtime.operations.probe.postgresql.citus import add_to_metadata, is_registered

# A setting that lasts until the transaction ends: whether Citus managed the old table.
_IN_CITUS = "inbox.in_citus"

_OTHER_OBJECTS = """\
SELECT indrelid, 'index ' || relname
FROM pg_index JOIN pg_class ON oid = indexrelid
WHERE NOT indisprimary AND NOT relispartition
AND relname NOT IN ({own_indexes})
UNION SELECT unnest(ARRAY[conrelid, confrelid]), 'foreign key ' || conname
FROM pg_constraint WHERE contype = 'f'
UNION SELECT tgrelid, 'trigger ' || tgname
FROM pg_trigger WHERE NOT tgisinternal
UNION SELECT oid, 'row-level security'
FROM pg_class WHERE relrowsecurity
UNION SELECT attrelid, 'privileges on column ' || attname
FROM pg_attribute WHERE attacl IS NOT NULL AND NOT attisdropped
UNION SELECT attrelid, 'generated column ' || attname
FROM pg_attribute WHERE attgenerated <> ''
UNION SELECT refobjid, replace(
    pg_describe_object(classid, objid, 0), 'rule _RETURN on ', ''
)
FROM pg_depend WHERE refclassid = 'pg_class'::regclass
AND classid = ANY ('{{pg_rewrite,pg_policy,pg_publication_rel}}'::regclass[])"""


def lock_note(old: Inbox, new: Inbox) -> str:
    """Return the deployment note on how long the copy blocks writers."""
    seconds = 30 if old.table.distribution or new.table.distribution else 5
    return (
        f"Writers and readers wait for about {seconds} seconds per million markers. "
        "After a lock timeout (2 seconds), run it again."
    )


def replace_table(old: Inbox, new: Inbox, database: Partitions) -> list[str]:
    """Copy the markers to a table that is partitioned, distributed or ordinary, as `new` specifies."""
    table = database.table_name(old)
    retired = old.with_table_name(shorten(f"{old.table.name}_replaced"))
    source = database.table_name(retired)
    # A table that is already distributed proves that the cluster is set up.
    checks = citus.colocation_checks if old.table.distribution else citus.preconditions
    return [
        *database.guarded(checks(new, database), []),
        f"-- Consumers wait here until the commit, and then use the copy.\nLOCK TABLE {table}",
        _require_complete_copy(old, database),
        f"ALTER TABLE {table} RENAME TO {database.quoted(retired.table.name)}",
        *_free_partition_names(old, new, database),
        *_copy_rows(source, old, new, database),
        _copy_properties(source, table),
        _drop_source(source, new, database),
        *_create_indexes(new, database),
        f"ANALYZE {table}",
        *_register_with_citus(old, new, database),
    ]


def _require_complete_copy(old: Inbox, database: Partitions) -> str:
    """Refuse if the copy would lose rows, or objects that the user added to the table."""
    table = f"{text(database.table_name(old))}::regclass"
    own_indexes = [old.dedup.name, *(index.name for index in added_indexes(old))]
    find_objects = (
        "SELECT string_agg(DISTINCT description, ', ') FROM (\n"
        f"{indented(_OTHER_OBJECTS.format(own_indexes=', '.join(map(text, own_indexes))))}\n"
        ") AS objects (table_oid, description)\n"
        f"WHERE table_oid = {table}\n"
        f"OR table_oid IN (SELECT relid FROM pg_partition_tree({table}))"
    )
    statement = block(
        refuse_if(
            "current_setting('transaction_isolation') <> 'read committed'",
            "A snapshot from before the lock would miss the newest markers. Run this at READ COMMITTED.",
        ),
        when(
            "lost IS NOT NULL",
            f"RAISE USING MESSAGE = {text(f'The copy of {old.table.name} would lose ')} || lost",
            "    || '. Remove each one, and restore it after the migration.';",
        ),
        variables=["-- Objects that the spec does not describe.", f"lost text := (\n{indented(find_objects)}\n);"],
    )
    return fragment("REQUIRE_COMPLETE_COPY", statement)


def _free_partition_names(old: Inbox, new: Inbox, database: Partitions) -> list[str]:
    if not new.table.partitioning:
        return []
    prefix = partition_prefix(f"{table_prefix(old)}_old")
    return [
        "-- A new partition may need this name.\n"
        f"ALTER TABLE {database.in_schema(old.table, name)} RENAME TO {database.quoted(f'{prefix}{number}')}"
        for number, name in enumerate(partition_names(old))
    ]


def _copy_rows(source: str, old: Inbox, new: Inbox, database: Partitions) -> list[str]:
    """Create the new table, without indexes, and fill it."""
    column = old.distribution_column
    if column is None or not old.colocates_by_text:
        return _create_copy(source, new, database)
    interim = old.with_table_name(shorten(f"{old.table.name}_interim"))
    table = database.table_name(interim)
    return [
        *_create_copy(source, interim, database),
        "-- This column has the type of the co-located table.\n"
        "-- Only an ordinary table can change it back, hence two copies.\n"
        f"ALTER TABLE {table} ALTER COLUMN {database.quoted(column.column)} TYPE {database.column_type(column.type)}",
        *_create_copy(table, new, database),
        f"DROP TABLE {table}",
    ]


def _create_copy(source: str, inbox: Inbox, database: Partitions) -> list[str]:
    table = database.table_name(inbox)
    create = (
        "-- LIKE keeps the columns that the spec does not describe.\n"
        f"CREATE TABLE {table} (\n    LIKE {source} INCLUDING ALL EXCLUDING INDEXES EXCLUDING IDENTITY\n)"
    )
    if inbox.table.partitioning:
        create += f" PARTITION BY HASH ({database.quoted(inbox.table.hash_column)})"
    return [create, *database.create_partitions(inbox), f"INSERT INTO {table} SELECT * FROM {source}"]


def _drop_source(source: str, new: Inbox, database: Partitions) -> str:
    """Drop the old table, and continue its ids in the copy. The underscores keep variables apart from columns."""
    table = database.table_name(new)
    id_name = text(new.table.id)
    marker_id = database.quoted(new.table.id)
    statement = block(
        "-- A serial default would still use the sequence of the old table.",
        f"ALTER TABLE {table} ALTER COLUMN {marker_id} DROP DEFAULT;",
        f"DROP TABLE {source};",
        "-- New ids continue after the old ones.",
        f"ALTER TABLE {table} ALTER COLUMN {marker_id} ADD GENERATED BY DEFAULT AS IDENTITY;",
        f"PERFORM setval(pg_get_serial_sequence({text(table)}, {id_name}), _last_id);",
        when(
            "_in_citus",
            "-- Worker nodes assign ids from here on, and will start over.",
            f"UPDATE {table} SET {marker_id} = DEFAULT WHERE {marker_id} >= {IDS_PER_NODE};",
        ),
        f"PERFORM set_config({text(_IN_CITUS)}, _in_citus::text, true);",
        variables=[
            f"_in_citus boolean := {is_registered(f'{text(source)}::regclass')};",
            "_last_id bigint := greatest(",
            f"    nextval(pg_get_serial_sequence({text(source)}, {id_name})),",
            f"    (SELECT max({marker_id}) FROM {source} WHERE {marker_id} < {IDS_PER_NODE}),",
            "    1",
            ");",
        ],
    )
    return fragment("DROP_OLD_TABLE", statement)


def _create_indexes(inbox: Inbox, database: Partitions) -> list[str]:
    table = database.table_name(inbox)
    primary_key = f"PRIMARY KEY ({database.columns(database.primary_key_columns(inbox))})"
    statements = [
        "-- The old table held the names of the indexes until now.\n"
        f"ALTER TABLE {table} ADD CONSTRAINT {database.quoted(inbox.table.primary_key)} {primary_key}"
    ]
    key = database.quoted(inbox.dedup.name)
    columns = database.columns(inbox.dedup.columns)
    if inbox.uniqueness is Uniqueness.INDEX:
        statements.append(f"CREATE UNIQUE INDEX {key} ON {table} ({columns})")
    else:
        statements.append(f"ALTER TABLE {table} ADD CONSTRAINT {key} UNIQUE ({columns})")
    for index in added_indexes(inbox):
        if index.table == inbox.table.name:
            statements.append(f"CREATE INDEX {database.index_definition(inbox, index)}")
    return [*statements, *database.rename_partition_indexes(inbox, inbox.dedup.name)]


def _register_with_citus(old: Inbox, new: Inbox, database: Partitions) -> list[str]:
    """Distribute the copy if the spec says so. Otherwise register it only if the old table was registered."""
    if not new.table.distribution:
        was_in_citus = f"current_setting({text(_IN_CITUS)})::boolean"
        register = add_to_metadata(database.table_name(new), new.table.id, was_in_citus)
        restore = "-- Registering a table resets its comment and its ids."
        return [fragment("KEEP_IN_CITUS", f"{citus.WHY_REGISTER}\n{restore}\n{register}")]
    why_retype = "-- Co-located tables need the same type and collation."
    statements = [f"{why_retype}\n{sql}" for sql in citus.match_text_type(new, database)]
    statements += citus.distribute_markers(new, database)
    if not old.table.distribution:
        for table in new.side_tables:
            statements += database.apply_side_table_layout(new, table)
    return statements


def _copy_properties(source: str, table: str) -> str:
    statement = block(
        "-- LIKE omits the owner, storage parameters, privileges and comment.",
        "FOR item IN",
        "    SELECT oid::regclass AS path, relkind FROM pg_class",
        "    WHERE oid = target OR oid IN (SELECT relid FROM pg_partition_tree(target))",
        "LOOP",
        "    EXECUTE 'ALTER TABLE ' || item.path || ' OWNER TO ' || owner;",
        "    IF item.relkind = 'r' AND storage IS NOT NULL THEN",
        "        EXECUTE 'ALTER TABLE ' || item.path || ' SET (' || storage || ')';",
        "    END IF;",
        "END LOOP;",
        "FOR item IN",
        "    SELECT acl.* FROM pg_class, aclexplode(relacl) AS acl WHERE oid = source",
        "LOOP",
        "    EXECUTE 'GRANT ' || item.privilege_type || ' ON ' || target || ' TO '",
        "        || coalesce(nullif(item.grantee, 0)::regrole::text, 'PUBLIC')",
        "        || CASE WHEN item.is_grantable THEN ' WITH GRANT OPTION' ELSE '' END;",
        "END LOOP;",
        "EXECUTE 'COMMENT ON TABLE ' || target || ' IS '",
        "    || quote_nullable(obj_description(source, 'pg_class'));",
        variables=[
            f"source regclass := {text(source)};",
            f"target regclass := {text(table)};",
            "owner regrole := (SELECT relowner FROM pg_class WHERE oid = source);",
            "storage text := (",
            "    SELECT max(array_to_string(reloptions, ', ')) FROM pg_class",
            "    WHERE oid = source OR oid IN (SELECT relid FROM pg_partition_tree(source))",
            ");",
            "item record;",
        ],
    )
    return fragment("COPY_PROPERTIES", statement)
