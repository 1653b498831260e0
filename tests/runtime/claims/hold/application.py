"""An application that delivers messages through one driver, on a pool of one connection.

A message's work is a function of a sync session. With an async driver, the delivery is ordinary async code that passes
the work to `run_sync`, and the test runs in a greenlet. So one test covers both APIs.
"""

import inspect
from contextlib import contextmanager
from typing import NamedTuple

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_session, async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker
from sqlalchemy.util import await_only

from tests.runtime.claims.hold.packages import package
from tests.runtime.claims.hold.tables import NOTHING, Stored

BLOCK = "block"  # `claim_*` inside `with session.begin():`
CONSUME = "consume"
BATCH = "batch"  # `claim_*_batch` with one message, inside `with session.begin():`
EXPLICIT = "explicit"  # `claim_*` without a block, and then `session.commit()`
GUARDED_FORMS = (BLOCK, CONSUME, BATCH)

RETURNED = "returned"
ONE_CONNECTION = {"pool_size": 1, "max_overflow": 0, "pool_timeout": 20}
_WRITE = sa.text("INSERT INTO work VALUES (:part)")


class Result(NamedTuple):
    """How each attempt ended, as `RETURNED` or the name of an exception, and what was stored after the last one."""

    attempts: tuple[str, ...]
    work: str
    markers: int


def write(db, part="a"):
    db.execute(_WRITE, {"part": part})


def sql(db, statement):
    return db.connection().exec_driver_sql(statement)


def driver_of(db):
    return db.connection().connection.driver_connection


def awaited(result):
    return await_only(result) if inspect.isawaitable(result) else result


def fail(_db=None):
    raise TimeoutError("a temporary failure")


def new_engine(url, is_async, **options):
    options = ({} if "poolclass" in options else ONE_CONNECTION) | options
    return create_async_engine(url, **options) if is_async else sa.create_engine(url, **options)


