# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Runs the inbox's own work, which involves no handler, in short transactions."""

from collections.abc import Callable
from typing import TypeVar

from sqlalchemy import Connection

from ..claims.hold import Hold, hold_of
from ..engines.failover import leaving_read_only_server
from ..inbox.definition import InboxDefinition
from ..sessions.factories_sync import Factory, open_session
from ..sessions.fixtures_sync import fixture_of
from ..sessions.flavor_sync import core_connection
from .restart_sync import forbid_restart, run_restartable

_T = TypeVar("_T")


def in_transaction(
    inbox: InboxDefinition, sessions: Factory, work: Callable[[Connection], _T]
) -> _T:
    """Run `work` in a new transaction on the inbox's database, and commit."""
    if fixture := fixture_of(inbox, sessions):
        return fixture.run_own_work(sessions, work)
    return run_restartable(inbox, sessions, _run_and_commit, inbox, sessions, work)


def _run_and_commit(
    inbox: InboxDefinition, sessions: Factory, work: Callable[[Connection], _T]
) -> _T:
    with open_session(inbox, sessions) as session, session.begin():
        database = inbox.backend(inbox.bind_of(session).dialect).database
        options: dict[str, str] = {}
        if database.has_read_committed:
            options["isolation_level"] = "READ COMMITTED"
        connection = session.connection(
            bind_arguments=dict(inbox.bind), execution_options=options
        )
        inbox.check_can_commit(connection)
        with leaving_read_only_server(inbox, core_connection(connection).engine):
            result = work(connection)
            forbid_restart()
            _confirm_commit(connection, inbox)
            session.commit()
        return result


def _confirm_commit(connection: Connection, inbox: InboxDefinition) -> None:
    """Make the COMMIT raise if a standby has not confirmed it. Any hold does that."""
    if hold_of(connection) is None:
        Hold(inbox, connection)
