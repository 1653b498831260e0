"""Rejected messages, and outages of the broker and the database."""

from datetime import timedelta
from threading import Event

import pytest
import sqlalchemy as sa

from tests.runtime.outbox.relay.conftest import on
from tests.runtime.outbox.relay.table import FUTURE, PAST, Broker, Table, wait_until

DUE = {"failed": 1, "attempts": 1, "retry_at": PAST}
TWENTY = [f"-{number}" for number in range(20)]


def test_a_failure_holds_back_only_its_destination_and_key(table):
    table.add("a1", "b1", "-1", "a2", "b2")
    counts = []
    broker = table.drain(Broker(rejects=["a1", "-1"]), count=lambda *count: counts.append(count))
    assert broker.received == ["b1", "b2"]
    assert counts == [("credits", "sent", 2), ("credits", "failed", 2)]

    table.retry_at(FUTURE)
    table.add("a3", "b3", "-2")
    table.add("a4", to="audit")
    assert table.drain(Broker()).received == ["b3", "-2", "a4"]

    table.retry_at(PAST)
    assert table.drain(Broker()).waves == [["a1"], ["-1"], ["a2"], ["a3"]]


def test_a_destination_that_starts_with_a_number_is_not_paused(table):
    table.add("a1", to="1st-party")
    assert table.drain(Broker()).received == ["a1"]


def test_a_retry_that_becomes_due_is_not_overtaken(table):
    table.add("a1", "b1", "a2")
    broker = Broker(rejects=["a1"], before=lambda _: table.retry_at(PAST))
    assert table.drain(broker, batch_size=1).received == ["b1"]


@pytest.mark.parametrize(("attempts", "seconds"), [(0, 1), (3, 8), (100_000, 30)])
def test_retries_slow_down_and_never_end(table, attempts, seconds):
    def now():
        with table.engine.connect() as connection:
            return connection.scalar(sa.select(table.outbox.inbox.backend(connection.dialect).database.now()))

    table.add("a1", **(DUE | {"attempts": attempts} if attempts else {}))
    before = now()
    table.drain(Broker(rejects=["a1"]))
    (stored,) = table.rows()
    assert (stored.attempts, stored.error) == (attempts + 1, "rejected")
    failed_at = stored.retry_at.replace(tzinfo=before.tzinfo) - timedelta(seconds=seconds)
    assert before <= failed_at <= now()


def test_any_error_text_can_be_stored(table):
    table.add("a1")
    broker = Broker()
    broker.send = lambda _: ["\0\ud800\n%s :x" + "\U0001f600" * 5000]
    table.drain(broker)
    assert table.rows()[0].error.startswith("\\x00\\ud800\\n%s :x\U0001f600")


def test_a_destination_with_ten_failures_is_paused(table):
    table.add(*TWENTY)
    table.add("a1", to="audit")
    assert table.drain(Broker(rejects=TWENTY), batch_size=10).waves == [TWENTY[:10], ["a1"]]


@on("sqlite")
def test_a_destination_with_a_slow_failure_is_paused(table, tune):
    tune(_SLOW_FAILURE_SECONDS=-1)
    table.add("a1", "b1", "b2")
    table.add("c1", "c2", to="audit")
    assert table.drain(Broker(rejects=["a1"])).received == ["b1", "c1", "c2"]


@on("sqlite")
def test_a_claim_at_a_paused_destination_is_respected(table):
    table.add(*TWENTY)
    table.add("a1", claimed_until=FUTURE)
    table.add("b1", to="audit")
    assert not table.drain(Broker(rejects=TWENTY)).received


@on("sqlite")
def test_failing_retries_starve_neither_new_messages_nor_other_retries(table):
    table.add(*TWENTY, **DUE | {"attempts": 2})
    table.add("a1")
    assert table.drain(Broker(rejects=TWENTY[:10])).received == ["a1"]
    table.execute(table.table.update().where(table.table.c.attempts == 3).values(retry_at=PAST + timedelta(days=1)))
    assert table.drain(Broker(rejects=TWENTY[:10])).received == TWENTY[10:]


