"""Make a commit fail, with a terminated connection or a busy database."""

from __future__ import annotations

import sqlite3

import pytest
from sqlalchemy import create_engine
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import sessionmaker

from tests.runtime.guards.delivery import Counter, DeliveryResult, apply
from tests.support.generated import consume

KILL = {
    "postgresql": ("SELECT pg_backend_pid()", "SELECT pg_terminate_backend({})"),
    "mariadb": ("SELECT connection_id()", "KILL {}"),
    "mysql": ("SELECT connection_id()", "KILL {}"),
}


def busy_at_commit(counter: Counter) -> tuple[BaseException, DeliveryResult]:
    """Block SQLite's COMMIT with a reader, then deliver another message and this one on the same connection."""
    engine = create_engine(counter.engine.url, pool_size=1, max_overflow=0, connect_args={"timeout": 0.1})
    sessions = sessionmaker(engine)
    reader = sqlite3.connect(str(engine.url.database))
    reader.execute("INSERT INTO credits (message) VALUES ('one'), ('two'), ('three')")
    reader.commit()
    reading = reader.execute("SELECT * FROM credits")
    reading.fetchone()
    with pytest.raises(DBAPIError) as busy:
        consume(counter.package, sessions, "credit", counter.key, counter.message, apply)
    reading.close()
    reader.close()
    consume(counter.package, sessions, "credit", counter.package.MessageKey(message_id="another"), "another", apply)
    status = consume(counter.package, sessions, "credit", counter.key, counter.message, apply).outcome.name
    engine.dispose()
    return busy.value, counter.result(status)
