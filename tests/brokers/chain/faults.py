"""The faults. Each one starts from an empty outbox, strikes the given relay, and checks that it has happened."""

import signal
from contextlib import ExitStack
from uuid import uuid4

from sqlalchemy import text
from sqlalchemy.orm import Session

from tests.brokers.chain.chain import ACCOUNTS, LATE_ACCOUNT, ROLLED_BACK_ACCOUNT
from tests.brokers.transport.workers import wait_until


def kill_before_the_broker_has_the_wave(chain, relay):
    with chain.stalled(relay, reaches_broker=False):
        _kill(relay)
    _restart_after_takeover(chain, relay)


def kill_before_the_confirmation(chain, relay):
    with chain.stalled(relay, reaches_broker=True) as note:
        _kill(relay)
    _restart_after_takeover(chain, relay)
    _wait_for_duplicate(chain, note)


def freeze(chain, relay):
    """The other relays overtake a frozen one, whose old copies then follow newer messages."""
    with chain.stalled(relay, reaches_broker=False) as note, relay.frozen():
        chain.drain()
        copies_before = len(chain.copies(note))
    wait_until(lambda: len(chain.copies(note)) > copies_before, "an old copy behind newer messages")


def lose_the_database(chain, relay):
    """The relay gets its confirmations, but cannot delete the rows."""
    rejected_before = relay.to_database.rejected
    with ExitStack() as outage:
        with chain.stalled(relay, reaches_broker=True) as note:
            outage.enter_context(relay.to_database.outage())
        chain.drain()
        _wait_for_rejection(relay.to_database, rejected_before)
    _wait_for_duplicate(chain, note)


def lose_the_broker(chain, relay):
    """No relay can reach the broker. A wave is lost and fails, and more rows arrive behind it."""
    rejected_before = relay.to_broker.rejected
    with ExitStack() as outages:
        for other in chain.relays_except(relay):
            outages.enter_context(other.to_broker.outage())
        with chain.stalled(relay, reaches_broker=False) as note:
            outages.enter_context(relay.to_broker.outage())
        wait_until(chain.failing_rows, "the wave's failure")
        chain.send_deposits()
        chain.wait_for_commits()
        _wait_for_rejection(relay.to_broker, rejected_before)
        assert not chain.copies(note)


def commit_late(chain, relay):
    """Two transactions stay open while the relay sends rows with a higher `seq`. One of them then commits."""
    with chain.only(relay), Session(chain.engine) as late, Session(chain.engine) as failing:
        chain.credit(late, LATE_ACCOUNT)
        chain.credit(failing, ROLLED_BACK_ACCOUNT)
        chain.send_deposits()
        chain.drain()
        failing.rollback()
        late.commit()
        chain.expected[LATE_ACCOUNT] += 1
        chain.drain()


def commit_during_a_claim(chain, relay):
    """A late commit gives two relays different first rows. Nothing fails, so nothing is sent twice."""
    note = uuid4().hex
    second, third = chain.relays_except(relay)
    with third.frozen(), Session(chain.engine) as late, Session(chain.engine) as blocker:
        with second.frozen():
            with relay.frozen():
                chain.credit(late, LATE_ACCOUNT, note)
                chain.credit(blocker, ACCOUNTS[0], note)
                blocker.commit()
                blocker.execute(text("SELECT seq FROM orders_outbox FOR UPDATE"))
            wait_until(lambda: chain.lock_waits() >= 1, "the first relay's claim")
            late.commit()
        chain.expected.update([LATE_ACCOUNT, ACCOUNTS[0]])
        wait_until(lambda: chain.lock_waits() >= 2, "the second relay's delete")
        blocker.rollback()
        chain.drain()
    with chain.only(relay):  # A duplicate would precede these credits.
        chain.send_deposits()
        chain.drain()
    assert len(chain.copies(note)) == 2, "a message was sent twice"


# Each fault needs a working relay, so it also shows that the relay has recovered from the one before.
FAULTS = (
    kill_before_the_broker_has_the_wave,
    kill_before_the_confirmation,
    freeze,
    lose_the_database,
    lose_the_broker,
    commit_late,
    commit_during_a_claim,
)


def _kill(relay):
    assert relay.end(signal.SIGKILL) == -signal.SIGKILL
    relay.to_broker.cut()


def _restart_after_takeover(chain, relay):
    chain.drain()
    relay.start()
    relay.wait_until_started()


def _wait_for_duplicate(chain, note):
    def has_duplicate():
        copies = chain.copies(note)
        return len(copies) > len(set(copies))

    wait_until(has_duplicate, "a second copy with the same id")


def _wait_for_rejection(proxy, rejected_before):
    wait_until(lambda: proxy.rejected > rejected_before, "an attempt to reconnect")
