"""Behind PgBouncer in transaction mode, each handler runs its own statement."""

import asyncio
import os
import shutil
import socket
import subprocess
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

import pytest
from sqlalchemy import NullPool, create_engine, text
from sqlalchemy.ext.asyncio import async_sessionmaker
from sqlalchemy.orm import sessionmaker

from tests.conftest import missing
from tests.runtime.consume.claim_paths import PATHS, Rivals
from tests.support import shop
from tests.support.command_line import command_engine
from tests.support.generated import generated
from tests.support.repositories import count, execute

SPEC = """
inbox: orders
dialects: [postgresql]
key: {message_id: string(100)}
consumers: [credit, debit]
retention: 30d
"""
# The `connect_args` that docs/databases.md gives for an application's own engine.
UNPREPARED = {
    "psycopg": {"prepare_threshold": None},
    "asyncpg": {
        "statement_cache_size": 0,
        "prepared_statement_cache_size": 0,
        "prepared_statement_name_func": lambda: "",
    },
}


@pytest.fixture
def pooled_url(postgresql_url):
    """Start a PgBouncer that does not track prepared statements, and return its URL."""
    program = shutil.which("pgbouncer") or shutil.which("pgbouncer", path="/usr/sbin")
    if program is None:
        missing("pgbouncer is not installed")
    version = subprocess.check_output([program, "--version"], text=True).split()[1]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    server = postgresql_url.translate_connect_args(username="user", database="dbname")
    settings = [
        "[databases]",
        "pooled = " + " ".join(f"{name}='{value}'" for name, value in server.items()),
        "[pgbouncer]",
        "listen_addr = 127.0.0.1",
        f"listen_port = {port}",
        "unix_socket_dir =",
        "auth_type = any",
        "pool_mode = transaction",
    ]
    if tuple(map(int, version.split(".")[:2])) >= (1, 21):
        settings.append("max_prepared_statements = 0")
    if os.geteuid() == 0:
        settings.append("user = nobody")  # PgBouncer does not run as root.
    with tempfile.TemporaryDirectory() as folder:
        config = Path(folder, "pgbouncer.ini")
        config.write_text("\n".join(settings))
        with subprocess.Popen([program, config]) as process:
            try:
                wait_for_port(process, port)
                yield postgresql_url.set(
                    drivername="postgresql+psycopg", host="127.0.0.1", port=port, database="pooled"
                )
            finally:
                process.kill()


def wait_for_port(process, port):
    deadline = time.monotonic() + 30
    while process.poll() is None and time.monotonic() < deadline:
        with socket.socket() as client:
            if client.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.02)
    pytest.fail("pgbouncer did not start")


@contextmanager
def worker(url, api, consumer):
    """Yield a function that consumes messages on the engine that `run` would use."""
    package = generated(f"{SPEC}api: {api}\nbroker: {{kind: kafka, client: confluent-kafka}}\n")
    engine = command_engine(package, url, concurrency=1)
    sessions = async_sessionmaker(engine) if api == "async" else sessionmaker(engine)

    def insert(session, number):
        session.execute(text(f"INSERT INTO {consumer} VALUES (:number)"), {"number": number})

    async def insert_async(session, number):
        await session.run_sync(insert, number)

    handle = insert_async if api == "async" else insert
    with asyncio.Runner() as runner:
        finish = runner.run if api == "async" else lambda result: result

        def consume(numbers):
            for number in numbers:
                key = package.MessageKey(message_id=str(number))
                finish(package.runtime.consume(sessions, consumer, key, number, handle))

        try:
            yield consume
        finally:
            finish(engine.dispose())


def create_tables(url):
    engine = create_engine(url, poolclass=NullPool, connect_args={"prepare_threshold": None})
    generated(f"{SPEC}api: sync\n").Marker.metadata.create_all(engine)
    execute(url, "CREATE TABLE credit (number int)", "CREATE TABLE debit (number int)")
    return engine


@pytest.mark.parametrize(
    ("driver", "api"),
    [("psycopg", "sync"), ("psycopg2", "sync"), ("pg8000", "sync"), ("psycopg", "async"), ("asyncpg", "async")],
)
def test_a_worker_can_move_to_another_server_connection(pooled_url, driver, api):
    pytest.importorskip(driver)
    other_client = create_tables(pooled_url)
    url = pooled_url.set(drivername=f"postgresql+{driver}")
    with worker(url, api, "credit") as credit, worker(url, api, "debit") as debit:
        credit(range(10))
        with other_client.begin() as connection:
            connection.execute(text("SELECT 1"))  # Occupy the server connection that `credit` used.
            debit(range(10))
        debit(range(10, 20))
    assert (count(pooled_url, "credit"), count(pooled_url, "debit")) == (10, 20)
    assert count(pooled_url, "pg_prepared_statements") == 0


def test_racing_deliveries_are_applied_once_on_every_path(postgresql_url, pooled_url, monkeypatch):
    direct = create_engine(postgresql_url.set(drivername="postgresql+psycopg"), poolclass=NullPool)
    with direct.begin() as connection:
        shop.create_tables(connection, generated(f"{SPEC}api: sync\n"))
    for path in PATHS:
        connect_args = UNPREPARED[path.driver.removesuffix("_async")]
        with monkeypatch.context() as patch:
            rivals = Rivals(path, patch, direct, pooled_url, connect_args=connect_args)
            rivals.assert_applied_once(first_commits=True)
            rivals.assert_applied_once(first_commits=False)


def test_a_name_collision_on_the_engine_of_the_application_is_logged_once(pooled_url, call, monkeypatch, caplog):
    create_tables(pooled_url)
    package = generated(f"{SPEC}api: sync\n")
    engine = create_engine(pooled_url, connect_args={"prepare_threshold": 0})
    monkeypatch.setattr(package, "sessions", sessionmaker(engine), raising=False)
    codes = [call(package, None, "stats", "--sessions", f"{package.__name__}:sessions").code for _ in range(4)]
    assert codes.count(3) >= 2
    assert [record.levelname for record in caplog.records if "prepare_threshold" in record.message] == ["ERROR"]


@pytest.mark.parametrize(
    ("driver", "api"), [("psycopg", "sync"), ("psycopg2", "sync"), ("pg8000", "sync"), ("asyncpg", "async")]
)
def test_a_worker_leaves_no_setting_for_other_clients(pooled_url, driver, api):
    other_client = create_tables(pooled_url)
    with worker(pooled_url.set(drivername=f"postgresql+{driver}"), api, "credit") as credit:
        credit([1])
    changed = text("SELECT name FROM pg_settings WHERE source = 'session' AND name ~ '^tcp_|timeout'")
    with other_client.connect() as connection:
        assert connection.scalars(changed).all() == []
