"""Further cases for the classifier of `runtime: none`. The `build` fixture runs it in the other modules too."""

import asyncio
from dataclasses import replace

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from inboxgen.model import Leftover
from tests.databases.classifier import shapes
from tests.databases.classifier.connections import connect
from tests.databases.classifier.rendered import make_inbox
from tests.databases.classifier.standalone import compared_classifier


def test_both_names_count_during_a_key_change():
    previous = make_inbox(dedup_key="uq_old").dedup
    classifier = compared_classifier(replace(make_inbox(dedup_key="uq_new"), leftover=Leftover(key=previous)))
    for key, verdict in (("uq_old", "DUPLICATE"), ("uq_new", "DUPLICATE"), ("uq_old_2", "CONFLICT")):
        for error in (
            shapes.psycopg("23505", table_name="inbox", constraint_name=key),
            shapes.pymysql(1062, f"Duplicate entry 'm' for key 'inbox.{key}'"),
            shapes.pyodbc(*shapes.duplicate_key_error("en index", key=key)),
        ):
            assert classifier.classify(error).name == verdict


def test_a_deadlock_inside_a_savepoint_is_transient(mariadb):
    """The deadlock ends the transaction, so the caller sees only the failed ROLLBACK TO SAVEPOINT."""
    engine = create_async_engine(mariadb.set(drivername="mariadb+asyncmy"), poolclass=sa.NullPool)
    barrier = asyncio.Barrier(2)

    async def insert(first, second):
        async with AsyncSession(engine) as session, session.begin_nested():
            await session.execute(sa.text(f"INSERT INTO accounts VALUES ({first})"))
            await barrier.wait()
            await session.execute(sa.text(f"INSERT INTO accounts VALUES ({second})"))

    async def deadlock():
        async with engine.begin() as connection:
            await connection.exec_driver_sql("CREATE TABLE accounts (id INT PRIMARY KEY)")
        return await asyncio.gather(insert(1, 2), insert(2, 1), return_exceptions=True)

    (error,) = filter(None, asyncio.run(deadlock()))
    assert error.statement.startswith("ROLLBACK TO")
    assert compared_classifier(make_inbox()).classify(error).name == "TRANSIENT"


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "asyncpg"])
def test_a_stale_prepared_statement_is_transient(postgresql, driver):
    with connect(postgresql, driver, "sqlalchemy") as connection:
        connection.run("CREATE TEMPORARY TABLE note (body varchar(9))")
        connection.run("PREPARE notes AS SELECT body FROM note")
        # In a DO block, because psycopg deallocates all statements when it sees an ALTER.
        connection.run("DO $$ BEGIN ALTER TABLE note ALTER body TYPE text; END $$")
        stale = connection.fails("EXECUTE notes")
        unsupported = connection.fails("SELECT count(*) FROM note FOR UPDATE")  # It has the same SQLSTATE.
    classifier = compared_classifier(make_inbox(["postgresql"], [driver]))
    assert [classifier.classify(error).name for error in (stale, unsupported)] == ["TRANSIENT", "OTHER"]
