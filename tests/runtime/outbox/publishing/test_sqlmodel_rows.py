"""An SQLModel row is published as it is at the call, before `publish` flushes it."""

import json
from datetime import datetime

import pytest
from pydantic import BaseModel
from sqlalchemy import Column, DateTime, MetaData, func
from sqlmodel import Field, SQLModel

from tests.runtime.decoding.support import Package

SPEC = f"""
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
broker: {{kind: kafka, client: confluent-kafka}}
messages:
  Loan: {__name__}:Loan
  Lent: {__name__}:Lent
  Unchecked: {__name__}:Loan.model_validate_json
consumers:
  lend: {{handles: Loan}}
  trust: {{handles: Unchecked}}
outbox:
  publishes:
    Loan: {{to: loans}}
    Lent: {{to: loans}}
"""


class Loan(SQLModel, table=True):
    metadata = MetaData()

    id: int | None = Field(default=None, primary_key=True)
    days: int = 7
    created: datetime | None = Field(default=None, sa_column=Column(DateTime, server_default=func.now()))
    updated: datetime | None = Field(default=None, sa_column=Column(DateTime, onupdate=func.now()))


class Lent(BaseModel):
    loan: Loan


@pytest.fixture
def shop(open_shop, engine_url):
    shop = open_shop(url=engine_url, spec=SPEC)
    Loan.metadata.create_all(shop.engine)
    return shop


def bodies(shop):
    return [json.loads(row.payload) for row in shop.rows()]


def test_new_row_has_its_id_and_server_defaults_after_a_flush_and_a_refresh(shop):
    loan = Loan()
    with shop.sessions.begin() as session:
        session.add(loan)
        session.flush()
        session.refresh(loan)
        shop.package.publish(session, loan)
        created = loan.created.isoformat()
    assert bodies(shop) == [{"id": 1, "days": 7, "created": created, "updated": None}]


def test_rows_that_are_not_flushed_are_sent_without_the_databases_values(shop):
    loan, nested = Loan(), Loan()
    with shop.sessions.begin() as session:
        session.add(loan)
        shop.package.publish(session, loan)
        session.add(nested)
        shop.package.publish(session, Lent(loan=nested))
        session.refresh(loan)
        loan.days = 14
        shop.package.publish(session, loan)
    new, wrapped, changed = bodies(shop)
    assert new == wrapped["loan"] == {"id": None, "days": 7, "created": None, "updated": None}
    assert (changed["id"], changed["days"], changed["updated"]) == (1, 14, None)


def test_json_mode_does_not_validate_a_table():
    package = Package(SPEC)
    assert "id" in str(package.error("read_loan", {"id": "junk"}))
    assert package.decoding.read_unchecked(package.delivery({"id": "junk"})).id == "junk"
