"""The batches of two relays share no row, while claims are taken, moved, renewed and given up."""

from contextlib import ExitStack
from datetime import timedelta
from time import sleep

import pytest
import sqlalchemy as sa

from tests.runtime.outbox.relay.table import FUTURE, PAST, Broker, module

DUE = {"failed": 1, "attempts": 1, "retry_at": PAST}


class Batch:
    """A claimed batch. `meanwhile` runs just before the claim is written."""

    def __init__(self, table, connection, retries=False, seconds=600, meanwhile=None):
        pending = [meanwhile] if meanwhile else []

        @sa.event.listens_for(connection, "before_cursor_execute")
        def interrupt(_connection, _cursor, statement, *_):
            if pending and statement.startswith("UPDATE"):
                pending.pop()()

        module("_core.outbox.connections").prepare_connection(connection, table.outbox)
        self.connection = connection
        self.store = module("_core.outbox.store").Store(table.outbox, connection.dialect, 500, seconds)
        batch = self.store.claim(connection, retries, [])
        self.messages = {message.fields()["name"]: message for message in batch}
        self.waves = module("_core.outbox.waves").Waves(batch)

    def record(self, **errors):
        self.waves.record([self.messages[name] for name in errors], list(errors.values()))

    def checkpoint(self):
        return self.store.checkpoint(self.connection, self.waves)

    def settle(self):
        self.store.settle(self.connection, self.waves)


@pytest.fixture
def claim(table):
    with ExitStack() as stack:
        yield lambda **options: Batch(table, stack.enter_context(table.engine.connect()), **options)


def set_claim(table, key, until):
    table.execute(table.table.update().where(table.table.c.aggregateid == key).values(claimed_until=until))


@pytest.mark.parametrize("columns", [{}, DUE], ids=["new", "retries"])
def test_a_relay_backs_off_if_another_has_started_at_an_earlier_row(table, claim, columns):
    def commit_late():
        table.add("a1", seq=1, **columns)
        assert list(claim(retries=bool(columns)).messages) == ["a1", "b1"]

    table.add("b1", seq=2, **columns)
    assert not claim(retries=bool(columns), meanwhile=commit_late).messages
    assert [bool(stored.claimed_until) for stored in table.rows()] == [True, False]


def test_a_claim_starts_again_at_a_late_row(table, claim):
    table.add("b1", seq=2)
    assert list(claim(meanwhile=lambda: table.add("a1", seq=1)).messages) == ["a1", "b1"]
    assert not claim().messages


@pytest.mark.parametrize("columns", [{}, DUE], ids=["new", "retries"])
@pytest.mark.parametrize("error", [None, "rejected"])
@pytest.mark.combine("columns", "error")
def test_the_rest_stays_claimed_after_the_first_result(table, claim, columns, error):
    table.add("a1", "b1", **columns)
    batch = claim(retries=bool(columns))
    batch.record(a1=error)
    assert batch.checkpoint()
    assert batch.checkpoint()
    assert table.waiting() == (["a1", "b1"] if error else ["b1"])
    assert not table.drain(Broker()).received
    batch.settle()
    assert (table.rows()[0].attempts or 0) == bool(columns) + bool(error)
    assert "b1" in table.drain(Broker()).received


def test_a_claim_on_a_held_row_is_respected(table):
    table.add("a1", **DUE | {"retry_at": FUTURE})
    table.add("a2", claimed_until=FUTURE)
    table.add("b1")
    assert not table.drain(Broker()).received


def test_a_sent_row_is_kept_until_its_claim_can_move(table, claim):
    table.add("a1", "b1")
    batch = claim()
    batch.record(a1=None)
    set_claim(table, "b", FUTURE)  # by a relay that is about to back off
    assert batch.checkpoint()
    assert table.waiting() == ["a1", "b1"]
    set_claim(table, "b", None)
    assert batch.checkpoint()
    assert table.waiting() == ["b1"]


def test_a_checkpoint_extends_the_claim(table, claim):
    table.add("a1")
    batch = claim()
    before = table.rows()[0].claimed_until
    sleep(0.01)  # SQLite's clock counts milliseconds
    assert batch.checkpoint()
    assert table.rows()[0].claimed_until > before


@pytest.mark.parametrize("action", [Batch.checkpoint, Batch.settle])
def test_the_claim_of_a_successor_is_left_alone(table, claim, action):
    table.add("a1")
    expired = claim(seconds=0)
    assert claim().messages
    before = table.rows()
    assert not action(expired)
    assert table.rows() == before


def test_giving_up_frees_the_other_keys_and_a_late_success_is_recorded(table, claim, caplog):
    table.add("a1", "b1", "c1", "b2")
    batch = claim()
    batch.record(a1=None)
    batch.store.give_up(batch.connection, batch.waves, [batch.messages["b1"]], "stuck", 600)
    assert table.drain(Broker()).received == ["c1"]
    assert [stored.error for stored in table.rows()] == ["stuck", None]
    assert "will be retried in 600 s" in caplog.text
    batch.record(b1=None)
    batch.settle()
    assert table.waiting() == ["b2"]


def test_retries_with_the_fewest_attempts_are_first(table):
    table.add("a1", **DUE | {"attempts": 9})
    table.add("b1", **DUE | {"retry_at": PAST + timedelta(days=1)})
    assert table.drain(Broker()).received == ["b1", "a1"]
