"""The table that handlers write to, and the state of the tables at the start of a schedule."""

from functools import cache

import sqlalchemy as sa

EFFECTS = sa.Table(
    "effects",
    sa.MetaData(),
    sa.Column("id", sa.Integer, primary_key=True),
    sa.Column("consumer", sa.String(20)),
    sa.Column("payment", sa.String(40)),
    sa.Column("cents", sa.Integer),
)


def empty_tables(database, package):
    """Empty the package's tables and `EFFECTS`. The first schedule creates them."""
    with database.engine.begin() as connection:
        for table in _create_tables(database, package):
            connection.execute(table.delete())


@cache
def _create_tables(database, package):
    metadata = package.models.Marker.metadata
    metadata.create_all(database.engine)
    EFFECTS.create(database.engine, checkfirst=True)
    return *metadata.tables.values(), EFFECTS
