"""Nothing is lost, and first copies are in order, with other writers and relays at work."""

from threading import Event

import sqlalchemy as sa

from tests.runtime.outbox.relay.conftest import SERVERS, on
from tests.runtime.outbox.relay.table import FUTURE, PAST, Broker, Table, row, wait_until


def test_a_wave_has_one_destination_and_no_key_twice(table):
    table.add("a1", "a2", "b1", "-1", "-2")
    table.add("a3", to="audit")
    assert table.drain(Broker()).waves == [["a1", "b1", "-1", "-2"], ["a2"], ["a3"]]
    assert not table.waiting()


@on(*SERVERS)
def test_an_open_writer_neither_blocks_the_relay_nor_is_skipped(table):
    broker = Broker()
    others = [f"-{number}" for number in range(400)]
    with table.running(broker), table.engine.connect() as late:
        late.execute(table.table.insert(), row("a1"))
        for names in (others[:3], others[3:]):  # the plans depend on the table's size
            table.add(*names)
            wait_until(lambda: not table.waiting())
        late.commit()
        wait_until(lambda: not table.waiting())
    assert broker.received == [*others, "a1"]


@on("mysql", "mariadb")
def test_an_engine_with_dirty_reads_sends_only_committed_rows(table):
    engine = sa.create_engine(table.engine.url, isolation_level="READ UNCOMMITTED", poolclass=sa.NullPool)
    table.add("a1")
    with table.engine.connect() as writer:
        writer.execute(table.table.insert(), row("b1"))
        broker = Table(engine).drain(Broker(before=lambda _: writer.rollback()))
    assert broker.received == ["a1"]


def test_a_second_relay_waits_for_the_claim(table):
    table.add("a1", "a2", "b1")
    second = Broker()
    first = table.drain(Broker(before=lambda _: table.drain(second)), claim_seconds=600)
    assert (first.received, second.received) == (["a1", "b1", "a2"], [])


def test_a_batch_ends_at_a_claim_until_that_expires(table):
    table.add("a1")
    table.add("b1", claimed_until=FUTURE)
    table.add("b2")
    assert table.drain(Broker()).received == ["a1"]
    table.execute(table.table.update().values(claimed_until=PAST))
    assert table.drain(Broker()).received == ["b1", "b2"]


def test_a_frozen_relay_holds_no_lock_and_only_adds_duplicates(table):
    table.add("a1", "a2")

    def overtake(names):
        if names == ["a2"]:
            table.add("a3")
            frozen.received += table.drain(Broker()).received

    frozen = Broker(before=overtake)
    assert table.drain(frozen, claim_seconds=0).received == ["a1", "a1", "a2", "a3", "a2"]


def test_a_seq_that_a_failover_reuses_is_not_deleted(table):
    table.add("a1")

    def fail_over(names):
        if names == ["a1"]:
            table.execute(table.table.update().values(row("b1", claimed_until=None)))

    assert table.drain(Broker(before=fail_over)).received == ["a1", "b1"]


def test_a_stopping_relay_settles_its_wave_and_releases_its_claim(table):
    table.add("a1", "b1", "b2")
    stop = Event()
    table.drain(Broker(rejects=["a1"], before=lambda _: stop.set()), stop=stop)
    assert table.waiting() == ["a1", "b2"]
    assert [stored.claimed_until for stored in table.rows()] == [None, None]


@on("sqlite")
def test_a_key_is_in_order_across_the_routing_keys_of_an_exchange(table):
    table.add("a2", to="orders/paid")
    table.add("b1", "c1", to="orders/placed")
    table.add("b2", "c2", to="orders/paid")
    broker = table.drain(Broker(rejects=["c1"]))  # which holds back only its own destination
    assert broker.waves == [["a2"], ["b1", "c1"], ["b2", "c2"]]
