"""The checks of partitions and Citus. A DBA can introduce either without the spec."""

from collections.abc import Iterator

from ..builder import CheckBuilder
from ..checks import Check
from ..tables import Table, Tables
from ..templates import Template, text
from . import citus
from .catalog import DROP_KEY, OWN_TABLES

_MIGRATE = "Apply the remaining migrations"
# A hash partition holds 1 / modulus of the keys.
_MISSING_PARTITIONS = f"""\
SELECT partrelid::regclass::text, COALESCE(
    string_agg(relname, ', ' ORDER BY length(relname), relname), 'none')
FROM pg_partitioned_table LEFT JOIN pg_inherits ON inhparent = partrelid
LEFT JOIN pg_class ON oid = inhrelid
WHERE partrelid = ANY ({OWN_TABLES}) AND partstrat = 'h'
GROUP BY partrelid HAVING COALESCE(round(sum(
    1 / substring(pg_get_expr(relpartbound, oid) FROM '[0-9]+')::numeric
), 9), 0) < 1"""
_PARTITION_KEYS = f"""\
SELECT relid::text, indexrelid::regclass::text, {DROP_KEY}
FROM pg_partition_tree(to_regclass({{path}}))
JOIN pg_index ON indrelid = relid JOIN pg_class ON oid = indexrelid
WHERE level > 0 AND indisunique AND NOT relispartition"""
_NOT_PARTITIONED = """\
SELECT 'table ' || {table} || ' is not partitioned by ' || {column} WHERE NOT EXISTS (
    SELECT FROM pg_partitioned_table
    JOIN pg_attribute ON attrelid = partrelid AND attnum = partattrs[0]
    WHERE partrelid = to_regclass({path}) AND attname = {column}
)"""
_NOT_DISTRIBUTED = """\
SELECT 'table ' || {table} || ' is not distributed by ' || {column} WHERE NOT EXISTS (
    SELECT FROM pg_dist_partition WHERE logicalrelid = to_regclass({path})
        AND column_to_column_name(logicalrelid, partkey) = {column}
)"""
_NOT_COLOCATED = """\
SELECT {table}, other.logicalrelid::text
FROM pg_dist_partition AS own, pg_dist_partition AS other
WHERE own.logicalrelid = to_regclass({path}) AND own.partmethod = 'h'
    AND other.logicalrelid = to_regclass({other})
    AND own.colocationid <> other.colocationid"""
# Citus does not pass a connection's settings on to the workers, where the claims wait.
_WORKERS_WITHOUT_TIMEOUT = """\
SELECT 'lock_timeout', '0 on ' || nodename || ' port ' || nodeport
FROM run_command_on_workers('SHOW lock_timeout')
WHERE result = '0' AND current_setting('lock_timeout') <> '0'
    AND current_setting('statement_timeout') = '0'"""


def scaling_checks(builder: CheckBuilder) -> Iterator[Check]:
    """Yield the checks for the builder's tables."""
    tables = builder.tables
    for table in tables.all:
        yield _unregistered(table, builder.path(table.name))
    column = text(tables.partitioned_by or tables.distributed_by)
    other = text(".".join(map(builder.quoted, tables.colocate_with)))
    for template in _templates(tables):
        yield builder.fill(template, tables.markers, column=column, other=other)


def _unregistered(table: Table, path: str) -> Check:
    is_registered = citus.is_registered(f"to_regclass({text(path)})")
    query = (
        f"SELECT {text(table.name)}\n"
        f"WHERE {citus.IS_INSTALLED}\n"
        f"    AND NOT {is_registered}"
    )
    if table.id:
        lines = citus.add_to_metadata(path, table.id).splitlines()
        fix = " ".join(line.strip() for line in lines)
    else:
        fix = f"SELECT citus_add_local_table_to_metadata({text(path)})"
    return Check("citus", query, fix)


def _templates(tables: Tables) -> Iterator[Template]:
    yield Template(
        "partition",
        _MISSING_PARTITIONS,
        "Restore the missing one with its rows, and ATTACH it",
    )
    if tables.partitioned_by:
        yield Template("layout", _NOT_PARTITIONED, _MIGRATE)
        yield Template(
            "other-key",
            _PARTITION_KEYS,
            "Finish the interrupted migration, or run {{2}}",
        )
    if tables.distributed_by:
        yield Template(
            "layout",
            f"SELECT 'Citus is missing'\nWHERE NOT {citus.IS_INSTALLED}",
            "CREATE EXTENSION citus",
        )
        yield Template("layout", _NOT_DISTRIBUTED, _MIGRATE)
        yield Template(
            "waiting",
            _WORKERS_WITHOUT_TIMEOUT,
            "ALTER ROLE CURRENT_USER SET lock_timeout = '5s'",
        )
        if tables.colocate_with:
            fix = (
                "SELECT update_distributed_table_colocation({path}, "
                "colocate_with => {other})"
            )
            yield Template("colocation", _NOT_COLOCATED, fix)
