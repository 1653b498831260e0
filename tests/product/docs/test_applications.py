"""Follow the guides that add an inbox to an application, in the application that they describe."""

import json
import sqlite3
from contextlib import closing

import pytest

from tests.product.docs.shop import write_application
from tests.product.docs.terminal import Terminal
from tests.support.pages import blocks, section, snippets
from tests.support.printed import printed_command

WITH_AN_OUTBOX = section("frameworks.md", "An application with an outbox")
ROUTE = """\
# shop/main.py
from fastapi import Depends, FastAPI
from pydantic import BaseModel, Field
from sqlalchemy.orm import Session

from shop.db import get_db
from shop.orders_inbox import MessageKey, Paid, consume_credit

app = FastAPI()


class Event(BaseModel):
    id: str = Field(min_length=1, max_length=255)  # MessageKey rejects other lengths
    account: str
    amount: int


@app.post("/payments")
def receive_payment(event: Event, db: Session = Depends(get_db)):
    key = MessageKey(event_id=event.id)
    message = Paid(account=event.account, amount=event.amount)
    outcome = consume_credit(db, key, message).outcome
    return {"outcome": outcome.name}
"""
POST_TWICE = """\
# post_twice.py
from fastapi.testclient import TestClient

from shop.main import app

event = {"id": "evt_1", "account": "a-7", "amount": 10}
for _ in range(2):
    print(TestClient(app).post("/payments", json=event).json())
"""


@pytest.mark.tier("slow")
def test_a_repeated_event_stores_one_payment_and_one_task(tmp_path):
    pytest.importorskip("fastapi")
    write_application(tmp_path)
    terminal = Terminal(tmp_path)
    with closing(sqlite3.connect(tmp_path / "shop.db")) as database:
        database.execute("CREATE TABLE payment (id INTEGER PRIMARY KEY, account TEXT, amount INTEGER)")

        terminal.run(printed_command(WITH_AN_OUTBOX, "inboxgen init"))
        for block in blocks(WITH_AN_OUTBOX):
            terminal.follow(block)
        terminal.write(ROUTE)
        terminal.write(POST_TWICE)
        terminal.run("python post_twice.py")

        assert terminal.output.splitlines() == ["{'outcome': 'PROCESSED'}", "{'outcome': 'DUPLICATE'}"]
        assert database.execute("SELECT account, amount FROM payment").fetchall() == [("a-7", 10)]
        ((task, body),) = database.execute("SELECT aggregatetype, payload FROM orders_outbox").fetchall()
    assert task == "shop.tasks.send_receipt"
    assert json.loads(body) == {"account": "a-7", "amount": 10}


CALLER_SPEC = "inbox: orders\ndialects: [sqlite]\ntransaction: caller\nconsumers: [credit]\nretention: 30d\n"
ROUTE_CONTEXT = """
from uuid import UUID, uuid4

from fastapi import Depends, FastAPI, HTTPException, Response
from fastapi.testclient import TestClient
from pydantic import BaseModel
from sqlalchemy.orm import Mapped, Session, mapped_column

from orders_inbox import *
from shop.db import SessionLocal
from shop.models import Base

class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)
    paid: Mapped[int]

class Event(BaseModel):
    id: UUID
    order_id: int
    amount: int

def get_session():
    with SessionLocal() as session:
        try:
            yield session
        finally:
            session.commit()  # stores any marker that the route left behind

app = FastAPI()
"""
POST_BEFORE_AND_AFTER_THE_ORDER = """
event = {"id": str(uuid4()), "order_id": 7, "amount": 10}
with SessionLocal() as session:
    Base.metadata.create_all(session.get_bind())
    print(TestClient(app).post("/payments", json=event).status_code)
    session.add(Order(id=7, paid=0))
    session.commit()
    for _ in range(2):
        print(TestClient(app).post("/payments", json=event).status_code)
    print(session.get_one(Order, 7).paid)
"""


@pytest.mark.tier("slow")
@pytest.mark.parametrize(
    ("page", "runtime"), [("existing-code.md", "copy"), ("frameworks.md", "copy"), ("frameworks.md", "none")]
)
def test_a_route_that_responds_with_an_error_applies_the_retry(tmp_path, page, runtime):
    pytest.importorskip("fastapi")
    (route,) = [text for text in snippets(page, "python") if "unknown order" in text]
    route = route.replace("MessageKey(event_id=", "MessageKey(message_id=")  # The two guides have different keys.
    write_application(tmp_path)
    terminal = Terminal(tmp_path)
    terminal.write(f"# orders.yaml\n{CALLER_SPEC}runtime: {runtime}\n")
    terminal.write(f"# main.py\n{ROUTE_CONTEXT}{route}{POST_BEFORE_AND_AFTER_THE_ORDER}")
    terminal.run("inboxgen new orders.yaml --configure; alembic upgrade head")

    terminal.run("python main.py")

    assert terminal.output.split() == ["503", "200", "200", "10"]
