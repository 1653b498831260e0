"""The sweep resolves each expired claim once, even with concurrent sweeps, and never blocks."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from threading import Barrier
from typing import Any

import pytest
from sqlalchemy import event, update

from tests.runtime.external_effects.harness import ExternalInbox
from tests.runtime.external_effects.open_claims import LONG_AGO, failing, leave
from tests.support.command_line import caller

CLAIMS = 20


def test_sweep_applies_the_on_unknown_policy(inbox: ExternalInbox) -> None:
    leave(inbox, "park", "a", "b")
    leave(inbox, "fail", "c")
    leave(inbox, "retry", "d")
    assert inbox.sweep(limit=1) == (0, 1, 0)
    assert inbox.sweep() == (2, 0, 0)
    assert inbox.sweep() == (0, 0, 0)
    assert [inbox.state(message) for message in "abcd"] == ["parked", "parked", "failed", "in progress"]
    inbox.age("d", received_at=LONG_AGO)
    assert inbox.sweep() == (0, 0, 1)
    assert inbox.outcome_of("retry", "d") == "PARKED"


def test_sweep_skips_an_active_lease(inbox: ExternalInbox) -> None:
    inbox.outcome_of("slow", "a", failing(inbox, KeyboardInterrupt()))
    inbox.age("a", received_at=LONG_AGO)
    assert inbox.sweep() == (0, 0, 0)


def test_sweep_skips_a_concurrently_completed_claim(inbox_on: Callable[[], ExternalInbox]) -> None:
    """The claim is completed between the sweep's SELECT and its UPDATE."""
    inbox = inbox_on()
    leave(inbox, "park", "a")

    completed = []

    def complete(connection: Any, cursor: Any, sql: str, *_: object) -> None:
        if sql.startswith("UPDATE") and not completed:
            completed.append(sql)
            with inbox.engine.begin() as other:
                other.exec_driver_sql("UPDATE inbox SET state = 'done'")

    event.listen(inbox.engine, "before_cursor_execute", complete)
    try:
        assert (inbox.sweep(), inbox.state("a")) == ((0, 0, 0), "done")
    finally:
        event.remove(inbox.engine, "before_cursor_execute", complete)


def test_concurrent_sweeps_close_each_claim_once(inbox: ExternalInbox) -> None:
    leave(inbox, "park", *map(str, range(CLAIMS)))
    with ThreadPoolExecutor(10) as pool:
        swept = list(pool.map(lambda _: inbox.sweep(), range(10)))
    # Each sweep skips the rows that another has locked, and together they cover all claims.
    assert sum(parked for parked, _, _ in swept) == CLAIMS
    assert inbox.sweep() == (0, 0, 0)


@pytest.mark.parametrize("on", ["postgresql", "mariadb", "mysql"])
def test_sweep_skips_locked_rows(inbox_on: Callable[[str], ExternalInbox], on: str) -> None:
    inbox = inbox_on(on)
    leave(inbox, "park", "a", "b")
    marker = inbox.package.Marker
    with inbox.engine.begin() as connection:
        connection.execute(update(marker).where(marker.message_id == "a").values(attempt=7))
        started = time.monotonic()
        assert inbox.sweep() == (1, 0, 0)
        assert time.monotonic() - started < 5


def test_either_the_worker_completes_or_the_sweep_settles(inbox: ExternalInbox) -> None:
    barrier = Barrier(2, timeout=30)  # A worker whose claim fails never arrives.

    def work(message: str, claim: Any) -> None:
        inbox.age(message)
        barrier.wait()

    with ThreadPoolExecutor(1) as pool:
        for message in map(str, range(10)):
            worker = pool.submit(inbox.outcome_of, "park", message, work)
            barrier.wait()
            parked = inbox.sweep()[0]
            assert (worker.result(), parked) in (("PROCESSED", 0), ("LEASE_LOST", 1))
            assert inbox.state(message) == ("parked" if parked else "done")


@pytest.mark.parametrize("consumer", ["park", "retry"], ids=["expired", "abandoned"])
def test_sweep_warns_only_at_its_limit(inbox, consumer, caplog):
    leave(inbox, consumer, *"abc")
    for message in "abc":
        inbox.age(message, received_at=LONG_AGO)
    assert sum(inbox.sweep(limit=2)) == 2
    assert "stopped at its limit of 2" in caplog.text
    caplog.clear()
    assert sum(inbox.sweep(limit=2)) == 1
    assert "stopped at" not in caplog.text


def test_a_locked_claim_does_not_hide_the_limit(inbox_on, caplog):
    inbox = inbox_on("postgresql")
    leave(inbox, "park", *"abc")
    with inbox.engine.begin() as connection:
        connection.exec_driver_sql("UPDATE inbox SET attempt = 7 WHERE message_id = 'a'")
        assert inbox.sweep(limit=2) == (1, 0, 0)
    assert "stopped at its limit of 2" in caplog.text


@pytest.mark.parametrize("limit", [-1, 2**31])
def test_an_invalid_limit_is_a_usage_error(inbox_on, limit, monkeypatch, capsys):
    result = caller(monkeypatch, capsys)(inbox_on().package, None, "sweep", f"--limit={limit}")
    assert result.code == 2
    assert "--limit must be" in result.err


def test_every_query_uses_the_partial_index(inbox_on):
    inbox = inbox_on()
    plans = []

    def explain(connection, cursor, sql, parameters, *_):
        plans.append(str(cursor.execute(f"EXPLAIN QUERY PLAN {sql}", parameters).fetchall()))

    event.listen(inbox.engine, "before_cursor_execute", explain)
    try:
        inbox.sweep()
    finally:
        event.remove(inbox.engine, "before_cursor_execute", explain)
    assert plans and all("ix_orders_unfinished" in plan for plan in plans), plans
