"""Registers a table with Citus. Revisions contain this SQL, so it must not change."""

from ..templates import text

IS_INSTALLED = "EXISTS (SELECT FROM pg_extension WHERE extname = 'citus')"


def is_registered(table_oid: str) -> str:
    """Return the condition that Citus manages a table.

    Unlike pg_dist_partition, it also works without Citus.
    """
    return (
        "EXISTS (SELECT FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid\n"
        f"        WHERE tgrelid = {table_oid} AND proname = 'citus_truncate_trigger')"
    )


def add_to_metadata(table: str, id_column: str, condition: str = "") -> str:
    """Register a table that stays on the coordinator, unless `condition` is false.

    Citus re-creates the table without its comment, and restarts its identity column.
    This restores both.
    """
    sequence = f"pg_get_serial_sequence({text(table)}, {text(id_column)})"
    skip = f"    IF NOT ({condition}) THEN RETURN; END IF;\n" if condition else ""
    return f"""\
DO $inbox$
DECLARE
    description text := obj_description(to_regclass({text(table)}), 'pg_class');
    last_id bigint;
BEGIN
{skip}    LOCK TABLE {table};
    last_id := nextval({sequence});
    PERFORM citus_add_local_table_to_metadata({text(table)});
    PERFORM setval({sequence}, last_id);
    EXECUTE {text(f"COMMENT ON TABLE {table} IS ")} || quote_nullable(description);
END
$inbox$"""
