"""Two services, each with its own database, that are connected by an outbox.

    payments -> orders worker -> outbox -> relay -> RabbitMQ -> ledger worker

Both services take the message `Credited` from contracts.py.
Every payment is sent twice. The relay starts only after the orders worker has stopped, and nothing is lost.

    docker compose -f examples/orders_service/compose.yaml up --wait
    export BROKER_URL=amqp://guest:guest@localhost DATABASE_URL=postgresql+psycopg://postgres:inbox@localhost/postgres
    .venv/bin/pip install -q pika 'psycopg[binary]' && .venv/bin/python examples/two_services/run.py
"""

import json
import os
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from typing import Any

import pika

from service import Service, temporary_service

PAYMENTS = 100
PAYMENTS_QUEUE = "example-payments"
CREDITS_QUEUE = "example-credits"  # `to` in orders.yaml
TIMEOUT_SECONDS = 120


def main() -> int:
    """Return 0 if each payment took effect exactly once in each service."""
    if not {"BROKER_URL", "DATABASE_URL"} <= os.environ.keys():
        raise SystemExit(f"Set BROKER_URL (RabbitMQ) and DATABASE_URL (PostgreSQL).\n\n{__doc__}")
    with (
        temporary_queues(PAYMENTS_QUEUE, CREDITS_QUEUE) as channel,
        temporary_service("orders", handler="credit.py") as orders,
        temporary_service("ledger", handler="record.py") as ledger,
    ):
        orders.execute("CREATE TABLE account (name text PRIMARY KEY, cents bigint NOT NULL)")
        orders.execute("INSERT INTO account VALUES ('shop', 0)")
        ledger.execute("CREATE TABLE entry (account text NOT NULL, cents bigint NOT NULL)")

        send_payments(channel)
        with orders.running("run", f"credit={PAYMENTS_QUEUE}"):
            wait_until(lambda: balance(orders) >= PAYMENTS, orders)
        print("The outbox before the relay starts:")
        print(orders.run("orders_inbox", "outbox", "status"))

        with orders.running("relay"), ledger.running("run", f"record={CREDITS_QUEUE}"):
            wait_until(lambda: entries(ledger) >= PAYMENTS, orders, ledger)
        print("The outbox afterwards:")
        print(orders.run("orders_inbox", "outbox", "status"))

        print(f"{PAYMENTS} payments, each sent twice: credits = {balance(orders)}, ledger entries = {entries(ledger)}")
        return 0 if balance(orders) == entries(ledger) == PAYMENTS else 1


def send_payments(channel: Any) -> None:
    """Send each 1-cent payment twice, like a producer that retries after a lost confirmation."""
    body = json.dumps({"account": "shop", "cents": 1})
    for _ in range(PAYMENTS):
        properties = pika.BasicProperties(message_id=str(uuid.uuid4()), delivery_mode=2)
        for _ in range(2):
            channel.basic_publish("", PAYMENTS_QUEUE, body, properties)


def balance(orders: Service) -> int:
    """Return the account's balance in cents."""
    return orders.number("SELECT cents FROM account")


def entries(ledger: Service) -> int:
    """Count the ledger's entries."""
    return ledger.number("SELECT count(*) FROM entry")


def wait_until(is_done: Callable[[], bool], *services: Service) -> None:
    """Wait for a condition. On a timeout, exit with the services' logs."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            raise SystemExit("Timed out.\n" + "".join(service.log.read_text() for service in services))
        time.sleep(0.1)


@contextmanager
def temporary_queues(*names: str) -> Iterator[Any]:
    """Declare queues and yield a channel. Afterwards, delete them and those that the workers have added."""
    with closing(pika.Connection(pika.URLParameters(os.environ["BROKER_URL"]))) as connection:
        channel = connection.channel()
        for name in names:
            channel.queue_declare(name, durable=True, arguments={"x-queue-type": "quorum"})
        try:
            yield channel
        finally:
            for name in names:
                for suffix in ("", ".dead", ".wait-1s", ".wait-5s", ".wait-30s", ".wait-300s"):
                    channel.queue_delete(name + suffix)


if __name__ == "__main__":
    sys.exit(main())
