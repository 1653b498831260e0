"""Property: a batch leaves the same rows and outcomes as the same messages consumed one by one."""

from importlib import import_module
from random import Random
from typing import NamedTuple

import pytest
from sqlalchemy import delete, insert, select, update
from sqlalchemy.orm import sessionmaker

from tests.runtime.batches.accounts import Account, accounts, reset
from tests.runtime.batches.shop import SPEC
from tests.support.generated import generated


class Message(NamedTuple):
    id: str
    operation: str
    account: int
    amount: int


ORM = ["add expression", "add expression", "add value", "open", "close", "fail"]
CORE = ["core subtract from", "core subtract from", "core open", "core close", "fail"]
OPERATIONS = {"orm": ORM, "core": CORE, "mixed": ORM + CORE}


def handle(session, message):
    """Apply an operation whose result depends on earlier ones. Opening an existing account fails."""
    is_account = accounts.c.id == message.account
    if message.operation == "open":
        session.add(Account(id=message.account, balance=message.amount))
    elif message.operation == "core open":
        session.connection().execute(insert(accounts).values(id=message.account, balance=message.amount))
    elif message.operation == "core close":
        session.connection().execute(delete(accounts).where(is_account))
    elif message.operation == "core subtract from":
        balance = message.amount - accounts.c.balance
        session.connection().execute(update(accounts).where(is_account).values(balance=balance))
    else:
        change_loaded_account(session, message)


def change_loaded_account(session, message):
    account = session.get_one(Account, message.account)
    # Keep the object in the identity map, as the reference cycle of a relationship does.
    session.info.setdefault("loaded", []).append(account)
    if message.operation == "close":
        session.delete(account)
    elif message.operation == "add expression":
        account.balance = Account.balance + message.amount
    else:
        account.balance += message.amount
    if message.operation == "fail":
        raise LookupError


def rows(shop):
    with shop.engine.connect() as connection:
        return dict(connection.execute(select(accounts)).all()), shop.markers


def consume_singly(shop, messages):
    package = generated(SPEC)
    import_module(f"{package.__name__}.handlers.credit").handle = handle
    outcomes = []
    for message in messages:
        key = package.MessageKey(message_id=message.id)
        try:
            outcomes.append(package.consume_credit(sessionmaker(shop.engine), key, message).outcome.name)
        except Exception as error:
            outcomes.append(type(error).__name__)
    return outcomes


def consume_batch(shop, messages, autoflush=True):
    sessions = sessionmaker(shop.engine, autoflush=autoflush)
    results = shop.results(messages, handle, sessions=sessions, key=lambda message: {"message_id": message.id})
    return [type(end.error).__name__ if isinstance(end, shop.package.Failed) else end.outcome.name for end in results]


def test_sql_expressions_assigned_to_one_attribute_add_up(any_shop):
    reset(any_shop)
    messages = [Message(id_, "add expression", 0, 10) for id_ in any_shop.messages(5)]
    assert consume_batch(any_shop, messages) == ["PROCESSED"] * 5
    assert rows(any_shop)[0] == {0: 50, 1: 0, 2: 0}


def test_a_handler_sees_core_changes_to_an_object_loaded_earlier(shop_on):
    shop = shop_on("sqlite")
    reset(shop)
    operations = zip(shop.messages(3), ["add value", "core subtract from", "add value"], [1, 100, 10], strict=True)
    consume_batch(shop, [Message(id_, operation, 0, amount) for id_, operation, amount in operations])
    assert rows(shop)[0][0] == 109


@pytest.mark.filterwarnings("ignore:New instance .* conflicts with persistent instance")
@pytest.mark.parametrize(
    ("on", "api", "operations"),
    # The mixed programs have every operation, so the servers need only those.
    [
        *(("sqlite", "sync", name) for name in OPERATIONS),
        ("postgresql", "async", "mixed"),
        ("mariadb", "sync", "mixed"),
    ],
)
def test_a_batch_equals_single_deliveries(shop_on, on, api, operations):
    shop = shop_on(on, api)
    for seed in range(4):
        random = Random(seed)
        messages = [
            Message(
                id=f"{shop.batch} {random.randrange(40)}",
                operation=random.choice(OPERATIONS[operations]),
                account=random.randrange(3),
                amount=random.randrange(1, 1000),
            )
            for _ in range(14)
        ]
        reset(shop)
        expected = consume_singly(shop, messages), rows(shop)
        reset(shop)
        assert (consume_batch(shop, messages, autoflush=seed % 2 == 0), rows(shop)) == expected, f"seed {seed}"
