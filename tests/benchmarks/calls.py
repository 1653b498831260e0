"""The process in which the library benchmarks make their calls. See library.py, which starts it.

It reads the name of a path from each line of its input, takes one turn on that path, and answers with a line of JSON.
Each path has its own engine, so that no path disturbs the prepared statements of another.
"""

import asyncio
import gc
import json
import logging
import sys
from importlib import import_module
from time import perf_counter, process_time
from typing import NamedTuple
from uuid import uuid4

from sqlalchemy import Column, DateTime, MetaData, String, Table, Uuid, create_engine, event, func, make_url, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.benchmarks import ledger, orm_handler

PACKAGE = "orders_inbox"
SINGLES = 20  # messages in a turn without batches
BATCH = 100
MESSAGE = {"amount": 1}
POISON = {"amount": "not a number"}
CLAIM = text(
    "INSERT INTO inbox (message_id, consumer, received_at, processed_at) "
    "VALUES (:id, 'by hand', statement_timestamp(), statement_timestamp()) "
    "ON CONFLICT (message_id, consumer) DO NOTHING"
).execution_options(preserve_rowcount=True)
MARKERS = Table(
    "inbox",
    MetaData(),
    Column("message_id", Uuid),
    Column("consumer", String),
    Column("received_at", DateTime(timezone=True)),
    Column("processed_at", DateTime(timezone=True)),
)


class Setup(NamedTuple):
    """What a process does before its first turn."""

    url: str
    folder: str | None = None  # of the generated package; a baseline has none
    has_typed_parameter: bool = False
    has_orm_handler: bool = False
    has_listener: bool = False
    has_worker_engine: bool = False
    copy: int = 0  # distinguishes processes that are otherwise equal


class Turn(NamedTuple):
    """A function to call with each argument, the number of messages in them, and the rows that they must write."""

    function: object
    arguments: list
    messages: int
    effects: int


