"""A program that connects, forks, and prints what each process saw. It runs alone, so that its child can really exit.

The arguments are the package, the URL, and the words that choose the situation.
"""

import asyncio
import ctypes
import gc
import importlib
import json
import os
import signal
import sys
from functools import partial

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from sqlalchemy.util import await_only, greenlet_spawn

name, url, *situation = sys.argv[1:]
url = sa.make_url(url)
is_async = url.get_dialect().is_async
if "late import" not in situation:
    importlib.import_module(name)

# With one place, the child waits unless the parent's session gives up its own.
options = {"pool_size": 1, "max_overflow": 0, "pool_timeout": 5, "pool_pre_ping": True}
if "recycle" in situation:
    options["pool_recycle"] = 3600
engine = create_async_engine(url, **options) if is_async else sa.create_engine(url, **options)
sync_engine = getattr(engine, "sync_engine", engine)
new_session = partial(AsyncSession if is_async else Session, engine)
loop = asyncio.new_event_loop()
loop.close = lambda: None  # In the child, this would change the parent's selector.
openers = {}
foreign_uses = []


def run(function, *arguments):
    return loop.run_until_complete(greenlet_spawn(function, *arguments)) if is_async else function(*arguments)


def execute(session, sql):
    return getattr(session, "sync_session", session).execute(sa.text(sql))


def call(result):
    return await_only(result) if is_async else result


@sa.event.listens_for(sync_engine, "connect")
def note_opener(connection, _):
    openers[id(connection)] = os.getpid()


@sa.event.listens_for(sync_engine, "checkout")
@sa.event.listens_for(sync_engine, "close")
def note_use(connection, *_):
    if openers[id(connection)] != os.getpid():
        foreign_uses.append(id(connection))


def ping(connection, send=sync_engine.dialect.do_ping):
    note_use(connection)
    return send(connection)


def deliver(session, part):
    """Return the outcome of a message, or its error."""
    package = importlib.import_module(name)
    key = package.MessageKey(message_id=part)
    try:
        if hasattr(package, "claim_credit"):
            assert call(package.claim_credit(session, key))
        else:
            block = package.deduplicate_credit(session, key)
            assert call(block.__aenter__() if is_async else block.__enter__())
            call((block.__aexit__ if is_async else block.__exit__)(None, None, None))
        execute(session, f"INSERT INTO work VALUES ('{part}')")
        call(session.commit())
        return "processed"
    except package.AtomicityError as error:
        assert error.misconfigured
        return str(error)
    finally:
        call(session.close())


def begin(session):
    """Leave something that only this connection has, and a transaction unless the connection is to be idle."""
    execute(session, "CREATE TEMPORARY TABLE parents (id INTEGER)")
    call(session.commit())
    execute(session, "INSERT INTO parents VALUES (1)")
    if "open" not in situation:
        call(session.commit())


def finish(session):
    rows = execute(session, "SELECT count(*) FROM parents").scalar()
    call(session.commit())
    return rows


sync_engine.dialect.do_ping = ping
inherited = new_session()
run(begin, inherited)
importlib.import_module(name)
# uWSGI forks in C, and so without Python's hooks.
child = ctypes.PyDLL(None).fork() if "no hooks" in situation else os.fork()
signal.alarm(60)
if not child:
    loop = asyncio.new_event_loop()
    sync_engine.pool._recycle = 0 if "recycle" in situation else -1
    outcomes = []
    if "own session" in situation:
        outcomes.append(run(deliver, new_session(), "a"))
    if "same session" in situation:
        outcomes += [run(deliver, inherited, "a") for _ in range(1 + ("open" in situation))]
    if "dispose" in situation:
        run(sync_engine.dispose)
    if "no hooks" not in situation:
        del inherited
        gc.collect()
    if outcomes:
        run(sync_engine.dispose)
    print(json.dumps({"outcomes": outcomes, "foreign uses": len(foreign_uses)}), flush=True)
    sys.exit()
assert os.waitpid(child, 0)[1] == 0
print(json.dumps({"rows": run(finish, inherited), "outcome": run(deliver, inherited, "b")}))
run(sync_engine.dispose)
