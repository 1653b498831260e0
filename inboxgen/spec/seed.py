"""Validates the `seed` section."""

import re

from inboxgen.model import KeyColumn, Table
from inboxgen.model.seed import Seed
from inboxgen.spec import shape
from inboxgen.spec.report import Report
from inboxgen.spec.tables import identifier

_QUOTED = re.compile(r"""'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]""")


def seed(spec: shape.Spec, report: Report, table: Table, key: tuple[KeyColumn, ...]) -> Seed | None:
    """Validate and return the source of the inbox's first markers, if the spec has one."""
    settings = spec.seed
    if settings is None:
        return None
    _check_source(settings, report, table)
    _check_expressions(report)
    expressions = {identifier(name): sql.strip() for name, sql in settings.key.items()}
    fields = [column.field for column in key]
    required = {column.field for column in key if not column.default}
    is_complete = required <= expressions.keys() <= set(fields)
    if not (is_complete or report.is_invalid("key") or report.is_invalid("seed", "key")):
        what = f"`seed.key` has {', '.join(settings.key)}, but the key columns are {', '.join(fields)}"
        report.key(("seed", "key"), "E395", what, fix="give one expression for each key column")
    return Seed(
        table=settings.table,
        schema=settings.schema_ or "",
        page_by=(settings.page_by,) if isinstance(settings.page_by, str) else tuple(settings.page_by),
        key=tuple((field, expressions[field]) for field in fields if field in expressions),
        consumer=settings.consumer.strip(),
        processed=settings.processed.strip(),
        time=(settings.time or "").strip(),
    )


def _check_source(settings: shape.Seed, report: Report, table: Table) -> None:
    if settings.table.casefold() == table.name.casefold() and settings.schema_ == table.schema:
        what = f"`seed.table: {settings.table}` is also the name of the inbox table"
        report.value(("seed", "table"), "E395", what, fix="give the new inbox another name with the top-level `table`")
    if table.per_tenant and settings.schema_:
        report.key(
            ("seed", "schema"),
            "E395",
            "`seed.schema` cannot be combined with `schema: per-tenant`",
            "every tenant would get the markers of the same table",
            "remove it to read each tenant's own table; for a shared table, create a view in each tenant's schema",
        )


def _check_expressions(report: Report) -> None:
    for loc, sql in report.scalars.items():
        is_expression = loc[:2] in {("seed", name) for name in ("key", "consumer", "time", "processed")}
        if is_expression and sql and isinstance(sql, str) and not _is_one_expression(sql):
            report.value(
                loc,
                "E395",
                f"`{loc[-1]}` is not a single SQL expression",
                "it becomes part of a larger query",
                "close all quotes and parentheses, and remove semicolons and SQL comments",
            )


def _is_one_expression(sql: str) -> bool:
    code = _QUOTED.sub("_", sql)
    if not code.strip() or re.search(r"""[;'"`]|--|/\*""", code):
        return False
    depth = 0
    for parenthesis in re.findall(r"[()]", code):
        depth += 1 if parenthesis == "(" else -1
        if depth < 0:
            return False
    return depth == 0
