"""The system under test: a generated package, its handlers and a real database."""

import io
import itertools
import json
import re
import sys
from contextlib import contextmanager, redirect_stdout, suppress
from datetime import UTC, datetime
from functools import partial
from types import SimpleNamespace
from typing import NamedTuple
from unittest.mock import patch

import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.support.queries import ago
from tests.product.lifecycle.messages import Behavior, Message
from tests.product.lifecycle.model import CONSUMERS, ON_UNKNOWN, Letter, State
from tests.product.lifecycle.releases import RELEASES, SOURCE, import_module, migrate

EFFECTS = sa.Table(
    "effects",
    sa.MetaData(),
    sa.Column("id", sa.Integer, primary_key=True),
    sa.Column("consumer", sa.String(20)),
    sa.Column("payment", sa.String(40)),
    sa.Column("cents", sa.Integer),
)
SUBTRACT_SECONDS = {
    "sqlite": "strftime('%Y-%m-%d %H:%M:%f000', {column}, '-{seconds} seconds')",
    "postgresql": "{column} - INTERVAL '{seconds} seconds'",
    "mariadb": "{column} - INTERVAL {seconds} SECOND",
}
STORED_TIMESTAMP = re.compile(r'(?<="datetime": ")[^"]+')
WITH_EFFECT = (Behavior.SUCCEED, Behavior.FAIL_AFTER_EFFECT, Behavior.CRASH_AFTER_EFFECT)
# What `--sessions` imports.
sessions = sessionmaker()
# The standard output of every command, because the cached parsers refer to it.
output = io.StringIO()


class Crash(BaseException):
    """The process was killed. Nothing that it does afterwards is committed."""


class Call(NamedTuple):
    """A run of an external handler, or a committed run of a transactional one."""

    message: Message
    has_effect: bool = True
    idempotency_key: str | None = None


