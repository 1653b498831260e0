"""Both ends of a command's connection give up on a vanished host, but not on a slow one.

The cases of a test mostly wait, so they run concurrently.
"""

import asyncio
import os
import socket
import ssl
import sys
import time
from contextlib import ExitStack, closing
from functools import partial
from tempfile import TemporaryDirectory
from threading import Thread, Timer

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.util import greenlet_spawn

from inboxgen.runtime.engines import keepalives
from inboxgen.runtime.engines.setup import EngineSetup
from inboxgen.runtime.engines.socket_internals import find_socket
from inboxgen.runtime.worker.engine import WorkerEngineSetup
from tests.databases.topology.dropping_proxy import DroppingProxy
from tests.support.generated import generated
from tests.support.pages import snippets
from tests.support.servers import autocommit_engine

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux's socket options")

SPEC = "inbox: orders\ndialects: [postgresql, mysql, mariadb]\nconsumers: [credit]\n"
POSTGRESQL = ("psycopg", "psycopg_async", "psycopg2", "asyncpg", "pg8000")
MARIADB = ("pymysql", "mysqldb", "mysqlconnector", "mariadbconnector", "aiomysql", "asyncmy")
DEFAULTS = [15, 5, 3, 30_000]
SHORT = [1, 1, 1, 1000]  # An idle connection ends after two seconds.
SLOW_SECONDS = 3
DEADLINE_SECONDS = 30


@pytest.fixture
def short_limits(monkeypatch):
    limits = [limit._replace(value=value) for limit, value in zip(keepalives.LIMITS, SHORT, strict=True)]
    monkeypatch.setattr(keepalives, "LIMITS", limits)


@pytest.fixture
def postgresql_urls(postgresql_url):
    return [postgresql_url.set(drivername=f"postgresql+{driver}") for driver in POSTGRESQL]


@pytest.fixture
def urls(postgresql_urls, mariadb_url):
    return postgresql_urls + [with_driver(mariadb_url, driver) for driver in MARIADB]


@pytest.fixture
def new_proxy():
    with ExitStack() as stack:
        yield lambda *arguments: stack.enter_context(closing(DroppingProxy(*arguments)))


def with_driver(url, driver):
    query = {"use_pure": "true"} if driver == "mysqlconnector" else {}
    return url.set(drivername=f"{url.get_backend_name()}+{driver}", query=query)


def on_engine(url, function, setup=None, **connect_args):
    """Return the result of `function` for the engine that a command creates, whether sync or async."""
    setup = setup or EngineSetup()
    options = setup.options(url.render_as_string(hide_password=False))
    options["connect_args"] |= connect_args
    is_async = url.get_dialect().is_async
    engine = create_async_engine(url, **options).sync_engine if is_async else sa.create_engine(url, **options)
    setup.configure(engine)

    def call():
        try:
            return function(engine)
        finally:
            engine.dispose()

    return asyncio.run(greenlet_spawn(call)) if is_async else call()


def concurrently(cases):
    """Return each function's result or error. The threads are daemons, so that one that hangs only fails the test."""
    results = dict.fromkeys(cases, "still waiting")

    def run(name):
        try:
            results[name] = cases[name]()
        except Exception as error:
            results[name] = error

    threads = [Thread(target=run, args=(name,), daemon=True) for name in cases]
    for thread in threads:
        thread.start()
    deadline = time.monotonic() + DEADLINE_SECONDS
    for thread in threads:
        thread.join(deadline - time.monotonic())
    return results


def sleep_statement(engine, seconds):
    return f"SELECT {'pg_sleep' if engine.name == 'postgresql' else 'SLEEP'}({seconds})"


def client_limits(engine):
    with engine.connect() as connection:
        found = find_socket(engine.driver, connection.connection.driver_connection)
        with socket.socket(fileno=os.dup(found if isinstance(found, int) else found.fileno())) as tcp:
            options = (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT, socket.TCP_USER_TIMEOUT)
            return [tcp.getsockopt(socket.IPPROTO_TCP, option) for option in options]


def server_limits(engine):
    names = ("tcp_keepalives_idle", "tcp_keepalives_interval", "tcp_keepalives_count", "tcp_user_timeout")
    with engine.connect() as connection:
        return [int(connection.scalar(sa.func.current_setting(name).select())) for name in names]


def select_one(engine):
    with engine.connect() as connection:
        return connection.scalar(sa.text("SELECT 1"))


