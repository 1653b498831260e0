"""An application that owns its transactions. The same synchronous test code drives the sync and the async package."""

import asyncio
import re
from contextlib import contextmanager
from uuid import uuid4

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, async_session, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column
from sqlalchemy.util import await_only, greenlet_spawn

from tests.support.generated import SYNC, generated

SPEC = SYNC + "transaction: caller\nretention: 30d\n"
RACE_TIMEOUT = 60


def with_one_dialect(spec, dialect):
    return re.sub(r"dialects: .*", f"dialects: [{dialect}]", spec)


class Base(DeclarativeBase):
    pass


class Entry(Base):
    __tablename__ = "entry"
    message: Mapped[str] = mapped_column(sa.String(40), primary_key=True)
    name: Mapped[str] = mapped_column(sa.String(40), primary_key=True)


class Setting(Base):
    """A table that nothing writes to, so that reading it at SERIALIZABLE blocks nobody."""

    __tablename__ = "setting"
    id: Mapped[int] = mapped_column(primary_key=True)


class Rejected(Exception):
    """An error in the application's own code."""


class _AsyncContext:
    def __init__(self, context):
        self.context = context

    def __enter__(self):
        return await_only(self.context.__aenter__())

    def __exit__(self, *error):
        return await_only(self.context.__aexit__(*error))


class Application:
    """One new message, and a driver for the database of the engine `observer`."""

    def __init__(self, observer, drivername, is_async, spec=SPEC):
        self.observer = observer
        self.database = observer.dialect.name
        self.url = observer.url.set(drivername=drivername)
        self.is_async = is_async
        # A package for one dialect has simpler statements and guards, so each form gets half of the drivers.
        self.package = generated(spec + "api: async\n" if is_async else with_one_dialect(spec, self.database))
        self.message = uuid4().hex

    def run(self, function):
        """Call `function` where it can use the driver."""
        return asyncio.run(greenlet_spawn(function)) if self.is_async else function()

    @contextmanager
    def session(self, **options):
        if self.database == "sqlite":
            options["connect_args"] = {"timeout": 60}
        if self.is_async:
            owner = AsyncSession(create_async_engine(self.url, **options))
            session = owner.sync_session
        else:
            session = Session(sa.create_engine(self.url, **options))
        try:
            with session:
                yield session
        finally:
            session.bind.dispose()

    def entered(self, context):
        """Adapt a context manager of the application's API, sync or async, to a plain `with` statement."""
        return _AsyncContext(context) if self.is_async else context

    def block(self, session, consumer="credit"):
        deduplicate = getattr(self.package, f"deduplicate_{consumer}")
        key = self.package.MessageKey(message_id=self.message)
        return self.entered(deduplicate(async_session(session) or session, key))

    def claim(self, session, consumer="credit"):
        claim = getattr(self.package, f"claim_{consumer}")
        key = self.package.MessageKey(message_id=self.message)
        return await_only(claim(async_session(session), key)) if self.is_async else claim(session, key)

    def add(self, session, name):
        entry = Entry(message=self.message, name=name)
        session.add(entry)
        return entry

    def insert(self, session, name):
        session.execute(sa.insert(Entry).values(message=self.message, name=name))

    def deliver(self, session, name="effect"):
        with self.block(session) as is_new:
            if is_new:
                self.add(session, name)
        return is_new

    def committed(self):
        """Return the names of the message's entries and the consumers of its markers."""
        marker = self.package.Marker
        with self.observer.connect() as connection:
            entries = connection.scalars(sa.select(Entry.name).where(Entry.message == self.message)).all()
            markers = connection.scalars(sa.select(marker.consumer).where(marker.message_id == self.message)).all()
        return {*entries, *markers}
