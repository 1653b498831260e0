"""Two workers consume credits from RabbitMQ. Each credit is sent twice, and one worker is killed partway through."""

from __future__ import annotations

import json
import subprocess
import sys
import time
import uuid
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pika
from sqlalchemy import Engine, NullPool, create_engine, make_url, text

CREDITS = 100
QUEUE = "orders-example"


@contextmanager
def database(url: str) -> Iterator[str]:
    """Create a temporary database on the server at `url`, and yield its URL."""
    name = f"orders_example_{uuid.uuid4().hex[:8]}"
    engine = create_engine(url, isolation_level="AUTOCOMMIT", poolclass=NullPool)
    with engine.connect() as connection:
        connection.execute(text(f"CREATE DATABASE {name}"))
        try:
            yield make_url(url).set(database=name).render_as_string(hide_password=False)
        finally:
            connection.execute(text(f"DROP DATABASE {name} WITH (FORCE)"))


def deliver(broker: str, repository: Path, environment: dict[str, str]) -> int:
    """Publish the 1-cent credits, run the workers, and return the final balance."""
    account = uuid.uuid4()
    engine = create_engine(environment["DATABASE_URL"], poolclass=NullPool)
    with engine.begin() as connection:
        connection.execute(text("INSERT INTO account VALUES (:id, 0)"), {"id": account.hex})
    command = [sys.executable, "-m", "orders_inbox", "run", f"credit={QUEUE}", "--broker", broker]
    with closing(pika.Connection(pika.URLParameters(broker))) as connection:
        channel = connection.channel()
        channel.queue_declare(QUEUE, durable=True, arguments={"x-queue-type": "quorum"})
        send(channel, account)
        log_path = repository / "workers.log"
        with log_path.open("w") as log:
            workers = [
                subprocess.Popen(command, cwd=repository, env=environment, stdout=log, stderr=log) for _ in range(2)
            ]
            wait_for(CREDITS // 3, engine, account, log_path)
            workers[0].kill()
            wait_for(CREDITS, engine, account, log_path)
            while channel.queue_declare(QUEUE, passive=True).method.message_count:
                time.sleep(0.1)
            workers[1].terminate()  # A graceful shutdown: it finishes the message in flight.
            for worker in workers:
                worker.wait()
        for suffix in ("", ".dead", ".wait-1s", ".wait-5s", ".wait-30s", ".wait-300s"):
            channel.queue_delete(QUEUE + suffix)
    return balance(engine, account)


def send(channel: Any, account: uuid.UUID) -> None:
    """Send each credit twice, like a producer that retries after a lost publisher confirm."""
    body = json.dumps({"account_id": str(account), "cents": 1})
    for _ in range(CREDITS):
        properties = pika.BasicProperties(message_id=str(uuid.uuid4()), delivery_mode=2)
        for _ in range(2):
            channel.basic_publish("", QUEUE, body, properties)


def wait_for(cents: int, engine: Engine, account: uuid.UUID, log_path: Path) -> None:
    """Wait for the balance to reach `cents`. On a timeout, exit with the workers' log."""
    deadline = time.monotonic() + 60
    while balance(engine, account) < cents:
        if time.monotonic() > deadline:
            raise SystemExit(log_path.read_text())
        time.sleep(0.05)


def balance(engine: Engine, account: uuid.UUID) -> int:
    """Return the account's balance in cents."""
    with engine.connect() as connection:
        result = connection.execute(text("SELECT cents FROM account WHERE id = :id"), {"id": account.hex})
        return int(result.scalar_one())
