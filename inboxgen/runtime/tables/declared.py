"""Tells the inbox's tables from the application's, which can share their metadata."""

from sqlalchemy import Table
from sqlalchemy.orm import DeclarativeBase


def declared_tables(base: type[DeclarativeBase]) -> list[Table]:
    """Return the tables of all models on a base, given the base or one of them."""
    mapped = {mapper.local_table for mapper in base.registry.mappers}
    return [table for table in base.metadata.tables.values() if table in mapped]
