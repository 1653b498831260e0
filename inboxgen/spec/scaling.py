"""Validates `table.partition` and `table.distribute`."""

from collections.abc import Mapping
from dataclasses import replace

from inboxgen.model import Dialect, Table
from inboxgen.model.table import Distribution, Partitioning
from inboxgen.spec import shape
from inboxgen.spec.report import Report

# Citus appends the shard id to an index name. It abbreviates a longer name, which the classifier could not identify.
_MAX_DISTRIBUTED_KEY_BYTES = 54
_TIME_UNITS = ("time", "date", "hour", "day", "week", "month", "year")


def with_scaling(table: Table, spec: shape.Spec, report: Report, key_columns: Mapping[str, str]) -> Table:
    """Add the partitioning or distribution to `table`. `key_columns` maps spec names to database names."""
    settings = spec.table
    if not isinstance(settings, shape.Table):
        return table
    if settings.partition and settings.distribute:
        report.key(
            ("table", "distribute"),
            "E392",
            "`partition` and `distribute` cannot be combined",
            "Citus already splits a distributed table into shards by hash",
            "keep `partition` for one server, or `distribute` for a Citus cluster",
        )
    elif settings.partition:
        _check_dialects(spec, report, "partition")
        column = _hash_column(table, report, "partition", settings.partition.by, key_columns)
        return replace(table, partitioning=Partitioning(column, settings.partition.count))
    elif settings.distribute:
        _check_dialects(spec, report, "distribute")
        _check_key_name(table, report)
        column = _hash_column(table, report, "distribute", settings.distribute.by, key_columns)
        colocate_with = settings.distribute.colocate_with or ""
        _check_colocated_table(table, report, colocate_with)
        return replace(table, distribution=Distribution(column, colocate_with))
    return table


def _hash_column(table: Table, report: Report, option: str, name: str, key_columns: Mapping[str, str]) -> str:
    if name in key_columns or report.is_invalid("key"):
        return key_columns.get(name, name)
    what = f"`{option}.by` must be a column of the message key, got `{name}`"
    why = "uniqueness is enforced within one partition or shard, so every delivery of a message must reach the same one"
    fix = f"set `by` to {' or '.join(key_columns)}"
    if name in ("received_at", "processed_at", table.received_at, table.processed_at, *_TIME_UNITS):
        what = f"the inbox cannot be split by time (`{option}.by: {name}`)"
        why = "the unique key would have to include the time, so a later redelivery would be processed again"
        fix += "; `purge` deletes expired markers"
    report.value(("table", option, "by"), "E391", what, why, fix)
    return name


def _check_dialects(spec: shape.Spec, report: Report, option: str) -> None:
    if Dialect.POSTGRESQL not in spec.dialects and not report.is_invalid("dialects"):
        report.key(
            ("table", option),
            "E392",
            f"`{option}` has no effect without postgresql in `dialects`",
            "the other databases always get an ordinary table",
            f"add postgresql to `dialects`, or remove `{option}`",
        )


def _check_key_name(table: Table, report: Report) -> None:
    if len(table.dedup_key.encode()) > _MAX_DISTRIBUTED_KEY_BYTES:
        report.key(
            ("table", "distribute"),
            "E392",
            f"the name of the unique key, `{table.dedup_key}`, is too long for a distributed table",
            "Citus would abbreviate it on the shards, and errors could no longer be attributed to this key",
            f"set a name of at most {_MAX_DISTRIBUTED_KEY_BYTES} bytes in `names: {{dedup_key: ...}}`",
        )


def _check_colocated_table(table: Table, report: Report, name: str) -> None:
    parts = name.split(".")
    own_name = f"{table.schema}.{table.name}" if table.schema else table.name
    if name and (len(parts) > 2 or not all(parts) or name == own_name or set(name) & set("%:?\\${}")):
        report.value(
            ("table", "distribute", "colocate_with"),
            "E392",
            f"`colocate_with` must name another table, got `{name}`",
            fix="write the distributed table that the handlers change, as `accounts` or `billing.accounts`",
        )
