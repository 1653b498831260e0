"""The business tables. Credits have no unique key, so double processing is visible. Order numbers are unique."""

from types import ModuleType
from typing import Any

from sqlalchemy import (
    Column,
    Connection,
    Engine,
    Insert,
    Integer,
    MetaData,
    String,
    Table,
    UniqueConstraint,
    func,
    insert,
    select,
)
from sqlalchemy.schema import CreateSchema

metadata = MetaData()
_INNODB: Any = {"mysql_engine": "InnoDB", "mariadb_engine": "InnoDB"}
# By default, a read on SQL Server waits for uncommitted rows, which a test may be holding.
_COMMITTED_ROWS = "WITH (READPAST)"
credits = Table("credits", metadata, Column("id", Integer, primary_key=True), Column("message", String(200)), **_INNODB)
orders = Table(
    "orders",
    metadata,
    Column("id", Integer, primary_key=True),
    Column("number", String(200), nullable=False),
    UniqueConstraint("number", name="uq_orders_number"),
    **_INNODB,
)
# The control: a typical hand-written inbox without a unique key.
naive = Table(
    "naive_inbox", metadata, Column("id", Integer, primary_key=True), Column("message", String(200)), **_INNODB
)


def create_tables(connection: Connection, package: ModuleType) -> None:
    """Create the inbox of a generated package, and the shop's own tables."""
    if schema := package.Marker.__table__.schema:
        connection.execute(CreateSchema(schema))
    package.models.Base.metadata.create_all(connection)
    metadata.create_all(connection)


def credit(message: str) -> Insert:
    """Return the statement that applies a message's effect."""
    return insert(credits).values(message=message)


def count_credits(engine: Engine, message: str) -> int:
    """Count the message's committed effects."""
    query = select(func.count()).select_from(credits).where(credits.c.message == message)
    with engine.connect() as connection:
        found = connection.scalar(query.with_hint(credits, _COMMITTED_ROWS, "mssql"))
    return int(found or 0)


def count_markers(engine: Engine, package: ModuleType, message: str) -> int:
    """Count the message's committed markers, across all consumers."""
    marker = package.Marker
    query = select(func.count(marker.id)).where(marker.message_id == message)
    with engine.connect() as connection:
        found = connection.scalar(query.with_hint(marker, _COMMITTED_ROWS, "mssql"))
    return int(found or 0)
