"""An inbox with every consumer option, on an ordinary, a partitioned or a distributed table."""

from functools import cache
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

from inboxgen.changes import detect, split
from inboxgen.changes.creation import create_inbox
from inboxgen.dialects import DATABASES
from inboxgen.dialects.fragments import spelled_out
from inboxgen.model import Dialect
from inboxgen.spec import load
from tests.databases.scaling.citus import sql
from tests.support.generated import generated
from tests.support.outcomes import outcome_name
from tests.support.servers import autocommit_engine

POSTGRESQL = Dialect.POSTGRESQL
PARTITION = "partition: {by: tenant, count: 3}"
DISTRIBUTE = "distribute: {by: tenant, colocate_with: effects}"
KEY = "tenant: string(40), message_id: string(50)"
ALL_OPTIONS = """
messages:
  Credit: {tenant: text, message_id: text, version: int}
  Receipt: {version: int}
consumers:
  credit: {handles: Credit, fingerprint: [version], result: Receipt}
  ledger: {handles: Credit, batch: each}
  mail: {handles: Credit, effect: external, lease: 60s, on_unknown: park}
  search: {handles: Credit, ignore_older: {entity: tenant, version: version, carries: state}}
broker: {kind: none}
retention: 30d
dead_letters: {max_failures: 1}
"""
ONE_CONSUMER = "consumers: [credit]\n"
WITH_REGION = KEY + ", region: {type: string(9), backfill: eu}"
CONSTRAINT = ONE_CONSUMER + "uniqueness: alternate-key\nbroker: {kind: none}\nretention: 30d\n"
NAMED = "names: {dedup_key: dedup}\n"
# Arguments of `spec` before and after each change.
CHANGES = {
    "add key column": ({}, {"key": WITH_REGION}),
    "add key column to constraint": ({"rest": CONSTRAINT}, {"key": WITH_REGION, "rest": CONSTRAINT}),
    "remove key column": ({}, {"key": "tenant: string(40)"}),
    "widen": ({}, {"key": KEY.replace("50", "90")}),
    "index to constraint": ({"rest": ONE_CONSUMER}, {"rest": CONSTRAINT}),
    "same name": ({"rest": ONE_CONSUMER + NAMED}, {"rest": CONSTRAINT + NAMED}),
    "rename key": ({"rest": ONE_CONSUMER}, {"rest": ONE_CONSUMER + NAMED}),
    "rename constraint": ({"rest": CONSTRAINT}, {"rest": CONSTRAINT + NAMED}),
    "add options": ({"rest": ONE_CONSUMER}, {}),
}


def spec(table="", key=KEY, rest=ALL_OPTIONS):
    return (
        "inbox: orders\nruntime: copy\ndialects: [postgresql]\n"
        f"key: {{{key}}}\ntable: {{{table or 'name: inbox'}}}\n{rest}"
    )


@cache
def inbox_of(spec_text):
    with TemporaryDirectory() as folder:
        path = Path(folder) / "orders.yaml"
        path.write_text(spec_text)
        return load(path)


def change(old, new):
    split(inbox_of(old), inbox_of(new))
    return detect(inbox_of(old), inbox_of(new))


def migrate(url, steps):
    """Run the statements of a revision's SQL file, including its checks."""
    with autocommit_engine(url).connect() as connection:
        cursor = connection.connection.cursor()
        for statement in DATABASES[POSTGRESQL].script_paragraphs(steps):
            cursor.execute(spelled_out(statement))


def create(url, spec_text):
    migrate(url, create_inbox(inbox_of(spec_text), POSTGRESQL))


def count(url, source):
    return sql(url, f"SELECT count(*) FROM {source}")[0][0]


def add_markers(url, number, age="0 days", prefix="m"):
    """Insert finished markers of the consumer `credit`, one for each of `number` tenants."""
    values = ", ".join(
        f"('t{index}', '{prefix}{index}', 'credit', now() - interval '{age}', now() - interval '{age}')"
        for index in range(number)
    )
    sql(url, f"INSERT INTO inbox (tenant, message_id, consumer, received_at, processed_at) VALUES {values}")


class Service:
    """A generated package whose handlers insert one row into `effects`."""

    def __init__(self, url, table):
        self.url = url
        self.spec = spec(table)
        self.package = generated(self.spec)
        self.engine = create_engine(url)
        self.sessions = sessionmaker(self.engine)
        self.set_handler("credit", self.apply_with_receipt)
        for consumer in ("ledger", "search"):
            self.set_handler(consumer, self.apply)

    def set_handler(self, consumer, handler):
        import_module(f"{self.package.__name__}.handlers.{consumer}").handle = handler

    def apply(self, session, message):
        values = {"tenant": message.tenant, "message_id": message.message_id}
        session.execute(text("INSERT INTO effects VALUES (:tenant, :message_id)"), values)

    def apply_with_receipt(self, session, message):
        self.apply(session, message)
        return self.package.Receipt(version=message.version)

    def message(self, number, tenant=None, version=1):
        fields = {"tenant": tenant or f"t{number}", "message_id": f"m{number}"}
        return self.package.MessageKey(**fields), self.package.Credit(**fields, version=version)

    def deliver(self, consumer, number, **fields):
        consume = getattr(self.package, f"consume_{consumer}")
        return outcome_name(self.package, lambda: consume(self.sessions, *self.message(number, **fields)))
