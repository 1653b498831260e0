"""The purge deletes only expired markers, skips locked rows, and can be interrupted at any time."""

import os
import signal
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from threading import Event
from types import SimpleNamespace
from typing import Any

import pytest
from sqlalchemy import create_engine, event, select
from sqlalchemy.orm import Session, sessionmaker

from inboxgen.runtime.operations.purge.citus import CitusPurger
from inboxgen.runtime.support.queries import IDS_PER_CITUS_NODE
from tests.runtime.external_effects.harness import ExternalInbox
from tests.runtime.operations.markers import OLD, WINDOW, YOUNG, left, mark, purge

SERVERS = ("postgresql", "mariadb", "mysql")


@pytest.fixture(autouse=True)
def small_batches(monkeypatch: pytest.MonkeyPatch, inbox_on: Callable[[], ExternalInbox]) -> None:
    monkeypatch.setattr(inbox_on().package.operations.purge.PURGER, "batch_size", 10)


def deliver(inbox: ExternalInbox, message: str) -> str:
    def handle(session: Session, message: str) -> None: ...

    key = inbox.key(message)
    handled = inbox.package.runtime.consume(sessionmaker(inbox.engine), "credit", key, message, handle)
    return str(handled.outcome.name)


def test_only_expired_markers_are_deleted(inbox: ExternalInbox) -> None:
    """Age counts from the last state change. A redelivery just before expiry is still a duplicate."""
    gone = mark(inbox, OLD, 25) + mark(inbox, OLD, processed_at=None)
    kept = mark(inbox, YOUNG, 5) + mark(inbox, OLD, processed_at=mark_time(inbox))
    for state in ("in progress", "parked", "failed"):
        kept += mark(inbox, 2 * WINDOW, state=state, processed_at=None)
    gone += mark(inbox, OLD, 15)
    assert purge(inbox) == len(gone)
    with inbox.engine.connect() as connection:
        assert set(connection.scalars(select(inbox.package.Marker.message_id))) == set(kept)
    assert (deliver(inbox, kept[0]), deliver(inbox, gone[0])) == ("DUPLICATE", "PROCESSED")
    assert purge(inbox) == 0


def test_purge_pauses_after_each_batch(inbox: ExternalInbox, monkeypatch: pytest.MonkeyPatch) -> None:
    rests = list[float]()
    monkeypatch.setattr(
        f"{inbox.package.__name__}._core.operations.purge.transactions_sync.time", SimpleNamespace(sleep=rests.append)
    )
    mark(inbox, OLD, 25)
    assert inbox.package.purge(sessionmaker(inbox.engine), dry_run=True).rows == 25
    assert rests == []
    assert purge(inbox) == 25
    assert len(rests) == 3 and min(rests) > 0


