"""A forked process opens its own connections, and leaves those of its parent as they were."""

import json
import os
import sqlite3
import subprocess
import sys

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.claims.hold.drivers import EVERY_DRIVER, is_async, on
from tests.runtime.claims.hold.packages import package
from tests.runtime.claims.hold.tables import WORK, Stored, create_tables
from tests.support.generated import environment
from tests.support.warm_start import warm

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")


@pytest.fixture
def fork(driver, url, tables):
    """Provide a function that runs forking.py, checks the parent's connection, and returns the child's outcomes."""
    tables.clear()

    def fork(*situation, runtime="none", start=warm):
        name = package(runtime, "caller", "async" if is_async(driver) else "sync").__name__
        command = [
            sys.executable,
            "-m",
            "tests.runtime.claims.hold.forking",
            name,
            url.render_as_string(False),
            *situation,
        ]
        result = subprocess.run(command, env=start(environment()), capture_output=True, text=True, timeout=120)
        assert (result.returncode, "Traceback" in result.stderr) == (0, False), result.stderr
        child, parent = map(json.loads, result.stdout.splitlines())
        assert parent == {"rows": 1, "outcome": "processed"}
        assert child["foreign uses"] == 0
        assert tables.stored() == (Stored("ab", 2) if child["outcomes"] else Stored("b", 1))
        return child["outcomes"]

    return fork


@on(*EVERY_DRIVER, "mysql-connector", "mariadb")
def test_child_opens_its_own_connection(fork):
    assert fork("own session") == ["processed"]


@on("psycopg", "asyncpg", "mysqlclient-on-mysql", "sqlite3")
def test_session_that_was_open_raises_until_it_is_closed(fork, runtime):
    first, second = fork("open", "same session", runtime=runtime)
    assert "opened before this process was forked" in first
    assert second == "processed"


@on("psycopg2", "asyncmy-on-mysql")
def test_open_session_keeps_no_place_in_the_childs_pool(fork):
    assert fork("open", "own session") == ["processed"]


@on("mysqlclient-on-mysql", "asyncpg")  # These drivers end the server's session when their object is freed.
@pytest.mark.parametrize("situation", ["dispose", "open", "no hooks"])
def test_child_that_sends_no_query_closes_nothing(fork, situation):
    """What a process frees at its exit matters here, so it does not start warm."""
    assert fork(situation, start=dict) == []


@on("psycopg")
@pytest.mark.parametrize("situation", [["no hooks"], ["no hooks", "recycle"], ["late import"]], ids=" ".join)
def test_connection_is_replaced_before_the_pool_pings_or_recycles_it(fork, situation):
    assert fork("own session", *situation) == ["processed"]


@on("psycopg")
def test_claim_notices_a_fork_without_hooks(fork):
    assert "opened before this process was forked" in fork("no hooks", "open", "same session")[0]


def exit_code_of_child(function):
    if not (child := os.fork()):
        try:
            os._exit(function())
        finally:
            os._exit(99)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


@on("psycopg", "pymysql")
def test_query_of_an_open_session_raises_a_transient_error(url, runtime):
    inbox = package(runtime, "caller")

    def query():
        with pytest.raises(sa.exc.SQLAlchemyError, match="belongs to the parent") as raised:
            session.execute(sa.text("SELECT 1"))
        return inbox.classify(raised.value) is not inbox.Verdict.TRANSIENT

    with Session(sa.create_engine(url, poolclass=sa.NullPool)) as session:
        session.execute(sa.text("SELECT 1"))
        assert exit_code_of_child(query) == 0


@on("psycopg", "pymysql", "sqlite3")
@pytest.mark.parametrize("ending", [sys.exit, lambda: None], ids=["exits", "returns"])
def test_child_of_a_handler_neither_commits_nor_rolls_back(url, tables, runtime, ending):
    tables.clear()
    inbox, parent = package(runtime, "managed"), os.getpid()
    sessions = sessionmaker(sa.create_engine(url, poolclass=sa.NullPool))

    def work(session):
        session.execute(WORK.insert().values(part="a"))
        if not (child := os.fork()):
            ending()
            return
        assert os.waitpid(child, 0)[1] == 0
        assert tables.stored() == Stored("", 0)
        session.execute(WORK.insert().values(part="b"))

    try:
        inbox.consume_credit(sessions, inbox.MessageKey(message_id="m"), {"work": work})
    finally:
        if os.getpid() != parent:
            os._exit(not isinstance(sys.exception(), SystemExit | inbox.AtomicityError))
    assert tables.stored() == Stored("ab", 1)


class OwnConnection(sqlite3.Connection):
    pass


@pytest.mark.parametrize(
    "options",
    [{}, {"poolclass": sa.StaticPool}, {"poolclass": sa.QueuePool}, {"connect_args": {"factory": OwnConnection}}],
    ids=["default", "static pool", "queue pool", "subclass"],
)
def test_child_keeps_its_copy_of_a_database_in_memory(runtime, options):
    inbox = package(runtime, "managed")
    engine = sa.create_engine("sqlite://", **options)
    tables = create_tables(engine)

    def deliver():
        message = {"work": lambda session: session.execute(WORK.insert().values(part="a"))}
        inbox.consume_credit(sessionmaker(engine), inbox.MessageKey(message_id="m"), message)
        return tables.stored() != Stored("a", 1)

    assert exit_code_of_child(deliver) == 0
    assert tables.stored() == Stored("", 0)
    engine.dispose()


@pytest.mark.parametrize("journal_mode", ["wal", "delete"])
@pytest.mark.parametrize("follows_advice", [False, True])
def test_child_refuses_a_wal_file_that_was_open_during_the_fork(tmp_path, runtime, journal_mode, follows_advice):
    """Its own process has no other SQLite connection, which would count too."""
    program = f"""
import os, sqlalchemy as sa, sqlalchemy.orm
import {package(runtime, "managed").__name__} as inbox
engine = sa.create_engine("sqlite:///shop.db")
with engine.begin() as connection:
    connection.exec_driver_sql("PRAGMA journal_mode = {journal_mode}")
    inbox.Marker.metadata.create_all(connection)
if {follows_advice}:
    engine.dispose()
if not os.fork():
    message = dict(work=lambda session: None)
    try:
        inbox.consume_credit(sa.orm.sessionmaker(engine), inbox.MessageKey(message_id="m"), message)
    except inbox.AtomicityError as error:
        print(error, flush=True)
    os._exit(0)
os.wait()
print(engine.connect().scalar(sa.select(sa.func.count()).select_from(inbox.Marker)))
"""
    output = subprocess.check_output([sys.executable, "-c", program], env=warm(environment()), text=True, cwd=tmp_path)
    *errors, markers = output.splitlines()
    is_refused = journal_mode == "wal" and not follows_advice
    assert (len(errors), int(markers)) == ((1, 0) if is_refused else (0, 1))
    assert all("call engine.dispose()" in error for error in errors)


def test_platform_without_fork():
    program = f"""
import os, random, sqlalchemy.orm
del os.register_at_fork
import {package("none", "caller").__name__} as inbox
engine = sqlalchemy.create_engine("sqlite://")
inbox.Marker.metadata.create_all(engine)
print(inbox.claim_credit(sqlalchemy.orm.Session(engine), inbox.MessageKey(message_id="m")))
"""
    assert subprocess.check_output([sys.executable, "-c", program], env=environment(), text=True) == "True\n"
