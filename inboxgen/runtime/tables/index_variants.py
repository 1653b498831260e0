"""Lets a model declare an index whose columns differ by database."""

import sqlalchemy as sa
from sqlalchemy import event

from ..support.dialects import dialect_name


def choose_index_by_database(model: sa.Table, *, default: str) -> None:
    """Keep only the variant for the database that creates or reflects the table.

    Each index of `model` names its databases in `info["dialects"]`. `Index.ddl_if()`
    is not enough, because Alembic's autogenerate ignores it.
    """
    variants = set(model.indexes)

    def choose(dialect: str) -> None:
        for index in variants:
            if dialect in index.info["dialects"]:
                model.indexes.add(index)
            else:
                model.indexes.discard(index)

    def on_create(_table: sa.Table, connection: sa.Connection, **_: object) -> None:
        choose(dialect_name(connection.dialect))

    def on_reflect(inspector: sa.Inspector, table: sa.Table, _column: object) -> None:
        if table.name == model.name:
            choose(dialect_name(inspector.dialect))

    choose(default)
    event.listen(model, "before_create", on_create)
    event.listen(sa.Table, "column_reflect", on_reflect)
