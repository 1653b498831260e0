"""Guards a transaction on SQLite."""

from sqlalchemy import Connection

from ..databases.sqlite import SQLite
from . import AtomicityError
from .guard import GuardedDatabase

LIST_DATABASES = "PRAGMA database_list"


class GuardedSQLite(SQLite, GuardedDatabase):
    """SQLite, with the checks of a managed transaction."""

    rolls_back_by_closing = True

    def set_savepoint(self, connection: Connection) -> None:
        """Also check the attached databases, now that the claim has succeeded."""
        super().set_savepoint(connection)
        _check_attached_databases(connection)


def _check_attached_databases(connection: Connection) -> None:
    """Raise AtomicityError if a crash could commit only one of several SQLite files.

    See https://sqlite.org/lang_attach.html.
    """
    # This runs for every delivery, and SQLAlchemy's execution would cost many times as
    # much as the statement, which reads only the connection's memory.
    cursor = connection.connection.cursor()
    try:
        cursor.execute(LIST_DATABASES)
        names = [name for _, name, file in cursor.fetchall() if file]
    finally:
        cursor.close()
    if len(names) <= 1:
        return
    for name in names:
        mode = connection.exec_driver_sql(f'PRAGMA "{name}".journal_mode').scalar()
        if mode == "wal":
            raise AtomicityError(
                f"database {name} has journal_mode=WAL, which commits ATTACHed files "
                "separately. Use a single file or a rollback journal.",
                misconfigured=True,
            )
