"""Moves one of the application's sessions to another engine or connection."""

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, AsyncSession


def rebind(session: AsyncSession, bind: AsyncEngine | AsyncConnection) -> None:
    """Send all statements of a new session to `bind`."""

    def get_bind(*_args: object, **_kwargs: object) -> object:
        if isinstance(bind, AsyncConnection):
            return bind.sync_connection
        return bind.sync_engine

    session.bind = bind
    # A subclass such as Flask-SQLAlchemy's chooses an engine regardless of `bind`.
    vars(session.sync_session)["get_bind"] = get_bind
