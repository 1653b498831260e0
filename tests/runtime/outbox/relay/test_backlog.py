"""A batch's cost does not grow with the backlog. The databases count their own work, so nothing is timed."""

import tracemalloc
from threading import Event

import sqlalchemy as sa

from tests.runtime.outbox.relay.conftest import on
from tests.runtime.outbox.relay.table import FUTURE, Broker, module

KEYS = [f"{letter}1" for letter in "abcdefghij"]
DOUBLINGS = 10
BACKLOG = len(KEYS) * 2**DOUBLINGS
_INSTRUCTIONS_PER_ROW = 40  # of SQLite's virtual machine
_ROWS_READ = """
    SELECT seq_tup_read + idx_tup_fetch + idx_scan FROM pg_stat_xact_user_tables WHERE relname LIKE '%outbox'"""


def add_backlog(table):
    table.add(*KEYS)
    names = ["id", "aggregatetype", "aggregateid", "type", "payload", "created_at"]
    for _ in range(DOUBLINGS):
        table.execute(table.table.insert().from_select(names, sa.select(*(table.table.c[name] for name in names))))


def relay_until(table, last, batch_size):
    """Relay up to the wave with `last`. Return the messages, and about how many rows the database read for them."""
    stop = Event()
    broker = Broker(before=lambda names: last in names and stop.set())
    ticks = []

    def rows_read():
        if connection.dialect.name == "postgresql":
            return connection.scalar(sa.text(_ROWS_READ))
        if connection.dialect.name == "sqlite":
            return len(ticks)
        return sum(int(count) for _, count in connection.execute(sa.text("SHOW SESSION STATUS LIKE 'Handler_read%'")))

    with table.engine.begin() as connection:
        if connection.dialect.name == "sqlite":
            connection.connection.set_progress_handler(lambda: ticks.append(1), _INSTRUCTIONS_PER_ROW)
        connection.detach()
        before = rows_read()
        table.relay(broker, stop=stop, batch_size=batch_size).drain(connection)
        return broker.received, rows_read() - before


def test_a_batch_reads_only_the_start_of_a_backlog(table):
    table.add("-1", "-2")
    add_backlog(table)
    table.add("z1", "-3", failed=1, attempts=1, retry_at=FUTURE)
    received, rows_read = relay_until(table, "-1", batch_size=100)
    assert set(received) == {"-1", "-2", *KEYS}
    assert 100 <= rows_read < BACKLOG / 5


def test_held_rows_are_passed_once_to_find_a_backlog_and_once_for_each_batch(table):
    add_backlog(table)
    table.add(*KEYS, failed=1, attempts=1, retry_at=FUTURE)
    table.add("z1")
    received, rows_read = relay_until(table, "z1", batch_size=500)
    assert received == ["z1"]
    assert rows_read < 4.5 * BACKLOG  # in each pass, each row and a lookup of its key

    names = [f"-{number}" for number in range(5)]
    table.add(*names)
    received, rows_read = relay_until(table, names[-1], batch_size=1)
    assert received == names
    assert rows_read / len(names) < 3 * BACKLOG


@on("postgresql")
def test_no_plan_is_kept_from_the_empty_table(table):
    with table.engine.connect() as connection:
        module("_core.outbox.connections").prepare_connection(connection, table.outbox)
        for _ in range(20):
            table.relay(Broker()).drain(connection)
        plans = "SELECT sum(generic_plans) FROM pg_prepared_statements WHERE statement LIKE '%is_claimed%'"
        assert connection.scalar(sa.text(plans)) == 0


def test_large_bodies_keep_their_content_and_order(table):
    sizes = [0, 200_000, 0, 9000]
    for number, size in enumerate(sizes):
        table.add(f"a{number}", padding=size)
    sent = []
    table.relay_once(sent.append)
    assert [message.fields()["padding"] for message in sent] == ["x" * size for size in sizes]


@on("sqlite")
def test_large_bodies_are_read_a_few_at_a_time(table, monkeypatch):
    monkeypatch.setattr(module("_core.outbox.store"), "_MAX_BATCH_BYTES", 500_000)
    table.add(*(f"-{number}" for number in range(100)), padding=100_000)
    tracemalloc.start()
    try:
        sent = table.relay_once(lambda _: None)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert sent == 100
    assert peak < 5_000_000  # half of the backlog