class Application:
    """`engine` is always the sync one. `sessions` creates sessions of the driver's own API."""

    def __init__(self, driver, runtime, tables, shared_engine, spec, loop):
        self.driver = driver
        self.runtime = runtime
        self.tables = tables
        self.stored = tables.stored
        self.spec = spec
        self.loop = loop
        self.is_async = shared_engine.dialect.is_async
        self.engines = []
        self._use(shared_engine)

    @property
    def caller(self):
        return package(self.runtime, "caller", "async" if self.is_async else "sync", **self.spec)

    @property
    def managed(self):
        return package(self.runtime, "managed", "async" if self.is_async else "sync", **self.spec)

    def package_of(self, form):
        return self.managed if form == CONSUME else self.caller

    def connect(self, url=None, **options):
        """Change to an engine that no other test uses, which may therefore get listeners and settings."""
        self._use(new_engine(url or self.engine.url, self.is_async, **options))
        return self.engine

    def _use(self, engine):
        self.engine = engine.sync_engine if self.is_async else engine
        self.sessions = async_sessionmaker(engine) if self.is_async else sessionmaker(engine)
        self.engines.append(self.engine)

    def key(self, message="1"):
        return self.caller.MessageKey(message_id=message)

    def claim(self, db, message="1"):
        return awaited(self.caller.claim_credit(async_session(db) or db, self.key(message)))

    @contextmanager
    def session(self):
        """Open a session, and yield the sync one."""
        with self.entered(self.sessions()) as db:
            yield db.sync_session if self.is_async else db

    @contextmanager
    def begin(self):
        """Open a session and its `begin()` block, and yield the sync session."""
        with self.entered(self.sessions.begin()) as db:
            yield db.sync_session if self.is_async else db

    def deduplicate(self, db, message="1"):
        return self.entered(self.caller.deduplicate_credit(async_session(db) or db, self.key(message)))

    def batch(self, db, messages):
        pairs = [(self.key(message), message) for message in messages]
        return self.entered(self.caller.claim_credit_batch(async_session(db) or db, pairs))

    @contextmanager
    def service(self, db, form=BLOCK):
        with self.entered(self.package_of(form).service_session(async_session(db) or db, self.sessions)) as inner:
            yield inner.sync_session if self.is_async else inner

    def entered(self, context):
        return _AsyncContext(context) if self.is_async else context

    def deliver(self, form=BLOCK, work=write, message="1", sessions=None):
        """Deliver a message once. The sender acknowledges it if this returns."""
        return awaited(self.delivery(form, work, message, sessions))

    def delivery(self, form, work, message="1", sessions=None):
        """Do the same, but return the coroutine of an async delivery."""
        inbox = self.package_of(form)
        sessions = sessions or self.sessions
        key = inbox.MessageKey(message_id=message)
        if form == CONSUME:
            return inbox.consume_credit(sessions, key, {"work": work})
        return (_claim_async if self.is_async else _claim)(inbox, form, sessions, key, work)

    def send(self, form, *works):
        """Act as a sender, which tries again until a delivery returns. Each attempt runs the next of `works`."""
        attempts = []
        for work in works:
            try:
                self.deliver(form, work)
            except Exception as error:
                attempts.append(type(error).__name__)
            else:
                attempts.append(RETURNED)
                break
        return Result(tuple(attempts), *self.stored())

    def fail_once(self):
        """Deliver a message whose work fails, and check that the sender gets that error."""
        with pytest.raises(TimeoutError, match="a temporary failure"):
            self.deliver(BLOCK, lambda db: (write(db), fail()), "fails")

    def check_rejected(self, work, match=None):
        """Check that a handler with this work raises `AtomicityError`, and stores nothing."""
        with pytest.raises(self.managed.AtomicityError, match=match) as raised:
            self.deliver(CONSUME, work)
        assert raised.type is self.managed.AtomicityError
        assert self.stored() == NOTHING

    def check_processed(self, work, stored="a"):
        """Check that a handler with this work is reported as processed, and stores it with a marker."""
        assert self.deliver(CONSUME, work).outcome.name == "PROCESSED"
        assert self.stored() == (stored, 1)

    def check_redelivery(self, form=CONSUME):
        """Check that the message of a rejected delivery is processed next time, and is a duplicate after that."""
        for outcome in ("PROCESSED", "DUPLICATE"):
            handled = self.deliver(form)
            if form == CONSUME:
                assert handled.outcome.name == outcome
            assert self.stored() == ("a", 1)

    def check_next_use(self):
        """Check that the pooled connection commits an unrelated write and a new message, and nothing else."""
        before = self.stored()
        with self.engine.begin() as connection:
            write(connection, "~")
            if self.engine.name == "postgresql":
                cursors = connection.exec_driver_sql("SELECT name FROM pg_cursors WHERE name <> ''").all()
                assert not cursors, f"the connection still has {cursors}"
        self.deliver(BLOCK, lambda db: write(db, "~"), "next")
        after = self.stored()
        assert after == Stored(before.work + "~~", before.markers + 1), f"the next use changed {before} to {after}"


def _claim(inbox, form, sessions, key, work):
    with sessions() as db:
        if form == EXPLICIT:
            if inbox.claim_credit(db, key):
                work(db)
            db.commit()
        elif form == BLOCK:
            with db.begin():
                if inbox.claim_credit(db, key):
                    work(db)
        else:
            with db.begin(), inbox.claim_credit_batch(db, [(key, work)]) as new:
                for item in new:
                    item(db)


async def _claim_async(inbox, form, sessions, key, work):
    async with sessions() as db:
        if form == EXPLICIT:
            if await inbox.claim_credit(db, key):
                await db.run_sync(work)
            await db.commit()
        elif form == BLOCK:
            async with db.begin():
                if await inbox.claim_credit(db, key):
                    await db.run_sync(work)
        else:
            async with db.begin(), inbox.claim_credit_batch(db, [(key, work)]) as new:
                for item in new:
                    await db.run_sync(item)


class _AsyncContext:
    def __init__(self, context):
        self._context = context

    def __enter__(self):
        return await_only(self._context.__aenter__())

    def __exit__(self, *error):
        return await_only(self._context.__aexit__(*error))
