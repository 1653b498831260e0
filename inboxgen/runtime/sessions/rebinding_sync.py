# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Moves one of the application's sessions to another engine or connection."""

from sqlalchemy import Connection, Engine
from sqlalchemy.orm import Session


def rebind(session: Session, bind: Engine | Connection) -> None:
    """Send all statements of a new session to `bind`."""

    def get_bind(*_args: object, **_kwargs: object) -> object:
        if isinstance(bind, Connection):
            return bind
        return bind

    session.bind = bind
    # A subclass such as Flask-SQLAlchemy's chooses an engine regardless of `bind`.
    vars(session)["get_bind"] = get_bind
