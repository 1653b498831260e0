"""With a synchronous PostgreSQL standby, a message is acknowledged only once the standby has its marker."""

import asyncio
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from importlib import import_module
from itertools import count
from operator import methodcaller
from threading import Event

import pytest
from sqlalchemy import NullPool, select, text
from sqlalchemy.exc import OperationalError
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from tests.databases.topology.private_servers import PostgreSQL, postgresql_server
from tests.databases.topology.waiting import TIMEOUT, wait_until
from tests.databases.topology.workload import CONSUMERS, TRANSACTIONAL, create_tables, effects
from tests.support.generated import ASYNC, generated

WAITING = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND usename = 'consumer'"
CALLER = (
    "inbox: orders\ndialects: [postgresql]\nkey: {message_id: string(100)}\ntransaction: caller\nconsumers: [plain]\n"
)


@pytest.fixture
def primary():
    with postgresql_server() as server:
        create_tables(server)
        server.sql(
            "CREATE ROLE consumer LOGIN",
            "ALTER ROLE consumer SET lock_timeout = '100s'",
            "GRANT SELECT, INSERT, UPDATE ON inbox, effects TO consumer",
            "GRANT USAGE ON effects_id_seq TO consumer",
        )
        yield server


@pytest.fixture
def standby(primary):
    with PostgreSQL() as server:
        server.copy_from(primary)
        yield server


def make_synchronous(primary):
    """Restart, because a reload takes effect at an unknown time."""
    primary.crash()
    primary.start("--synchronous_standby_names=FIRST 1 (Standby)")
    primary.sql("CHECKPOINT")  # The checkpointer is what publishes the setting.


@contextmanager
def threads(primary):
    """Yield a thread pool. The primary ends first, so that no thread is left waiting for it."""
    with ThreadPoolExecutor(12) as pool:
        try:
            yield pool
        finally:
            primary.crash()


def deliver_async(url, name):
    package = generated(ASYNC)
    sessions = async_sessionmaker(create_async_engine(url, poolclass=NullPool))
    key = package.MessageKey(message_id=name)

    async def handle(session, message):
        await session.execute(text("INSERT INTO effects (name) VALUES (:name)"), {"name": message})

    return asyncio.run(package.runtime.consume(sessions, "plain", key, name, handle)).outcome.name


def deliver_in_own_transaction(sessions, name):
    package = generated(CALLER)
    with sessions.begin() as session, package.deduplicate_plain(session, package.MessageKey(message_id=name)) as is_new:
        return "PROCESSED" if is_new else "DUPLICATE"


def test_a_duplicate_waits_until_the_standby_has_its_marker(primary, standby, workload):
    for driver in ("psycopg2", "pg8000", "asyncpg"):
        pytest.importorskip(driver)
    for spec in (ASYNC, CALLER):
        generated(spec)
    make_synchronous(primary)
    sessions = workload.sessions(primary.url(user="consumer"))
    unreplicated = workload.sessions(primary.url().update_query_dict({"options": "-c synchronous_commit=local"}))
    with threads(primary) as pool:
        interrupted = pool.submit(workload.try_delivery, sessions, "plain")
        (pid,) = wait_until(lambda: primary.sql(WAITING))
        primary.sql(f"SELECT pg_terminate_backend({pid})")
        assert not interrupted.result(TIMEOUT)
        wait_until(lambda: not primary.sql(WAITING))
        for name in CONSUMERS[1:]:
            assert workload.deliver(unreplicated, name) == "PROCESSED"

        duplicates = [pool.submit(workload.deliver, sessions, name) for name in CONSUMERS]
        duplicates.append(pool.submit(deliver_in_own_transaction, sessions, "plain"))
        for driver in ("psycopg2", "pg8000"):
            other_sessions = workload.sessions(primary.url(driver, "consumer"))
            duplicates.append(pool.submit(workload.deliver, other_sessions, "plain"))
        for driver in ("psycopg", "asyncpg"):
            duplicates.append(pool.submit(deliver_async, primary.url(driver, "consumer"), "plain"))

        def all_are_waiting():
            assert [future.result() for future in duplicates if future.done()] == []
            return len(primary.sql(WAITING)) == len(duplicates)

        wait_until(all_are_waiting)
        standby.start()
        assert {future.result(TIMEOUT) for future in duplicates} == {"DUPLICATE"}
    assert standby.sql(f"SELECT pg_promote(true, {TIMEOUT})") == [True]
    assert effects(standby) == ["batched", "fast", "plain"]
    assert workload.deliver(workload.sessions(standby.url()), "mail") == "DUPLICATE"


