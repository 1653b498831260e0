"""The tests that `test_sends.py` runs inside the guide's project, on PostgreSQL, with the route test's fixtures."""

import smtplib
import socket
import time

import pytest
from mail_server import mail_server
from shop.orders_inbox import Marker
from shop.receipts import receive
from sqlalchemy import exc, func, insert, text

IDLE_SESSIONS = (
    "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'"
)


@pytest.fixture
def server(monkeypatch):
    with mail_server() as server:
        monkeypatch.setenv("SMTP_SERVER", server.address)
        yield server


@pytest.fixture
def event(engine, new_event):
    return new_event()


def set_for_new_connections(setting, engine, monkeypatch):
    monkeypatch.setenv("PGOPTIONS", f"-c {setting}")
    engine.dispose()


def test_a_duplicate_sends_nothing_and_the_mail_follows_its_rows(server, event, amounts_paid):
    seen = []
    server.before_confirming = lambda: seen.append(amounts_paid(event))
    assert [receive(event), receive(event)] == [None, None]
    assert seen == [[10]]
    assert [mail["Message-ID"] for mail in server.mails] == [f"<receipt-{event['event_id']}@example.com>"]


def test_nothing_is_sent_after_a_rollback(server, event):
    with pytest.raises(exc.IntegrityError):
        receive(event | {"amount": None})
    assert server.mails == []


@pytest.mark.parametrize(("step", "paid"), [("credit", []), ("receipt", [10])])
def test_a_lock_timeout_sends_nothing_and_is_not_acknowledged(
    server, event, engine, amounts_paid, monkeypatch, step, paid
):
    set_for_new_connections("lock_timeout=100", engine, monkeypatch)
    marker = {"event_id": event["event_id"], "consumer": step, "received_at": func.now()}
    with engine.connect() as other_copy:
        other_copy.execute(insert(Marker).values(marker))
        with pytest.raises(exc.OperationalError, match="lock timeout"):  # A return would acknowledge the message.
            receive(event)
        assert (amounts_paid(event), server.mails) == (paid, [])
    assert receive(event) is None
    assert (amounts_paid(event), len(server.mails)) == ([10], 1)


def test_a_temporary_refusal_retries_only_the_send(server, event, amounts_paid):
    server.refusals.append(451)
    with pytest.raises(smtplib.SMTPRecipientsRefused):
        receive(event)
    assert receive(event) is None
    assert (amounts_paid(event), len(server.mails)) == ([10], 1)


def test_a_permanent_refusal_is_recorded_and_not_retried(server, event, amounts_paid, caplog):
    server.refusals.append("550 5.1.1 No such user")
    assert [receive(event), receive(event)] == [None, None]
    assert (amounts_paid(event), server.mails) == ([10], [])
    assert caplog.messages == [f"No receipt for {event['event_id']!r}"]


def test_a_silent_receiver_times_out(server, event, amounts_paid, monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as silent, monkeypatch.context() as patch:
        patch.setenv("SMTP_SERVER", "{}:{}".format(*silent.getsockname()))
        patch.setattr("shop.mail.TIMEOUT_SECONDS", 0.1)
        with pytest.raises(smtplib.SMTPServerDisconnected, match="timed out"):
            receive(event)
    assert receive(event) is None
    assert (amounts_paid(event), len(server.mails)) == ([10], 1)


def test_a_send_that_outlasts_the_idle_timeout_repeats(server, event, engine, amounts_paid, monkeypatch):
    def wait_for_the_timeout():
        with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            while connection.scalar(text(IDLE_SESSIONS)):
                time.sleep(0.02)

    server.before_confirming = wait_for_the_timeout
    with monkeypatch.context() as patch:
        set_for_new_connections("idle_in_transaction_session_timeout=200", engine, patch)
        while len(server.mails) < 2:  # On a busy machine, the timeout can also end a delivery before its send.
            with pytest.raises(exc.DBAPIError):
                receive(event)
    engine.dispose()
    assert amounts_paid(event) == [10]
