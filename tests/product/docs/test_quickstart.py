"""Run the code blocks of the quickstart and the testing page, in order, in an empty directory."""

import sqlite3
from contextlib import closing

import pytest
from sqlalchemy import NullPool, create_engine

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.workers import wait_until
from tests.product.docs.pages import blocks, read_page
from tests.product.docs.running_worker import worker
from tests.product.docs.terminal import Terminal

# The installation needs a package index, so the steps run in the tests' own environment.
_, STEPS = read_page("quickstart.md").split("## 1. Generate the inbox")
WITHOUT_BROKER, WITH_BROKER = STEPS.split("## 4. Consume from RabbitMQ")
MALFORMED_ID = "22222222-2222-4222-8222-222222222222"


@pytest.fixture
def terminal(tmp_path):
    """Follow the steps that need no broker."""
    terminal = Terminal(tmp_path)
    for block in blocks(WITHOUT_BROKER):
        terminal.follow(block)
    return terminal


def test_duplicate_is_applied_once(terminal):
    assert query(terminal, "SELECT balance FROM account") == [(10,)]
    assert query(terminal, "SELECT consumer FROM inbox") == [("credit",)]


@pytest.mark.slow
def test_rabbitmq_walkthrough(target, terminal):
    target.delete()  # The worker's --declare must create the queue.
    page = substitute(WITH_BROKER, "amqp://guest:guest@localhost", target.url)
    page = substitute(page, "run credit", f"run credit={target.name}")
    page = substitute(page, 'routing_key="credit"', f'routing_key="{target.name}"')
    steps = iter(blocks(page))

    with worker(terminal, follow_until(terminal, steps, "orders_inbox run"), target):
        terminal.run(follow_until(terminal, steps, "python publish.py"))
        # Messages are consumed in order, and the malformed one is last.
        wait_until(lambda: query(terminal, "SELECT id FROM orders_dead_letters"), "a row in the dead-letter table")
        ((key,),) = query(terminal, "SELECT message_key FROM orders_dead_letters")
        assert MALFORMED_ID in key
        for block in steps:
            terminal.follow(block)

    assert target.is_empty()
    assert target.count(".dead") == 0
    assert query(terminal, "SELECT id FROM orders_dead_letters") == []
    assert query(terminal, "SELECT COUNT(*) FROM inbox") == [(2,)]


@pytest.mark.slow
def test_testing_page(postgresql_url, terminal):
    url = postgresql_url.set(drivername="postgresql+psycopg")
    with create_engine(url, poolclass=NullPool).begin() as connection:
        connection.exec_driver_sql("CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER)")
    documented_url = "postgresql+psycopg://postgres@localhost/test"
    # The last example needs the fixtures of an application.
    steps, _ = read_page("testing.md").split("## Delivering messages in your tests")
    page = substitute(steps, documented_url, url.render_as_string(hide_password=False))
    for block in blocks(page):
        terminal.follow(block)
    assert " passed" in terminal.output
    assert "skipped" not in terminal.output


def substitute(page, documented, actual):
    assert documented in page
    return page.replace(documented, actual)


def follow_until(terminal, steps, command):
    """Follow the steps before the block that contains `command`, and return that block's text."""
    for block in steps:
        if command in block.text:
            return block.text
        terminal.follow(block)
    raise AssertionError(f"no remaining step contains {command!r}")


def query(terminal, statement):
    with closing(sqlite3.connect(terminal.directory / "shop.db")) as connection:
        return connection.execute(statement).fetchall()