def test_client_reconnects_after_its_server_vanishes(urls, new_proxy, short_limits):
    package = generated(SPEC)

    def fail_over(proxy, moment, engine):
        with pytest.raises(Exception) as raised, engine.begin() as connection:
            if moment == "before a statement":
                proxy.vanish()
            else:
                Timer(0.5, proxy.vanish).start()
            connection.exec_driver_sql(sleep_statement(engine, SLOW_SECONDS))
        return package.classify(raised.value), select_one(engine)

    cases = {}
    for url in urls:
        for moment in ("before a statement", "during a statement"):
            proxy = new_proxy(url)
            function = partial(fail_over, proxy, moment)
            cases[url.drivername, moment] = partial(on_engine, proxy.url, function, WorkerEngineSetup(1))
    assert concurrently(cases) == dict.fromkeys(cases, (package.Verdict.TRANSIENT, 1))


def test_postgresql_releases_the_locks_of_a_vanished_client(postgresql_urls, new_proxy, short_limits):
    observer = autocommit_engine(postgresql_urls[0])

    def abandon_lock(proxy, lock, moment, engine):
        with engine.connect() as connection, observer.connect() as successor:
            connection.exec_driver_sql(f"SELECT pg_advisory_xact_lock({lock})")
            assert not successor.scalar(sa.func.pg_try_advisory_xact_lock(lock).select())
            if moment == "in a handler":
                time.sleep(0.5)  # for the last acknowledgement
                proxy.vanish()
            else:  # The server's reply is never acknowledged.
                Timer(0.3, proxy.vanish).start()
                with pytest.raises(Exception):  # noqa: B017
                    connection.exec_driver_sql("SELECT pg_sleep(1.6)")
            successor.exec_driver_sql(f"SELECT pg_advisory_xact_lock({lock})")
            connection.invalidate()
        return "released"

    cases = {}
    for url in postgresql_urls:
        for moment in ("in a handler", "during a statement"):
            proxy = new_proxy(url)
            function = partial(abandon_lock, proxy, len(cases), moment)
            cases[url.drivername, moment] = partial(on_engine, proxy.url, function)
    assert concurrently(cases) == dict.fromkeys(cases, "released")


def test_slow_statement_and_slow_handler_are_not_limited(urls, short_limits):
    def work(slow, engine):
        with engine.begin() as connection:
            connection.exec_driver_sql(sleep_statement(engine, SLOW_SECONDS if slow == "statement" else 0))
            time.sleep(SLOW_SECONDS if slow == "handler" else 0)  # also blocks an event loop
            return connection.scalar(sa.text("SELECT 1"))

    cases = {
        (url.drivername, slow): partial(on_engine, url, partial(work, slow), WorkerEngineSetup(1))
        for url in urls
        for slow in ("statement", "handler")
    }
    assert concurrently(cases) == dict.fromkeys(cases, 1)


def test_large_unread_result_needs_a_longer_user_timeout(postgresql_urls, short_limits):
    """The manual describes this limit, and its remedy."""

    def read_slowly(engine):
        with engine.connect() as connection:
            cursor = connection.connection.driver_connection.cursor()
            rows = cursor.stream("SELECT repeat('x', 100000) FROM generate_series(1, 300)")
            next(rows)
            time.sleep(SLOW_SECONDS)
            try:
                return 1 + sum(1 for _ in rows)
            except engine.dialect.loaded_dbapi.OperationalError:
                connection.invalidate()
                return "disconnected"

    url = postgresql_urls[0]
    patient = url.update_query_dict({"options": "-c tcp_user_timeout=0"})
    cases = {"ours": partial(on_engine, url, read_slowly), "none": partial(on_engine, patient, read_slowly)}
    results = concurrently(cases)
    assert results["none"] == 300
    if tuple(map(int, os.uname().release.split(".")[:2])) >= (5, 11):  # Earlier kernels differ.
        assert results["ours"] == "disconnected"


def test_default_limits(urls, postgresql_urls):
    assert [on_engine(url, client_limits) for url in urls] == [DEFAULTS] * len(urls)
    assert [on_engine(url, server_limits) for url in postgresql_urls] == [DEFAULTS] * len(postgresql_urls)


def test_server_limits_survive_a_rollback_of_the_first_transaction(postgresql_urls):
    def limits_after_rollback(engine):
        with engine.connect() as connection:
            connection.exec_driver_sql("SELECT 1")
            connection.rollback()
        return server_limits(engine)

    assert [on_engine(url, limits_after_rollback) for url in postgresql_urls] == [DEFAULTS] * len(postgresql_urls)


def test_engine_of_the_database_guide_has_the_same_limits(postgresql_urls, monkeypatch):
    url = postgresql_urls[0]
    (script,) = (sql for sql in snippets("databases.md", "sql") if "tcp_" in sql)
    with autocommit_engine(url).connect() as admin:
        admin.exec_driver_sql(script.replace("consumer_user", f"CURRENT_USER IN DATABASE {url.database}"))
    monkeypatch.setenv("DATABASE_URL", url.render_as_string(hide_password=False))
    (example,) = (code for code in snippets("databases.md", "python") if "create_engine" in code)
    module = {}
    exec(example, module)
    with module["SessionLocal"]() as session:
        assert session.connection().connection.driver_connection.prepare_threshold is None
    assert (client_limits(module["engine"]), server_limits(module["engine"])) == (DEFAULTS, DEFAULTS)
    module["engine"].dispose()


