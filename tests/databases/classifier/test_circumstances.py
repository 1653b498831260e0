"""Errors whose verdict depends on where they were raised, or on a change to the schema."""

import asyncio
import struct
from dataclasses import replace
from socketserver import BaseRequestHandler, TCPServer
from threading import Thread

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.model import Leftover
from tests.databases.classifier import shapes
from tests.databases.classifier.connections import connect
from tests.databases.classifier.rendered import classifier_of, make_inbox
from tests.support.generated import SYNC, generated


def test_both_names_count_during_a_key_change():
    previous = make_inbox(dedup_key="uq_old").dedup
    classifier = classifier_of(replace(make_inbox(dedup_key="uq_new"), leftover=Leftover(key=previous)))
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
    assert classifier_of(make_inbox()).classify(error).name == "TRANSIENT"


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "asyncpg"])
def test_a_stale_prepared_statement_is_transient(postgresql, driver):
    with connect(postgresql, driver, "sqlalchemy") as connection:
        connection.run("CREATE TEMPORARY TABLE note (body varchar(9))")
        connection.run("PREPARE notes AS SELECT body FROM note")
        # In a DO block, because psycopg deallocates all statements when it sees an ALTER.
        connection.run("DO $$ BEGIN ALTER TABLE note ALTER body TYPE text; END $$")
        stale = connection.fails("EXECUTE notes")
        unsupported = connection.fails("SELECT count(*) FROM note FOR UPDATE")  # It has the same SQLSTATE.
    classifier = classifier_of(make_inbox(["postgresql"], [driver]))
    assert [classifier.classify(error).name for error in (stale, unsupported)] == ["TRANSIENT", "OTHER"]


class RefusingProxy(BaseRequestHandler):
    """Answers a login as the proxies of Supabase and Neon do, according to their source."""

    def handle(self):
        while len(self.request.recv(4096)) == 8:  # A request for encryption.
            self.request.sendall(b"N")
        fields = b"SFATAL\0CXX000\0Mmax clients reached\0\0"
        self.request.sendall(b"E" + struct.pack("!i", len(fields) + 4) + fields)


def error_of(url, statement):
    """Return what SQLAlchemy raises for connecting and executing the statement."""

    async def execute():
        async with create_async_engine(url, poolclass=sa.NullPool).connect() as connection:
            await connection.exec_driver_sql(statement)

    with pytest.raises(Exception, match="max clients reached") as raised:
        if url.get_dialect().is_async:
            asyncio.run(execute())
        else:
            with sa.create_engine(url, poolclass=sa.NullPool).connect() as connection:
                connection.exec_driver_sql(statement)
    return raised.value


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "pg8000", "asyncpg"])
def test_an_internal_error_is_transient_only_while_connecting(postgresql, driver):
    pytest.importorskip(driver)
    url = postgresql.set(drivername=f"postgresql+{driver}")
    with TCPServer(("127.0.0.1", 0), RefusingProxy) as proxy:
        Thread(target=proxy.serve_forever, args=(0.01,)).start()
        try:
            refusal = error_of(url.set(host="127.0.0.1", port=proxy.server_address[1]), "SELECT 1")
        finally:
            proxy.shutdown()
    failure = error_of(url, "DO $$ BEGIN RAISE 'max clients reached' USING ERRCODE = 'XX000'; END $$")
    classifier = classifier_of(make_inbox(["postgresql"], [driver]))
    assert [classifier.classify(error).name for error in (refusal, failure)] == ["TRANSIENT", "OTHER"]


def test_a_statement_after_a_caught_disconnect_is_transient():
    classifier = classifier_of(make_inbox())
    with sa.create_engine("sqlite://").connect() as connection:
        connection.exec_driver_sql("SELECT 1")
        connection.invalidate()
        with pytest.raises(sa.exc.PendingRollbackError) as raised:
            connection.exec_driver_sql("SELECT 1")
    assert classifier.classify(raised.value).name == "TRANSIENT"
    assert classifier.classify(sa.exc.PendingRollbackError()).name == "OTHER"


def test_an_unknown_tenant_does_not_block_a_loop_that_retries_transient_errors(sqlite_url):
    package = generated(SYNC + "runtime: none\n")
    engine = sa.create_engine(sqlite_url)
    tenants = {}
    sa.event.listen(engine, "checkout", lambda *_: tenants["deleted"])
    with pytest.raises(KeyError) as raised:
        package.consume_credit(sessionmaker(engine), package.MessageKey(message_id="1"), {})
    assert package.classify(raised.value) is package.Verdict.OTHER