def test_a_batch_waits_until_the_standby_has_its_markers(primary, standby, workload):
    """A batch of several messages claims and looks up its markers with arrays."""
    make_synchronous(primary)
    sessions = workload.sessions(primary.url(user="consumer"))
    unreplicated = workload.sessions(primary.url().update_query_dict({"options": "-c synchronous_commit=local"}))
    old, new = (["a", "b", "c"], ["d", "e", "f"])
    assert workload.deliver_batch(unreplicated, old) == ["PROCESSED"] * 3
    with threads(primary) as pool:
        batches = [pool.submit(workload.deliver_batch, sessions, names) for names in (old, new)]

        def both_are_waiting():
            assert [batch.result() for batch in batches if batch.done()] == []
            return len(primary.sql(WAITING)) == len(batches)

        wait_until(both_are_waiting)
        standby.start()
        assert [batch.result(TIMEOUT) for batch in batches] == [["DUPLICATE"] * 3, ["PROCESSED"] * 3]
    assert standby.sql(f"SELECT pg_promote(true, {TIMEOUT})") == [True]
    assert workload.deliver_batch(workload.sessions(standby.url()), old + new) == ["DUPLICATE"] * 6
    assert effects(standby) == old + new


def test_a_canceled_wait_for_the_standby_is_transient(primary, workload):
    for driver in ("psycopg2", "pg8000", "asyncpg"):
        pytest.importorskip(driver)
    make_synchronous(primary)
    sessions = workload.sessions(primary.url(user="consumer"))
    with threads(primary) as pool:

        def cancel(deliver, *arguments, package=workload.package):
            future = pool.submit(deliver, *arguments)
            (pid,) = wait_until(lambda: primary.sql(WAITING))
            primary.sql(f"SELECT pg_cancel_backend({pid})")
            with pytest.raises(OperationalError, match="synchronous standby was canceled") as raised:
                future.result(TIMEOUT)
            assert package.classify(raised.value).name == "TRANSIENT"

        # The last two are duplicates.
        for name in (*CONSUMERS, "plain", "batched"):
            cancel(workload.deliver, sessions, name)
        assert workload.calls == []
        for driver in ("psycopg", "asyncpg"):
            for name in (f"new on {driver}", "plain"):
                cancel(deliver_async, primary.url(driver, "consumer"), name, package=generated(ASYNC))

        # Dead letters are stored through this function.
        maintenance = import_module(f"{workload.package.__name__}._core.consume.own_work_sync")
        in_transaction = partial(maintenance.in_transaction, workload.package.runtime.INBOX)
        for driver in ("psycopg", "psycopg2", "pg8000"):
            sessions = workload.sessions(primary.url(driver, "consumer"))
            cancel(workload.deliver, sessions, f"plain {driver}")
            cancel(in_transaction, sessions, methodcaller("exec_driver_sql", "UPDATE effects SET name = name"))
            # The warning does not affect the connection's next commit.
            assert in_transaction(sessions, methodcaller("scalar", select(1))) == 1