def test_limits_apply_to_the_connection_of_the_relays_watchdog(postgresql_urls):
    def limits_outside_the_pool(engine):
        engine.pool = engine.pool.recreate()  # as `separate_connection` does
        return client_limits(engine), server_limits(engine)

    for url in postgresql_urls:
        assert on_engine(url, limits_outside_the_pool, WorkerEngineSetup(1)) == (DEFAULTS, DEFAULTS)


@pytest.mark.parametrize("driver", ["pymysql", "mysqlconnector", "aiomysql", "asyncmy"])
def test_limits_apply_with_tls(mysql_url, driver):
    def cipher_and_limits(engine):
        with engine.connect() as connection:
            cipher = connection.exec_driver_sql("SHOW STATUS LIKE 'Ssl_cipher'").one()[1]
        return bool(cipher), client_limits(engine)

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    tls = {} if driver == "mysqlconnector" else {"ssl": context}
    assert on_engine(with_driver(mysql_url, driver), cipher_and_limits, **tls) == (True, DEFAULTS)


def test_client_keeps_stricter_settings_and_those_of_the_url(postgresql_urls):
    url = postgresql_urls[0]
    longer = url.update_query_dict({"tcp_user_timeout": "90000"})
    assert on_engine(longer, client_limits, keepalives_idle=7) == [7, 5, 3, 90_000]
    assert on_engine(url.update_query_dict({"keepalives": "0"}), client_limits)[3] == 0


def test_server_keeps_stricter_settings_and_those_of_the_role_or_url(postgresql_urls):
    url = postgresql_urls[0]
    with autocommit_engine(url).connect() as admin:
        admin.exec_driver_sql(f"ALTER DATABASE {url.database} SET tcp_keepalives_idle = 7")
        admin.exec_driver_sql(f"ALTER DATABASE {url.database} SET tcp_keepalives_interval = 70")
        admin.exec_driver_sql(f"ALTER ROLE CURRENT_USER IN DATABASE {url.database} SET tcp_keepalives_count = 8")
    longer = url.update_query_dict({"options": "-c tcp_user_timeout=90000"})
    assert on_engine(longer, server_limits) == [7, 5, 8, 90_000]


def test_server_that_rejects_the_settings_is_usable(postgresql_urls):
    url = postgresql_urls[0]
    with autocommit_engine(url).connect() as admin:
        admin.exec_driver_sql("CREATE VIEW public.pg_settings AS SELECT 1 AS unexpected")
        admin.exec_driver_sql(f"ALTER DATABASE {url.database} SET search_path = public, pg_catalog")
    assert [on_engine(url, server_limits)[3] for url in postgresql_urls] == [0] * len(postgresql_urls)


def test_options_that_a_system_lacks_are_skipped(postgresql_urls, monkeypatch):
    idle, interval, *others = keepalives.LIMITS
    monkeypatch.setattr(socket, "TCP_REJECTED", 9999, raising=False)
    lacking = [
        idle._replace(socket_option="TCP_MISSING", server_setting="tcp_missing"),
        interval._replace(socket_option="TCP_REJECTED"),
    ]
    monkeypatch.setattr(keepalives, "LIMITS", [*lacking, *others])
    assert on_engine(postgresql_urls[0], client_limits)[2:] == DEFAULTS[2:]
    assert on_engine(postgresql_urls[0], server_limits)[1:] == DEFAULTS[1:]


def test_unix_sockets_are_usable(urls, new_proxy):
    for url in urls:
        with TemporaryDirectory() as folder:  # `tmp_path` can be too long for a socket.
            path = f"{folder}/.s.PGSQL.5432"
            new_proxy(url, path)
            if url.get_backend_name() == "mariadb":
                query = {"unix_socket": path}
            else:
                query = {"unix_sock": path} if url.get_driver_name() == "pg8000" else {"host": folder, "port": "5432"}
            assert on_engine(url._replace(host=None, port=None).update_query_dict(query), select_one) == 1


def test_renamed_socket_is_not_found():
    assert [find_socket(driver, object()) for driver in ("asyncpg", "pymysql", "pyodbc")] == [None] * 3


def test_borrowed_descriptor_stays_open_and_blocking():
    with socket.socket() as owner:
        socket.setdefaulttimeout(5)
        try:
            with keepalives._borrow(owner.fileno()) as borrowed:
                assert borrowed.fileno() == owner.fileno()
        finally:
            socket.setdefaulttimeout(None)
        del borrowed
        assert os.get_blocking(owner.fileno())
