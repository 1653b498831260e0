"""Use a sync or an async scoped session from synchronous test code."""

import asyncio

from sqlalchemy.ext.asyncio import AsyncEngine, async_scoped_session, async_sessionmaker
from sqlalchemy.orm import scoped_session, sessionmaker
from sqlalchemy.util import await_only


def scoped_like(app, session, scopefunc=None):
    if app.is_async:
        return async_scoped_session(async_sessionmaker(AsyncEngine(session.bind)), scopefunc or asyncio.current_task)
    return scoped_session(sessionmaker(session.bind), scopefunc)


def current(scoped, **options):
    session = scoped(**options)
    return getattr(session, "sync_session", session)


def remove(app, scoped):
    return await_only(scoped.remove()) if app.is_async else scoped.remove()