def test_promotion_under_load_loses_and_repeats_nothing(primary, standby, workload):
    make_synchronous(primary)
    standby.start()
    sessions = workload.sessions(primary.url(user="consumer"))
    sent = set()
    acknowledged = set()
    has_failed = Event()

    def work(consumer):
        for number in count():
            name = f"{consumer} {number}"
            sent.add(name)
            if workload.try_delivery(sessions, name):
                acknowledged.add(name)
            elif has_failed.is_set():
                return

    with threads(primary) as pool:
        try:
            # Two workers race for each message.
            workers = [pool.submit(work, consumer) for consumer in 2 * TRANSACTIONAL]
            wait_until(lambda: len(acknowledged) >= 200)
            standby.crash()
            wait_until(lambda: primary.sql(WAITING))
            # Interrupt the waiting commits, so that the other workers find markers that the standby lacks.
            interrupted = primary.sql(f"SELECT pid, pg_terminate_backend(pid) FROM ({WAITING}) AS waiting")
            wait_until(lambda: set(primary.sql(WAITING)) - set(interrupted))
        finally:
            has_failed.set()
    for worker in workers:
        worker.result()
    standby.start()
    assert standby.sql(f"SELECT pg_promote(true, {TIMEOUT})") == [True]

    assert acknowledged <= set(effects(standby))
    promoted = workload.sessions(standby.url(user="consumer"))
    assert all(workload.try_delivery(promoted, name) for name in sent)
    assert effects(standby) == sorted(sent)


def test_probe_recognizes_each_kind_of_replication(primary, standby, probe):
    def warnings(**query):
        report = probe(primary.url(user="consumer").update_query_dict(query))
        assert (report["code"], list(report["unseen"])) == (0, ["sequence"])
        return report["warnings"]

    wait_until(lambda: not primary.sql("SELECT pid FROM pg_stat_replication"))
    assert warnings() == ["replication: the server reports slot of a disconnected standby: standby"]
    standby.start()
    wait_until(lambda: primary.sql("SELECT state FROM pg_stat_replication") == ["streaming"])
    assert warnings() == ["replication: the server reports asynchronous standby: standby"]

    primary.sql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (other, Standby)'", "SELECT pg_reload_conf()")
    wait_until(lambda: primary.sql("SELECT sync_state FROM pg_stat_replication") == ["quorum"])
    assert warnings() == []
    assert warnings(options="-c synchronous_commit=local") == [
        "replication: the server reports synchronous_commit = local"
    ]
    assert warnings(options="-c client_min_messages=error") == [
        "replication: the server reports client_min_messages = error, which hides a canceled wait for the standby"
    ]
    consumer = primary.url(user="consumer")
    for setting in ("synchronous_commit = local", "client_min_messages = error"):
        primary.sql(f"ALTER ROLE consumer SET {setting}")
        (fix,) = probe(consumer)["fixes"]
        primary.sql("SET ROLE consumer", fix)
        assert warnings() == []
    # This needs a private server too.
    primary.sql("ALTER SYSTEM SET fsync = off", "SELECT pg_reload_conf()")
    (fix,) = wait_until(lambda: probe(consumer)["fixes"])
    primary.sql(*re.findall("`(.+?)`", fix))
    wait_until(lambda: not probe(consumer)["fixes"])

    # The server may have no other locale installed, so a function reports one.
    primary.sql(
        "CREATE SCHEMA german AUTHORIZATION consumer",
        "CREATE FUNCTION german.current_setting(text) RETURNS text LANGUAGE sql AS "
        "$$ SELECT CASE $1 WHEN 'lc_messages' THEN 'de_DE.UTF-8' ELSE pg_catalog.current_setting($1) END $$",
    )
    (warning,) = warnings(options="-c search_path=public,german,pg_catalog")
    assert "a non-English lc_messages" in warning

    report = probe(standby.url(user="consumer"), "--live")
    assert (report["code"], report["findings"]) == (1, ["standby: the server is in recovery"])
    assert {"rights", "delivery"} <= report["unseen"].keys()
