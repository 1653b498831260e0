"""The guide's advice on what a duplicate replies: a task's result, a published reply and a route's response."""

import re
from contextlib import ExitStack

import pytest

for library in ("celery", "fastapi", "faststream", "httpx", "pika", "uvicorn"):
    pytest.importorskip(library)

from tests.brokers.own_loop.harness import ForkingService, Service, edited, event  # noqa: E402
from tests.brokers.own_loop.senders import (  # noqa: E402
    CELERY_TASK,
    CELERY_WORKER,
    message_sender,
    request_sender,
    task_sender,
)

REFUSAL = {"payment": None, "refusal": "insufficient funds"}
TABLES = """
ALTER TABLE payment ADD id int GENERATED ALWAYS AS IDENTITY (START 7001) PRIMARY KEY;
CREATE TABLE account AS SELECT 50 AS balance;
CREATE TABLE reply (event_id text PRIMARY KEY, payment int, refusal text);

-- With this, `Service.holding` pauses the COMMIT of any message, also of one that is refused.
CREATE FUNCTION hold_marker() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS $$ BEGIN
  PERFORM pg_advisory_xact_lock(split_part(NEW.event_id, '-', 2)::int);
  RETURN NEW;
END $$;
CREATE CONSTRAINT TRIGGER hold_marker AFTER INSERT ON inbox INITIALLY DEFERRED
  FOR EACH ROW EXECUTE FUNCTION hold_marker();
"""
WORK = """
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from orders_async_inbox import MessageKey, claim_credit
from settings import DATABASE_URL

sessions = async_sessionmaker(create_async_engine(DATABASE_URL))

class Base(DeclarativeBase):
    pass

class Payment(Base):
    __tablename__ = "payment"
    id: Mapped[int] = mapped_column(primary_key=True)
    amount: Mapped[int]

class Reply(Base):
    __tablename__ = "reply"
    event_id: Mapped[str] = mapped_column(primary_key=True)
    payment: Mapped[int | None]
    refusal: Mapped[str | None]

async def withdraw(session, event):
    debit = text("UPDATE account SET balance = balance - :amount WHERE balance >= :amount RETURNING balance")
    if await session.scalar(debit, event) is None:
        return {"payment": None, "refusal": "insufficient funds"}
    payment = Payment(amount=event["amount"])
    session.add(payment)
    await session.flush()
    return {"payment": payment.id, "refusal": None}
"""
FROM_A_QUERY = """
async def credit(event):
    key = MessageKey(event_id=event["event_id"])
    async with sessions.begin() as session:
        if await claim_credit(session, key):
            session.add(Reply(event_id=key.event_id, **await withdraw(session, event)))
    async with sessions() as session:
        reply = await session.get_one(Reply, key.event_id)
        return {"payment": reply.payment, "refusal": reply.refusal}
"""
FROM_A_VARIABLE = """
async def credit(event):
    reply = None
    async with sessions.begin() as session:
        if await claim_credit(session, MessageKey(event_id=event["event_id"])):
            reply = await withdraw(session, event)
    return reply
"""
FROM_THE_ADDED_OBJECT = """
async def credit(event):
    async with sessions() as session:
        async with session.begin():
            if not await claim_credit(session, MessageKey(event_id=event["event_id"])):
                return None
            session.add(payment := Payment(amount=event["amount"]))
        return {"payment": payment.id}
"""
ROUTE = """
import uvicorn
from fastapi import FastAPI

import settings
from payments_async import credit

app = FastAPI()

@app.post("/")
async def receive(event: dict):
    return await credit(event)

uvicorn.run(app, uds=settings.SOURCE)
"""
PUBLISHER = edited(
    "on_faststream_rabbit.py",
    "async def receive(body: bytes) -> None:\n    try:\n        await",
    '@broker.publisher(os.environ["REPLIES"])\nasync def receive(body: bytes):\n    try:\n        return await',
)


def sync(code):
    code = code.replace(
        "sqlalchemy.ext.asyncio import async_sessionmaker,",
        "sqlalchemy.orm import sessionmaker\nfrom sqlalchemy import",
    )
    return re.sub(r"async[ _]|await |_async(?=[ _])", "", code)


APPLICATIONS = {
    "task result": (task_sender, CELERY_WORKER),
    "published reply": (message_sender, f"import os\n{PUBLISHER}"),
    "sync route": (request_sender, sync(ROUTE)),
    "async route": (request_sender, ROUTE),
}


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def start(stack, own_loop):  # In this order, the instances end before their sender.
    def start(application, credit):
        sender, script = APPLICATIONS[application]
        files = {
            "application.py": script,
            "on_celery.py": CELERY_TASK,
            "payments.py": sync(WORK + credit),
            "payments_async.py": WORK + credit,
        }
        service_class = ForkingService if script == CELERY_WORKER else Service
        service = own_loop("application", stack.enter_context(sender()), files=files, service_class=service_class)
        service.database.execute(TABLES)
        service.start()
        return service

    return start


def reply_to(service, amount):
    earlier = len(service.broker.replies())
    service.broker.publish(event(amount))
    (reply,) = service.wait(lambda: service.broker.replies()[earlier:], "a reply")
    return reply


def reply_after_a_kill(service, amount):
    """Let a message commit, but not reply or be acknowledged. Return the reply to its redelivery."""
    earlier = len(service.broker.replies())
    with service.holding(amount) as instance:
        service.kill(instance)
    marker = "SELECT FROM inbox WHERE event_id = %s"
    service.wait(lambda: service.database.execute(marker, [f"event-{amount}"]).rowcount, "the commit")
    assert len(service.broker.replies()) == earlier

    # If the work ran again, or only its check of the balance, it would no longer refuse.
    service.database.execute("UPDATE account SET balance = 1000")
    service.start()
    (reply,) = service.wait(lambda: service.broker.replies()[earlier:], "the reply to the redelivery")
    return reply


def receipt(service, amount):
    ((generated_id,),) = service.database.execute("SELECT id FROM payment WHERE amount = %s", [amount])
    return {"payment": generated_id, "refusal": None}


@pytest.mark.parametrize("application", APPLICATIONS)
def test_a_stored_reply_is_the_same_for_every_copy(start, application):
    service = start(application, FROM_A_QUERY)
    assert reply_to(service, 10) == receipt(service, 10)
    assert reply_to(service, 60) == REFUSAL

    assert reply_after_a_kill(service, 70) == REFUSAL
    assert reply_after_a_kill(service, 20) == receipt(service, 20)

    replies = [reply_to(service, amount) for amount in (10, 20, 60, 70)]
    assert replies == [receipt(service, 10), receipt(service, 20), REFUSAL, REFUSAL]
    assert service.payments() == {10: 1, 20: 1}


@pytest.mark.parametrize("application", ["task result", "published reply", "sync route"])
def test_a_reply_in_a_variable_is_lost(start, application):
    service = start(application, FROM_A_VARIABLE)
    assert reply_to(service, 60) == REFUSAL
    assert reply_to(service, 60) is None

    assert reply_after_a_kill(service, 20) is None
    assert service.payments() == {20: 1}


def test_async_code_cannot_read_the_generated_id_from_its_object_after_the_commit(start):
    service = start("async route", FROM_THE_ADDED_OBJECT)

    assert reply_to(service, 10) is None  # The first request failed, so this is the retry's response.
    service.wait(lambda: "MissingGreenlet" in service.log(), "the first request's error")
    assert service.payments() == {10: 1}
