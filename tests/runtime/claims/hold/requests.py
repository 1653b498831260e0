"""A request that passes its own session to `consume_*`."""

from contextlib import contextmanager

from sqlalchemy.ext.asyncio import async_scoped_session
from sqlalchemy.orm import scoped_session

from tests.runtime.claims.hold.application import CONSUME, awaited, write


class Request:
    """`db` is the sync session, and `given` is what the route passes."""

    def __init__(self, app, given):
        self.app, self.given = app, given
        session = given() if callable(given) else given
        self.db = getattr(session, "sync_session", session)

    def consume(self, work=write, message="1"):
        return self.app.deliver(CONSUME, work, message, self.given).outcome.name


@contextmanager
def request(app, form="session", **options):
    assert app.managed  # Applications import the package before a request begins.

    def new_session():
        return app.sessions(**options)

    if form == "session":
        given = new_session()
    else:
        given = async_scoped_session(new_session, lambda: 1) if app.is_async else scoped_session(new_session)
    try:
        yield Request(app, given)
    finally:
        awaited(given.close())
