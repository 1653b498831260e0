"""Fill an inbox with markers and their effects, using a release's generated package."""

import importlib
import sys
from typing import Any

from sqlalchemy import create_engine, text

from tests.databases.migrations.messages import message_key

BATCH = 5_000


def seed(folder: str, url: str, rows: int, consumers: list[str], values: dict[str, str]) -> None:
    """Insert markers for the first `rows` messages of each consumer. Call this in a subprocess."""
    sys.path.insert(0, folder)
    package: Any = importlib.import_module("orders_inbox")
    inbox = package.runtime.INBOX

    engine = create_engine(url)
    effect = text("INSERT INTO effect (message, consumer) VALUES (:message, :consumer)")
    with engine.begin() as connection:
        for first in range(0, rows, BATCH):
            numbers = range(first, min(first + BATCH, rows))
            keys = [message_key(package, values, number).columns() for number in numbers]
            for consumer in consumers:
                markers = [{**columns, inbox.consumer: consumer} for columns in keys]
                connection.execute(inbox.backend(connection.dialect).claim, markers)
                connection.execute(effect, [{"message": number, "consumer": consumer} for number in numbers])
