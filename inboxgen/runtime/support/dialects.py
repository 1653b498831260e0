"""Names the database of a dialect that extends one of SQLAlchemy's."""

from sqlalchemy import Dialect

_SUPPORTED = ("mariadb", "mssql", "mysql", "postgresql", "sqlite")


def dialect_name(dialect: Dialect) -> str:
    """Return `dialect.name`, but that of its base for one such as timescaledb."""
    names = (getattr(each, "name", "") for each in (dialect, *type(dialect).__mro__))
    return next((name for name in names if name in _SUPPORTED), dialect.name)