@on("sqlite")
@pytest.mark.parametrize("attempts", [1, 9])
def test_rows_that_keep_failing_do_not_delay_a_first_retry(table, attempts):
    table.add(*TWENTY, **DUE | {"attempts": attempts})
    table.add("a1")
    broker = Broker(rejects=[*TWENTY, "a1"])
    with table.running(broker):
        wait_until(lambda: broker.waves.count(["a1"]) >= 2)  # A pause would last ten minutes.


@on("sqlite")
def test_a_message_that_makes_the_publisher_raise_is_isolated(table):
    def raise_for_a1(names):
        if "a1" in names:
            raise ValueError

    table.add("a1", "b1")
    with table.running(Broker(before=raise_for_a1)):
        wait_until(lambda: table.waiting() == ["a1"])


@on("sqlite")
def test_a_relay_without_a_broker_claims_nothing_and_recovers(table, caplog):
    caplog.set_level("INFO")

    def refuse():
        refusals.append(ConnectionError("no broker"))
        raise refusals[-1]

    refusals = []
    broker = Broker()
    with table.running(broker) as health:
        wait_until(health.check)
        broker.open = refuse
        wait_until(lambda: not health.check())
        table.add("a1")
        earlier = len(refusals)
        wait_until(lambda: len(refusals) > earlier + 1)
        assert [(stored.claimed_until, stored.failed) for stored in table.rows()] == [(None, None)]
        del broker.open
        wait_until(health.check)
    assert broker.received == ["a1"]
    began, ended = caplog.messages
    assert began == "relay: outage began: ConnectionError: no broker; trying again"
    assert ended.startswith("relay: outage ended after ")
    assert not broker.is_open


@on("postgresql")
@pytest.mark.parametrize("is_stopping", [False, True], ids=["running", "stopping"])
def test_a_connection_that_is_lost_before_the_delete_causes_no_duplicate(table, is_stopping):
    def disconnect_once(_names):
        if not broker.received:
            backends = "pg_stat_activity WHERE datname = current_database() AND application_name = 'relay'"
            table.execute(sa.text(f"SELECT pg_terminate_backend(pid, 60000) FROM {backends}"))
            table.execute(table.table.update().values(claimed_until=PAST))
            if is_stopping:
                stop.set()

    stop = Event()
    engine = sa.create_engine(table.engine.url, connect_args={"application_name": "relay"}, poolclass=sa.NullPool)
    broker = Broker(before=disconnect_once)
    table.add("a1")
    with Table(engine).running(broker, stop=stop):
        wait_until(lambda: not table.waiting())
    assert broker.received == ["a1"]


@on("postgresql")
def test_confirmations_outlast_a_read_only_server(table):
    def fail_over_once(_names):
        if not broker.received:
            table.execute(sa.text(f"{setting} = on"))
            backends = "pg_stat_activity WHERE datname = current_database() AND application_name = 'relay'"
            table.execute(sa.text(f"SELECT pg_terminate_backend(pid, 60000) FROM {backends}"))
            table.execute(table.table.update().values(claimed_until=PAST))

    setting = f"ALTER DATABASE {table.engine.url.database} SET default_transaction_read_only"
    engine = sa.create_engine(table.engine.url, connect_args={"application_name": "relay"}, poolclass=sa.NullPool)
    errors = []
    sa.event.listen(engine, "handle_error", lambda context: errors.append(str(context.original_exception)))
    broker = Broker(before=fail_over_once)
    table.add("a1")
    with Table(engine).running(broker):
        try:
            wait_until(lambda: any("read-only" in error for error in errors))
        finally:
            table.execute(sa.text(f"{setting} = off"))
        wait_until(lambda: not table.waiting())
    assert broker.received == ["a1"]