@pytest.mark.parametrize("on", ["sqlite", "postgresql"])
def test_the_purge_for_citus_scans_the_ids_of_every_node(
    inbox_on: Callable[[str], ExternalInbox], on: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This needs no Citus server: the ids are those that three nodes would generate."""
    inbox = inbox_on(on)
    module = inbox.package.operations.purge
    monkeypatch.setattr(module, "PURGER", CitusPurger(module.RETENTION, batch_size=2, bytes_per_row=0))
    for node in (0, 1, 5):
        for number, age in enumerate((OLD, OLD, YOUNG, YOUNG, YOUNG), start=1):
            mark(inbox, age, id=node * IDS_PER_CITUS_NODE + number)
    assert purge(inbox) == 6
    assert left(inbox.package, inbox.engine) == 9


def mark_time(inbox: ExternalInbox) -> Any:
    """Return the timestamp of an unexpired marker."""
    (message,) = mark(inbox, YOUNG)
    marker = inbox.package.Marker
    with inbox.engine.begin() as connection:
        moment = connection.scalar(select(marker.processed_at).where(marker.message_id == message))
        connection.execute(marker.__table__.delete().where(marker.message_id == message))
    return moment


def test_dry_run_and_limit(inbox: ExternalInbox) -> None:
    mark(inbox, OLD, 25)
    mark(inbox, YOUNG, 5)
    found = inbox.package.purge(sessionmaker(inbox.engine), dry_run=True)
    assert found.rows == 25
    assert 25 * 100 < found.bytes < 25 * 400
    assert [purge(inbox, limit=limit) for limit in (0, 7, 13, None)] == [0, 7, 13, 5]
    assert left(inbox.package, inbox.engine) == 5


@pytest.mark.parametrize("on", SERVERS)
def test_locked_rows_are_skipped(inbox_on: Callable[[str], ExternalInbox], on: str) -> None:
    inbox = inbox_on(on)
    mark(inbox, OLD, 25)
    marker = inbox.package.Marker
    with inbox.engine.connect() as connection:
        ids = connection.scalars(select(marker.id).order_by(marker.id)).all()
    with inbox.engine.begin() as connection:
        connection.execute(select(marker.id).where(marker.id.in_([ids[3], ids[12]])).with_for_update()).all()
        with ThreadPoolExecutor(1) as pool:
            assert pool.submit(purge, inbox).result(timeout=10) == 23
    assert purge(inbox) == 2


def test_concurrent_purges_and_writers(inbox: ExternalInbox) -> None:
    """No error occurs, each marker is counted once, and new markers are kept."""
    mark(inbox, OLD, 400)
    done = Event()

    def write(writer: int) -> int:
        number = 0
        while not done.is_set() or not number:
            assert deliver(inbox, f"{writer} {number}") == "PROCESSED"
            number += 1
        return number

    with ThreadPoolExecutor(7) as pool:
        writers = [pool.submit(write, writer) for writer in range(2)]
        purges = [pool.submit(purge, inbox) for _ in range(5)]
        try:
            purged = sum(future.result(timeout=60) for future in purges)
        finally:
            done.set()
        written = sum(future.result(timeout=60) for future in writers)
    purged += purge(inbox)
    assert (purged, left(inbox.package, inbox.engine)) == (400, written)


@pytest.mark.parametrize("commits", [1, 4])
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")
def test_purge_can_be_killed_at_any_batch(inbox: ExternalInbox, commits: int) -> None:
    """Committed batches stay deleted, and the next run deletes the rest."""
    mark(inbox, OLD, 35)
    if not (child := os.fork()):
        engine = create_engine(inbox.engine.url)
        seen: list[object] = []

        def die(connection: object) -> None:
            seen.append(connection)
            if len(seen) == 2 * commits:  # each batch has a lookup and a delete
                os.kill(os.getpid(), signal.SIGKILL)

        event.listen(engine, "commit", die)
        try:
            inbox.package.purge(sessionmaker(engine))
        finally:
            os._exit(1)
    assert os.WTERMSIG(os.waitpid(child, 0)[1]) == signal.SIGKILL
    assert left(inbox.package, inbox.engine) == 35 - 10 * (commits - 1)
    assert purge(inbox) == 35 - 10 * (commits - 1)


ODD = {
    "postgresql": ("SET TIME ZONE 'Pacific/Kiritimati'", "SET default_transaction_isolation = 'serializable'"),
    "sqlite": (),
    **dict.fromkeys(
        ("mariadb", "mysql"),
        (
            "SET time_zone = '+13:00'",
            "SET sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES'",
            "SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE",
        ),
    ),
}


@pytest.mark.parametrize("on", ODD)
def test_session_settings_do_not_affect_purge(inbox_on: Callable[[str], ExternalInbox], on: str) -> None:
    inbox = inbox_on(on)
    mark(inbox, OLD, 3)
    mark(inbox, YOUNG, 4)
    engine = create_engine(inbox.engine.url)

    @event.listens_for(engine, "connect")
    def set_oddly(connection: Any, record: object) -> None:
        cursor = connection.cursor()
        for statement in ODD[on]:
            cursor.execute(statement)
        connection.commit()

    assert inbox.package.purge(sessionmaker(engine)).rows == 3
    engine.dispose()


def test_a_lock_timeout_skips_the_batch(
    inbox_on: Callable[[], ExternalInbox], caplog: pytest.LogCaptureFixture
) -> None:
    """On SQLite, one writer blocks all others."""
    inbox = inbox_on()
    mark(inbox, OLD, 15)
    hasty = create_engine(inbox.engine.url, connect_args={"timeout": 0.05})
    with inbox.engine.connect() as connection:
        connection.exec_driver_sql("BEGIN IMMEDIATE")
        assert inbox.package.purge(sessionmaker(hasty)).rows == 0
    assert "database is locked" in caplog.text
    assert inbox.package.purge(sessionmaker(hasty)).rows == 15
    hasty.dispose()


def test_on_batch_receives_the_running_total(inbox_on: Callable[[], ExternalInbox]) -> None:
    inbox = inbox_on()
    mark(inbox, OLD, 25)
    progress: list[int] = []
    purge(inbox, on_batch=lambda so_far: progress.append(so_far.rows))
    assert progress == [10, 20, 25]


def test_retention_matches_the_spec(inbox_on: Callable[[], ExternalInbox]) -> None:
    assert timedelta(seconds=inbox_on().package.operations.purge.RETENTION.seconds) == WINDOW