class Paths:
    """The ways to process messages. Each method prepares a turn, which is not part of the measured time."""

    def __init__(self, sessions, inbox):
        self._sessions = sessions
        self._inbox = inbox
        self._known_ids = []

    def plain(self):
        def write(message):
            with self._sessions.begin() as session:
                ledger.handle(session, message)

        async def write_async(message):
            async with self._sessions.begin() as session:
                await ledger.handle_async(session, message)

        is_async = isinstance(self._sessions, async_sessionmaker)
        return Turn(write_async if is_async else write, [MESSAGE] * SINGLES, SINGLES, SINGLES)

    def plain_batch(self):
        def write(messages):
            with self._sessions.begin() as session:
                for message in messages:
                    ledger.handle(session, message)

        return Turn(write, [[MESSAGE] * BATCH], BATCH, BATCH)

    def by_hand(self):
        def write(message_id):
            with self._sessions.begin() as session:
                if session.execute(CLAIM, {"id": message_id}).rowcount == 1:
                    ledger.handle(session, MESSAGE)

        return Turn(write, _new_ids(SINGLES), SINGLES, SINGLES)

    def by_hand_built(self):
        """Build the claim for each message, as most applications do."""

        def write(message_id):
            now = func.statement_timestamp()
            claim = (
                insert(MARKERS)
                .values(message_id=message_id, consumer="by hand", received_at=now, processed_at=now)
                .on_conflict_do_nothing(index_elements=["message_id", "consumer"])
                .returning(MARKERS.c.message_id)
            )
            with self._sessions.begin() as session:
                if session.scalar(claim) is not None:
                    ledger.handle(session, MESSAGE)

        return Turn(write, _new_ids(SINGLES), SINGLES, SINGLES)

    def claim(self):
        def write(message_id):
            with self._sessions.begin() as session:
                if self._inbox.claim_credit(session, self._inbox.MessageKey(message_id=message_id)):
                    ledger.handle(session, MESSAGE)

        return Turn(write, _new_ids(SINGLES), SINGLES, SINGLES)

    def new(self):
        return self._singles(self._inbox.consume_credit, _new_ids(SINGLES), SINGLES)

    def with_callback(self):
        def handle_and_register(session, message):
            ledger.handle(session, message)
            self._inbox.after_commit(session, lambda: None)

        import_module(f"{PACKAGE}.handlers.notify").handle = handle_and_register
        return self._singles(self._inbox.consume_notify, _new_ids(SINGLES), SINGLES)

    def batches_of_one(self):
        def consume(sessions, key, message):
            return self._inbox.consume_each_batch(sessions, [(key, message)])

        return self._singles(consume, _new_ids(SINGLES), SINGLES)

    def some_duplicates(self):
        """Every tenth message repeats the one before it."""
        ids = _new_ids(SINGLES)
        ids[9::10] = ids[8::10]
        return self._singles(self._inbox.consume_credit, ids, len(set(ids)))

    def duplicates(self):
        """The messages are new only in the first turn, which is part of the warm-up."""
        effects = 0 if self._known_ids else SINGLES
        self._known_ids = self._known_ids or _new_ids(SINGLES)
        return self._singles(self._inbox.consume_credit, self._known_ids, effects)

    def fast_path(self):
        return self._singles(self._inbox.consume_lookup, _new_ids(SINGLES), SINGLES)

    def decoded(self):
        """New messages as a worker receives them."""
        handle_delivery = import_module(f"{PACKAGE}.deliveries").handle
        delivery_class = import_module(f"{PACKAGE}.decoding").Delivery
        body = json.dumps(MESSAGE).encode()
        deliveries = [delivery_class(body, {"message_id": str(message_id)}) for message_id in _new_ids(SINGLES)]
        return Turn(lambda delivery: handle_delivery(self._sessions, "credit", delivery), deliveries, SINGLES, SINGLES)

    def each(self):
        return self._batch(self._inbox.consume_each_batch, [MESSAGE] * BATCH)

    def each_with_failure(self):
        messages = [MESSAGE] * BATCH
        messages[BATCH // 2] = POISON
        return self._batch(self._inbox.consume_each_batch, messages)

    def whole(self):
        return self._batch(self._inbox.consume_whole_batch, [MESSAGE] * BATCH)

    def _singles(self, consume, ids, effects):
        def deliver(message_id):
            return consume(self._sessions, self._inbox.MessageKey(message_id=message_id), MESSAGE)

        return Turn(deliver, ids, len(ids), effects)

    def _batch(self, consume, messages):
        def deliver(ids):
            keys = (self._inbox.MessageKey(message_id=message_id) for message_id in ids)
            return consume(self._sessions, list(zip(keys, messages, strict=True)))

        return Turn(deliver, [_new_ids(len(messages))], len(messages), messages.count(MESSAGE))


def _new_ids(count):
    return [uuid4() for _ in range(count)]


class Server:
    """Takes turns in the process that `setup` describes."""

    def __init__(self, setup, runner):
        self._setup = setup
        self._runner = runner
        self._is_async = make_url(setup.url).get_dialect().is_async
        self._paths = {}
        self._inbox = None
        if setup.has_typed_parameter:
            ledger.WRITE = ledger.TYPED_WRITE
        if setup.has_orm_handler:
            ledger.handle = orm_handler.handle  # before the package's handlers import it
        if setup.folder:
            sys.path.insert(0, setup.folder)
            self._inbox = import_module(PACKAGE)

    def take_turn(self, path):
        if path not in self._paths:
            self._paths[path] = Paths(self._create_sessions(), self._inbox)
            gc.collect()  # otherwise the imports cause a full collection in some measured turn
        turn = getattr(self._paths[path], path)()
        started, cpu_started = perf_counter(), process_time()
        if self._is_async:
            self._runner.run(_await_each(turn))
        else:
            for argument in turn.arguments:
                turn.function(argument)
        seconds, cpu_seconds = perf_counter() - started, process_time() - cpu_started
        return seconds / turn.messages, cpu_seconds / turn.messages, turn.effects

    def _create_sessions(self):
        if self._setup.has_worker_engine:
            return self._runner.run(_worker_sessions(self._setup.url))
        if self._is_async:
            return async_sessionmaker(create_async_engine(self._setup.url))
        engine = create_engine(self._setup.url)
        if self._setup.has_listener:
            # The events that OpenTelemetry's instrumentation of SQLAlchemy listens to.
            for name in ("before_cursor_execute", "after_cursor_execute", "handle_error"):
                event.listen(engine, name, lambda *_: None)
        return sessionmaker(engine)


async def _await_each(turn):
    for argument in turn.arguments:
        await turn.function(argument)


async def _worker_sessions(url):
    """Return the session factory that the `run` command would use. No broker is contacted."""
    command_line = import_module(f"{PACKAGE}.__main__").COMMAND_LINE
    options = command_line.parser().parse_args(["run", "credit=unused", "--url", url, "--broker", "amqp://127.0.0.1"])
    sessions, _ = await command_line.connector.connect(command_line.commands["run"], options)
    return sessions


def main():
    logging.getLogger().addHandler(logging.NullHandler())  # hides the warnings about the failing message
    with asyncio.Runner() as runner:
        server = Server(Setup(*json.loads(sys.stdin.readline())), runner)
        for line in sys.stdin:
            print(json.dumps(server.take_turn(line.strip())), flush=True)


if __name__ == "__main__":
    main()
