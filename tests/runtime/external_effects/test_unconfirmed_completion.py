"""The effect has happened, but the database does not confirm the completion."""

import sqlite3

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import scoped_session, sessionmaker

from tests.support.features import claim_and_work


@pytest.mark.parametrize("on", ["sqlite"])
def test_a_completion_whose_reply_was_lost_is_processed(inbox_on, on, monkeypatch, caplog):
    inbox = inbox_on(on)

    def commit_and_lose_the_reply(connection):
        monkeypatch.undo()
        connection.commit()
        raise sqlite3.OperationalError("disk I/O error")

    def work(message, claim):
        inbox.work(message, claim)
        monkeypatch.setattr(inbox.engine.dialect, "do_commit", commit_and_lose_the_reply)

    assert inbox.outcome_of("slow", "m", work) == "PROCESSED"
    assert inbox.state("m") == "done"
    assert len(inbox.ledger.keys("m")) == 1
    assert "retrying completion" in caplog.text
    assert "may happen twice" not in caplog.text


def test_a_marker_that_stays_locked_beyond_the_lease_is_not_processed(inbox_on):
    inbox = inbox_on("postgresql")
    impatient = sa.create_engine(inbox.engine.url, connect_args={"options": "-c lock_timeout=100"})
    with inbox.engine.connect() as blocker:

        def lock(message, claim):
            blocker.execute(sa.select(inbox.package.Marker).with_for_update())

        handled = claim_and_work(inbox.package, sessionmaker(impatient), "park", inbox.key("m"), "m", lock)
    impatient.dispose()
    assert handled.outcome.name == "IN_PROGRESS"
    assert inbox.state("m") == "in progress"


def test_a_scoped_session_that_lost_its_connection_does_not_fail_the_effect(inbox_on, caplog):
    inbox = inbox_on("postgresql")
    scoped = scoped_session(sessionmaker(inbox.engine))

    def read_and_disconnect(message, claim):
        scoped.execute(sa.select(1))
        scoped.connection().connection.dbapi_connection.close()

    handled = claim_and_work(inbox.package, scoped, "slow", inbox.key("m"), "m", read_and_disconnect)
    assert (handled.outcome.name, inbox.state("m")) == ("PROCESSED", "done")
    assert "rollback failed" in caplog.text
    assert scoped.scalar(sa.select(1)) == 1
    scoped.remove()


@pytest.mark.parametrize("on", ["sqlite"])
def test_a_consumer_without_an_external_effect_has_no_claim(inbox_on, on):
    inbox = inbox_on(on)
    with pytest.raises(KeyError, match="credit"):
        inbox.deliver("credit", "m")
    assert inbox.ledger.keys("m") == []
