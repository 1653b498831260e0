"""Applies --schema to the SQL that ignores a schema map, such as `text()`."""

from contextlib import closing
from functools import partial

from sqlalchemy import Connection, Engine, event
from sqlalchemy.engine.interfaces import DBAPIConnection
from sqlalchemy.pool import ConnectionPoolEntry, PoolResetState

from ..support.command_results import UsageError
from ..support.dialects import dialect_name

# In a pooled connection's `info`: its database before the first USE of this checkout.
_FORMER_DATABASE = "inbox_former_database"
_VERBATIM = {"no_parameters": True}  # A % in a name is not a placeholder.


def select_in_each_transaction(
    engine: Engine, schema: str, *, runs_handlers: bool
) -> None:
    """Make `schema` the default in the transactions of `engine`.

    Other engines that share its pool keep their default. Raises UsageError if a
    handler would run on SQL Server, where a transaction cannot select a schema.
    """
    dialect = dialect_name(engine.dialect)
    if dialect == "postgresql":
        event.listen(engine, "begin", partial(_prepend_to_search_path, schema))
    elif dialect in ("mysql", "mariadb"):
        event.listen(engine, "begin", partial(_use_database, schema))
        event.listen(engine, "reset", _restore_database)
    elif runs_handlers:
        raise UsageError(
            "--schema cannot redirect a handler's textual SQL on SQL Server, so that "
            "SQL would reach another tenant's tables. Omit --schema, and use a "
            "connection whose default schema is the tenant's."
        )


def _prepend_to_search_path(schema: str, connection: Connection) -> None:
    # A SELECT would keep the application from setting the isolation level.
    path: str = connection.exec_driver_sql("SHOW search_path").scalar_one()
    rest = f", {path}" if path.strip('"') else ""  # for shared tables and extensions
    name = _quote(schema, '"')
    statement = f"SET LOCAL search_path TO {name}{rest}"
    connection.exec_driver_sql(statement, execution_options=_VERBATIM)


def _use_database(database: str, connection: Connection) -> None:
    if _FORMER_DATABASE not in connection.info:
        former = connection.exec_driver_sql("SELECT DATABASE()").scalar()
        connection.info[_FORMER_DATABASE] = former
    statement = f"USE {_quote(database, '`')}"
    connection.exec_driver_sql(statement, execution_options=_VERBATIM)


def _restore_database(
    connection: DBAPIConnection, entry: ConnectionPoolEntry, state: PoolResetState
) -> None:
    """Undo USE, which outlasts a transaction. If this fails, the pool disconnects."""
    if state.terminate_only:
        return
    # Without a database, the application can only have used qualified names.
    if former := entry.info.pop(_FORMER_DATABASE, None):
        with closing(connection.cursor()) as cursor:
            cursor.execute(f"USE {_quote(former, '`')}")


def _quote(name: str, mark: str) -> str:
    return mark + name.replace(mark, mark * 2) + mark
