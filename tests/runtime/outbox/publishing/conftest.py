"""Gives a generated package a database, and reads what it has committed to the outbox."""

import json
import re
from importlib import import_module
from uuid import uuid4

import pytest
from sqlalchemy import String, create_engine, event, select
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, sessionmaker

from tests.support.generated import generated
from tests.support.trees import package

EVERY_TYPE = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
broker: {kind: kafka, client: confluent-kafka}
producer: {key: {message_id: header.message_id}}
messages:
  Line: {sku: string, price: "decimal(6, 2)"}
  Empty: {}
  Order:
    from: string
    id: uuid?
    note: text?
    count: int?
    number: bigint?
    total: decimal?
    weight: float?
    is_paid: bool?
    date: date?
    at: datetime?
    signature: bytes?
    details: json?
    first: Line?
    lines: {type: [Line], optional: true}
    tags: {type: ["string?"], optional: true}
  Document: {id: uuid, content: json}
consumers:
  credit: {handles: Order}
outbox:
  max_size: 4KiB
  source: /orders
  publishes:
    Order: {to: orders, key: from}
    Document: {to: documents, key: id}
    Empty: {to: pings}
"""


class Base(DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "accounts"

    name: Mapped[str] = mapped_column(String(20), primary_key=True)


class Rejected(Exception):
    """The application's own error."""


class Shop:
    """A package and its database. `statements` has the SQL that was sent since the tables were created."""

    def __init__(self, module, url, monkeypatch):
        self.package = module
        self.engine = create_engine(url)
        self.sessions = sessionmaker(self.engine)
        self.statements = []
        self._monkeypatch = monkeypatch
        module.Marker.metadata.create_all(self.engine)
        Base.metadata.create_all(self.engine)
        event.listen(self.engine, "before_cursor_execute", lambda *call: self.statements.append(call[2]))

    def module(self, name):
        return import_module(f"{self.package.__name__}.{name}")

    def set_handler(self, consumer, handler):
        self._monkeypatch.setattr(self.module(f"handlers.{consumer}"), "handle", handler)

    def new_key(self):
        return self.package.MessageKey(message_id=uuid4())

    def paid(self, amount):
        return self.package.Paid(account="a", amount=amount)

    def publish(self, session, amount, **options):
        return self.package.publish(session, self.package.Credited(account="a", amount=amount), **options)

    def rows(self):
        table = self.package.outbox.OUTBOX.table
        with self.engine.connect() as connection:
            return connection.execute(select(table).order_by(table.c.seq)).all()

    def amounts(self):
        return [json.loads(row.payload)["amount"] for row in self.rows()]


def assert_rejected(orders, error, text, message, **options):
    session = Session()  # It has no database, so a flush or a write would raise another error.
    session.add(Account(name="a"))
    with pytest.raises(error, match=re.escape(text)) as raised:
        orders.publish(session, message, **options)
    assert "secret" not in str(raised.value)


def stored(shop, message, **options):
    with shop.sessions.begin() as session:
        shop.package.publish(session, message, **options)
    return shop.rows()[-1]


@pytest.fixture
def open_shop(sqlite_url, monkeypatch):
    """Provide a function that opens an example, or else the package of `spec`."""
    shops = []

    def open_one(example=None, url=sqlite_url, spec=EVERY_TYPE):
        shops.append(Shop(package(example) if example else generated(spec), url, monkeypatch))
        return shops[-1]

    yield open_one
    for shop in shops:
        shop.engine.dispose()
