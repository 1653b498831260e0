# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Reports a missing table at startup, before a provider has to resend an event."""

from functools import partial
from logging import Logger

import sqlalchemy as sa
from sqlalchemy import Connection, exc

from ..claims.classifier import Fault
from ..claims.errors import AtomicityError
from ..inbox.definition import InboxDefinition
from ..sessions.factories_sync import Factory, open_session
from ..support.text import describe, printable, with_grantee
from ..tables.declared import declared_tables
from .flavor_sync import run_within

_TIMEOUT_SECONDS = 5


def check_tables(inbox: InboxDefinition, sessions: Factory, log: Logger) -> bool:
    """Log any problem, and return False if the database did not respond in time.

    Nothing is raised: the application's other routes may work without the inbox.
    There is no check if all sessions share one connection, with `schema: per-tenant`,
    in a mounted FastAPI sub-application, or on Flask with `app.context`. Flask's
    commands run it too, so the `flask db upgrade` that creates a table logs it first.
    """
    try:
        # This imports the factory. Another thread could not, while this one is still
        # importing the application.
        if not _has_own_connection(inbox, sessions):
            return True
    except AtomicityError as error:
        log.error("events get status 503: %s", error)
        return True
    except Exception as error:  # The application may configure its sessions later.
        log.info("cannot check the inbox's tables: %s", describe(error))
        return True
    try:
        run_within(_TIMEOUT_SECONDS, partial(_read_tables, inbox, sessions, log))
    except TimeoutError:
        log.warning(
            "skipping the startup checks: the database did not respond in %s seconds",
            _TIMEOUT_SECONDS,
        )
        return False
    except Exception as error:
        log.warning("cannot check the inbox's tables: %s", describe(error))
    return True


def _has_own_connection(inbox: InboxDefinition, sessions: Factory) -> bool:
    """Return False if sessions share a connection, as tests and in-memory SQLite do."""
    with open_session(inbox, sessions) as session:
        bind = inbox.bind_of(session)
    return isinstance(bind, sa.Engine) and isinstance(
        bind.pool, sa.QueuePool | sa.NullPool
    )


def _read_tables(inbox: InboxDefinition, sessions: Factory, log: Logger) -> None:
    with open_session(inbox, sessions) as session:
        try:
            connection = session.connection(bind_arguments=dict(inbox.bind))
            _log_missing_table(inbox, connection, log)
        finally:
            # A server that forks next would keep it open, and never use it.
            session.invalidate()


def _log_missing_table(
    inbox: InboxDefinition, connection: Connection, log: Logger
) -> None:
    for table in declared_tables(inbox.marker):
        no_rows = sa.select(sa.text("1")).select_from(table).where(sa.false())
        try:
            connection.execute(no_rows)
        except exc.DBAPIError as error:
            if inbox.classifier.diagnose(error) is not Fault.UNDEPLOYED:
                raise
            # PostgreSQL's further lines quote the statement.
            reason = str(error.orig).partition("\n")[0].rstrip(".")
            log.error(
                "the table %s is missing or unreadable, so events get status 503: %s. "
                "If create_all() builds the database, first call the inbox's "
                "models.include_in_create_all(metadata). Otherwise apply its "
                "migrations, as with `alembic upgrade head`, and its grants. %s",
                table.fullname,
                printable(reason),
                with_grantee(inbox.backend(connection.dialect).database.grants),
            )
            return
