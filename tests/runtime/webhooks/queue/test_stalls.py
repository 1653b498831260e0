"""No request, handler or clock holds up the others unnoticed."""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
from sqlalchemy import NullPool, create_engine, event, update
from sqlalchemy.exc import OperationalError
from sqlalchemy.orm import sessionmaker

from tests.runtime.webhooks.queue.queued import GITHUB, SPECS, QueuedServer, ids_of
from tests.support import shop
from tests.support.databases import SHORT_LOCK_TIMEOUT

ON_EACH_DATABASE = pytest.mark.parametrize("on", ["sqlite", "postgresql", "mysql", "mariadb"])


def fail_once(server):
    server.errors["a"] = LookupError()
    server.push("a")
    server.work()
    server.errors.clear()
    server.pass_time(days=1)


@pytest.mark.parametrize(("on", "scheme"), [("mysql", "mysql"), ("mariadb", "mariadb"), ("mariadb", "mysql")])
def test_a_retry_does_not_block_the_route(queued, scheme):
    server = queued(GITHUB)
    url = server.engine.url.set(drivername=f"{scheme}+pymysql")
    server = QueuedServer(GITHUB, create_engine(url, poolclass=NullPool), server._call)
    fail_once(server)
    # New requests belong in the gap before the event's row.
    assert server.letters[0].identity > server.identities.ALL_REQUESTS[1]
    statuses = []

    @event.listens_for(server.engine, "connect")
    def shorten_waits(connection, _):
        connection.cursor().execute("SET innodb_lock_wait_timeout = 1")

    def apply(session, message):
        if message["id"] == "a":
            with ThreadPoolExecutor() as threads:
                statuses.append(threads.submit(server.push, "b").result())

    server._harness.set_handler("credit", apply)
    server.work()
    assert statuses == [204]


@pytest.mark.parametrize("on", ["postgresql", "mysql", "mariadb"])
def test_a_worker_neither_waits_for_the_poll_of_another_nor_takes_its_requests(queued, on):
    """Otherwise a worker that freezes before it commits a poll would stop all the others."""
    server = queued(GITHUB)
    for id in "abc":
        server.push(id)
    write = server.package.core("dead_letters.writes_sync").write_with_retries
    in_own_transaction = partial(write, server.queue.letters.inbox, sessionmaker(server.engine))

    def poll_without_waiting(connection):
        connection.exec_driver_sql(SHORT_LOCK_TIMEOUT[on])
        return server.queue.take(connection, "credit", 10)

    def poll_and_freeze(connection):
        return server.queue.take(connection, "credit", 1), in_own_transaction(poll_without_waiting)

    first, second = in_own_transaction(poll_and_freeze)
    assert (ids_of(first), ids_of(second)) == (["a"], ["b", "c"])


@pytest.mark.parametrize("on", ["mariadb"])
def test_a_retry_may_select_another_schema(queued):
    server = queued(GITHUB)
    fail_once(server)

    def apply(session, message):
        session.execute(shop.credit("a"))
        session.connection().execution_options(schema_translate_map={None: "tenant_7"})

    server._harness.set_handler("credit", apply)
    server.work()
    assert (server.effects, server.rows) == (Counter("a"), [])


@pytest.mark.parametrize("on", ["postgresql"])
def test_the_outage_of_another_database_does_not_pause_the_worker(queued, monkeypatch):
    psycopg = pytest.importorskip("psycopg")
    server = queued(GITHUB)
    server.errors["a"] = OperationalError("SELECT 1", None, psycopg.errors.AdminShutdown("the server is down"))
    pauses = []
    monkeypatch.setattr(server.package.core("worker.loop_sync").Loop, "_pause", lambda _, time: pauses.append(time))
    server.push("a")
    server.push("b")
    server.work()
    assert (server.effects, [row.reason for row in server.requests], pauses) == (Counter("b"), ["retrying"], [])


@pytest.mark.parametrize(
    ("on", "spec", "name"),
    [
        *((on, GITHUB, "event_id=a") for on in ["sqlite", "postgresql", "mysql"]),
        ("sqlite", SPECS["each"], "the request that begins with message_id=a"),
        ("sqlite", SPECS["own"], "the request in row 1"),
    ],
    ids=["sqlite", "postgresql", "mysql", "each", "own"],
)
def test_a_hung_handler_fails_the_monitors(queued, spec, name):
    server = queued(spec)
    server.push("a") if spec == GITHUB else server.post_batch("a", "b")
    server.age(days=2)
    (message,) = server.take()
    monitors = ["dead-letters check --max 9", "unfinished --max 9"]
    assert [server.command(monitor).code for monitor in monitors] == [0, 0]  # An old request has only just begun.

    with server.engine.begin() as connection:
        began = datetime.now(UTC) - timedelta(minutes=61)
        connection.execute(update(server.package.models.DeadLetter).values(last_at=began))
        server.queue.postpone(connection, [message.raw], 10, "at work")
    for result in map(server.command, monitors):
        assert result.code == 1
        assert f"Running for over an hour: {name}. If the handler hangs, restart the worker" in result.out
        assert "--concurrency" not in result.out

    server.pass_time(minutes=6)  # Its worker has been stopped.
    assert "1 request waits for the worker. Late: 1, " in server.command("dead-letters check").out


def new_polls(server):
    polls = server.package.core("webhooks.queue.polls").Polls(server.queue, "credit")

    def poll(limit=10):
        with server.engine.begin() as connection:
            return [message.delivery.headers["x-github-delivery"] for message in polls.take(connection, limit)]

    return poll


@pytest.fixture
def seconds():
    """A list whose only item a test can use as `monotonic()`."""
    return [0]


@ON_EACH_DATABASE
def test_requests_that_were_stored_while_the_clock_was_fast_are_due_soon(queued, monkeypatch, seconds):
    server = queued(GITHUB)
    monkeypatch.setattr(server.package.core("webhooks.queue.polls"), "monotonic", lambda: seconds[0])
    poll = new_polls(server)
    server.push("postponed")
    (message,) = server.take()
    with server.engine.begin() as connection:
        server.queue.postpone(connection, [message.raw], 60, "retrying")
    assert poll() == []
    for id in "abc":
        server.push(id)
    server.pass_time(minutes=-20)
    assert poll() == []  # Most polls do not look for them.
    seconds[0] += 30
    assert poll() == list("abc")


@ON_EACH_DATABASE
def test_a_poll_is_limited_by_bytes_but_takes_a_request_of_any_size(queued, monkeypatch):
    server = queued(GITHUB)
    monkeypatch.setattr(server.package.core("webhooks.queue.table"), "MAX_BYTES", 1000)
    for id, size in zip("abcde", [2000, 600, 600, 0, 0], strict=True):
        server.post({"id": id, "text": "x" * size}, **{"x-github-delivery": id, "x-github-event": "push"})
    poll = new_polls(server)
    assert [poll() for _ in range(3)] == [["a"], ["b", "c"], ["d", "e"]]


@pytest.mark.parametrize("on", ["postgresql"])
def test_after_a_slow_poll_only_some_start_at_the_beginning(queued, monkeypatch, seconds):
    server = queued(GITHUB)

    def slow_clock():
        seconds[0] += 0.2
        return seconds[0]

    monkeypatch.setattr(server.package.core("webhooks.queue.polls"), "monotonic", slow_clock)
    poll = new_polls(server)
    server.push("interrupted")
    assert poll() == ["interrupted"]
    server.push("behind")
    server.pass_time(minutes=1)
    server.push("new")
    assert poll() == ["new"]
    seconds[0] += 10
    assert [id for id in poll() if id != "new"] == ["interrupted", "behind"]
