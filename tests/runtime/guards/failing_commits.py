"""Make a commit fail, with a terminated connection or a busy database."""

import sqlite3
from collections.abc import Callable

import pytest
from sqlalchemy import create_engine
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.delivery import Counter, DeliveryResult, apply
from tests.support.generated import consume

KILL = {
    "postgresql": ("SELECT pg_backend_pid()", "SELECT pg_terminate_backend({})"),
    "mariadb": ("SELECT connection_id()", "KILL {}"),
    "mysql": ("SELECT connection_id()", "KILL {}"),
}


def evaluate_at_commit(expression: str) -> Callable[[Session], None]:
    """Return work that makes PostgreSQL evaluate `expression` during the COMMIT, in a deferred trigger."""

    def defer(session: Session) -> None:
        for statement in (
            "CREATE TEMPORARY TABLE late (number int)",
            f"CREATE FUNCTION pg_temp.run() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM {expression}; END'",
            "CREATE CONSTRAINT TRIGGER late AFTER INSERT ON late INITIALLY DEFERRED "
            "FOR EACH ROW EXECUTE FUNCTION pg_temp.run()",
            "INSERT INTO late VALUES (1)",
        ):
            session.connection().exec_driver_sql(statement)

    return defer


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
