"""The sources of a service whose handler, consumers and publisher fail when a test creates a file.

They are async. The sync package gets them without the keywords.
"""

HANDLER = """
from sqlalchemy import text

from ..messages import Credited
from ..outbox import publish
from ..publisher import hang_while

async def handle(session, message):
    await hang_while("handler hangs")
    is_postgresql = session.bind.dialect.name == "postgresql"
    note = await session.scalar(text("SHOW plan_cache_mode")) if is_postgresql else ""
    await publish(session, Credited(account=message.account, version=1, note=note))
"""
PUBLISHER = """
import logging
import os
from contextlib import aclosing
from pathlib import Path

from sqlalchemy import event, pool
from sqlalchemy.ext.asyncio import create_async_engine

from ._core.brokers.rabbitmq.relay.publisher_async import RabbitPublisher
from ._core.worker.flavor_async import sleep
from ._core.deliveries.decisions import Unusable
from ._core.outbox.connections import UnsupportedDatabase
from .transport import serve as real_serve

def has_fault(name):
    switch = Path(os.environ["FAULTS"], name)
    if not switch.exists():
        return False
    switch.with_suffix(".seen").touch()
    return True

async def hang_while(name):
    while has_fault(name):
        await sleep(0.02)

class Publisher(RabbitPublisher):
    async def open(self):
        await hang_while("relay hangs")
        if has_fault("relay fails"):
            raise UnsupportedDatabase("a setting is missing")
        if has_fault("publisher cannot open"):
            raise ValueError("a setting is wrong")
        await super().open()

def new_publisher(url):
    if has_fault("no client"):
        raise ImportError("No module named 'client'")
    return Publisher(url, logging.getLogger(__name__))

async def serve(*arguments, **settings):
    async with aclosing(real_serve(*arguments, **settings)) as reports:
        async for report in reports:
            if has_fault("consumers reconnect"):
                raise Unusable("no queue")
            has_fault("consumers report")
            yield report

def __getattr__(name):
    if not name.endswith("Pool"):
        raise AttributeError(name)
    settings = {"pool_size": 1, "max_overflow": 0} if name == "SmallPool" else {"poolclass": getattr(pool, name)}
    engine = create_async_engine(os.environ["DATABASE_URL"], **settings)

    @event.listens_for(engine.sync_engine, "connect")
    def mark_connection(connection, record):
        record.info["is_marked"] = True

    @event.listens_for(engine.sync_engine, "before_cursor_execute")
    def report_deletion(connection, cursor, statement, parameters, *_):
        if statement.startswith("DELETE") and "outbox" in statement and parameters and connection.info["is_marked"]:
            print("both listeners ran", flush=True)

    return engine
"""
SYNC_WORDS = {
    "_async import": "_sync import",
    "async ": "",
    "await ": "",
    "aclosing": "closing",
    ".ext.asyncio": "",
    "create_async_engine": "create_engine",
    ".sync_engine": "",
}


def for_api(source, api):
    if api == "sync":
        for word, replacement in SYNC_WORDS.items():
            source = source.replace(word, replacement)
    return source