class System:
    def __init__(self, engine):
        self.engine = engine
        self.has_crashed = False
        self._behaviors = {}
        self._external_calls = []
        self._last_effect_id = 0
        sessions.configure(bind=engine)
        with engine.begin() as connection:
            for table in sa.inspect(connection).get_table_names():
                connection.exec_driver_sql(f"DROP TABLE {table}")
            EFFECTS.create(connection)
        self.deploy(RELEASES[0])

    def deploy(self, release):
        migrate(release, self.engine)
        self.engine.dispose()  # a new release starts without prepared statements
        self.release = release
        for consumer in CONSUMERS:
            handler = self._call_provider if consumer in ON_UNKNOWN else self._write_effect
            self._module(f"handlers.{consumer}").handle = partial(handler, consumer)

    @contextmanager
    def process(self, behaviors, crash_at):
        """Run the block with these handler behaviors by message id, and crash at a commit boundary.

        Boundary 0 is before the first commit, 1 is after it, 2 is before the second, and so on.
        """
        self._behaviors = behaviors
        self.has_crashed = False
        boundaries = itertools.count()
        real_commit = self.engine.dialect.do_commit

        def cross_boundary():
            if self.has_crashed or next(boundaries) == crash_at:
                self._crash()

        def commit(connection):
            cross_boundary()
            real_commit(connection)
            cross_boundary()

        with patch.object(self.engine.dialect, "do_commit", commit), suppress(Crash):
            yield

    def deliver(self, envelopes):
        """Yield the worker's decision for each envelope."""
        delivery_class = self._module("decoding").Delivery
        deliveries = [delivery_class(item.message.body, item.headers, lost=item.crashes) for item in envelopes]
        return self._module("deliveries").handle_all(sessions, envelopes[0].message.consumer, deliveries)

    def deliver_record(self, message, source, age):
        """Deliver a message that the broker stored `age` ago."""
        envelopes = self._module("_core.decoding.envelope")
        envelope = envelopes.Envelope(message.body, origin=envelopes.Origin(timestamp=datetime.now(UTC) - age))
        delivery = self._module("decoding").Delivery.of(envelope, message.headers | {"source": source})
        self._module("deliveries").handle(sessions, message.consumer, delivery)

    def run_command(self, *arguments):
        """Run the package's command line, and return its exit code and JSON output."""
        argv = ["shop_inbox", *map(str, arguments), "--json", "--sessions", f"{__name__}:sessions"]
        output.seek(0)
        output.truncate()
        # Keep the pool: reconnecting after each command would take most of the test's time.
        with patch.object(sys, "argv", argv), patch.object(self.engine, "dispose"), redirect_stdout(output):
            code = self._module("__main__").main()
        assert code in (0, 1), f"{arguments} exited with {code}"
        return SimpleNamespace(code=code, data=json.loads(output.getvalue()))

    def key_arguments(self, message_id):
        return (message_id, SOURCE) if self.release.has_source else (message_id,)

    def pass_time(self, duration):
        """Move every stored timestamp back, because the database's clock cannot be moved forward."""
        subtract = partial(SUBTRACT_SECONDS[self.engine.name].format, seconds=int(duration.total_seconds()))
        with self.engine.begin() as connection:
            for table in self._tables().values():
                names = [column.name for column in table.c if column.name.endswith(("_at", "_until"))]
                values = {name: sa.literal_column(subtract(column=name)) for name in names}
                connection.execute(table.update().values(values))
            self._age_stored_records(connection, duration)

    def _age_stored_records(self, connection, duration):
        def move_back(match):
            return (datetime.fromisoformat(match[0]) - duration).isoformat()

        table = self._tables()["shop_dead_letters"]
        for letter_id, headers in connection.execute(sa.select(table.c.id, table.c.raw_headers)).all():
            aged = STORED_TIMESTAMP.sub(move_back, headers)
            connection.execute(table.update().where(table.c.id == letter_id).values(raw_headers=aged))

    def take_calls(self):
        """Return the handler calls since the last time."""
        calls = self._external_calls
        self._external_calls = []
        for row in self._read(EFFECTS.select().where(EFFECTS.c.id > self._last_effect_id).order_by(EFFECTS.c.id)):
            calls.append(Call(Message(row.consumer, row.payment, row.cents)))
            self._last_effect_id = row.id
        return calls

    def read_markers(self):
        """Return the state of each marker by consumer and message id."""
        now = ago(self.engine.name, 0)
        inbox = self._tables()["inbox"]
        rows = self._read(sa.select(inbox, (inbox.c.leased_until > now).label("is_leased")))
        return {(row.consumer, str(row.message_id)): _marker_state(row) for row in rows}

    def read_finished(self):
        """Return the consumer and message id of each finished marker, whatever its source."""
        inbox = self._tables()["inbox"]
        return {
            (row.consumer, str(row.message_id)) for row in self._read(inbox.select().where(inbox.c.state == "done"))
        }

    def read_letters(self, sent, source=SOURCE):
        """Return the dead-letter table's rows, each of which must hold one of the `sent` messages."""
        messages = {(message.key, message.body): message for message in sent}
        table = self._tables()["shop_dead_letters"]
        letters = []
        for row in self._read(table.select().order_by(table.c.id)):
            headers = json.loads(row.headers)
            message = messages[(row.consumer, headers.get("message_id")), row.body]
            assert (message.headers | {"source": source}).items() <= headers.items()
            was_decoded = not (row.error_class or "").endswith("Undecodable")
            letters.append(Letter(row.id, message, row.state == "dead", row.reason, was_decoded))
        return letters

    def _write_effect(self, consumer, session, paid):
        if self._behaviors[paid.payment] in WITH_EFFECT:
            session.execute(EFFECTS.insert().values(consumer=consumer, payment=paid.payment, cents=paid.cents))
        self._end_handler(paid)

    def _call_provider(self, consumer, paid, claim):
        message = Message(consumer, paid.payment, paid.cents)
        has_effect = self._behaviors[paid.payment] in WITH_EFFECT
        self._external_calls.append(Call(message, has_effect, claim.idempotency_key))
        self._end_handler(paid)

    def _end_handler(self, paid):
        match self._behaviors[paid.payment]:
            case Behavior.FAIL | Behavior.FAIL_AFTER_EFFECT:
                raise RuntimeError("the handler failed")
            case Behavior.NOT_APPLIED:
                raise self._module("external").NotApplied("the provider is unavailable")
            case Behavior.FAIL_PERMANENTLY:
                raise self._module("runtime").PermanentFailure("no such account")
            case Behavior.CRASH | Behavior.CRASH_AFTER_EFFECT:
                self._crash()

    def _crash(self):
        self.has_crashed = True
        raise Crash

    def _module(self, name):
        return import_module(self.release, name)

    def _tables(self):
        return self._module("models").Base.metadata.tables

    def _read(self, query):
        with self.engine.connect() as connection:
            return connection.execute(query).all()


def _marker_state(row):
    if row.state != "in progress":
        return State(row.state)
    if row.leased_until is None:
        return State.RELEASED
    return State.RUNNING if row.is_leased else State.EXPIRED
