"""Keeps Alembic's autogenerate from dropping or altering what an adopted table has."""

import sqlalchemy as sa
from sqlalchemy import event


def keep_existing_comment(model: sa.Table) -> None:
    """Copy the table's comment to the model whenever Alembic reflects the table."""

    def copy(inspector: sa.Inspector, table: sa.Table, _column: object) -> None:
        if table.name == model.name and inspector.dialect.supports_comments:
            comment = inspector.get_table_comment(table.name, schema=table.schema)
            model.comment = comment["text"]

    event.listen(sa.Table, "column_reflect", copy)


def keep_existing_objects(
    model: sa.Table,
    *,
    id_column: str,
    loose_columns: tuple[str, ...],
    in_any_schema: bool = False,
) -> None:
    """Copy the table's other columns and constraints to the model on reflection.

    The id and the `loose_columns` can have defaults and other types than the model's,
    such as a wider string. `in_any_schema` is for a table that each tenant has.
    """

    def copy(
        inspector: sa.Inspector, table: sa.Table, column: dict[str, object]
    ) -> None:
        default = inspector.default_schema_name
        is_same_schema = (table.schema or default) == (model.schema or default)
        is_inbox = table.name == model.name and (in_any_schema or is_same_schema)
        if not is_inbox or table.metadata.info.get("is_inbox_copy"):
            return
        name = str(column["name"])
        if name in model.c:
            model.c[name].comment = str(column.get("comment") or "") or None
        if name in (id_column, *loose_columns):
            column.update(
                type=model.c[name].type, nullable=model.c[name].nullable, default=None
            )
        if name == id_column:
            metadata = sa.MetaData(info={"is_inbox_copy": True})
            existing = sa.Table(
                table.name, metadata, schema=table.schema, autoload_with=inspector.bind
            )
            _copy_other_columns(existing, model)
            _copy_other_constraints(existing, model)

    event.listen(sa.Table, "column_reflect", copy)


def _copy_other_columns(existing: sa.Table, model: sa.Table) -> None:
    for column in existing.columns:
        if column.name not in model.c:
            copy = sa.Column(
                column.name,
                column.type,
                nullable=column.nullable,
                comment=column.comment,
            )
            copy.server_default = column.server_default
            model.append_column(copy)


def _copy_other_constraints(existing: sa.Table, model: sa.Table) -> None:
    known = {item.name for item in model.indexes} | {
        item.name for item in model.constraints
    }
    for index in existing.indexes:
        if index.name not in known:
            parts = [_index_part(part) for part in index.expressions]
            model.append_constraint(
                sa.Index(
                    _exact(index.name), *parts, unique=index.unique, **index.kwargs
                )
            )
    for item in existing.constraints:
        if item.name in known:
            continue
        if isinstance(item, sa.UniqueConstraint):
            model.append_constraint(
                sa.UniqueConstraint(
                    *item.columns.keys(), name=_exact(item.name), **item.kwargs
                )
            )
        elif isinstance(item, sa.CheckConstraint):
            model.append_constraint(
                sa.CheckConstraint(item.sqltext, name=_exact(item.name))
            )
        elif isinstance(item, sa.ForeignKeyConstraint):
            targets = [element.column for element in item.elements]
            model.append_constraint(
                sa.ForeignKeyConstraint(
                    item.column_keys,
                    targets,
                    name=_exact(item.name),
                    onupdate=item.onupdate,
                    ondelete=item.ondelete,
                    deferrable=item.deferrable,
                    initially=item.initially,
                )
            )


def _exact(name: object) -> str | None:
    """Keep the naming convention of the application's metadata from changing a name."""
    return sa.schema.conv(name) if isinstance(name, str) else None


def _index_part(part: str | sa.ClauseElement) -> str | sa.TextClause:
    if isinstance(part, str | sa.TextClause):
        return part
    if isinstance(part, sa.Column):
        return part.name
    return sa.text(str(part.compile(compile_kwargs={"include_table": False})))
