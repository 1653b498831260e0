"""Run the job of "Store the event first", and show that each of its precautions is needed."""

import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Barrier
from types import SimpleNamespace

import pytest
from sqlalchemy import CheckConstraint, Engine, String, create_engine, event, select
from sqlalchemy.exc import SAWarning
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, sessionmaker

from tests.support.generated import generated
from tests.support.pages import blocks, section
from tests.support.servers import MYSQL_DRIVER, POSTGRESQL_DRIVER

SPEC = """\
inbox: orders
runtime: none
transaction: caller
dialects: [postgresql, mysql, sqlite]
key: {event_id: string(255)}
consumers: [credit]
"""
((_, JOB),) = blocks(section("side-effects.md", "Slow handlers"))
SERVERS = [pytest.param(name, marks=pytest.mark.tier("slow")) for name in ("postgresql", "mysql")]
on_every_database = pytest.mark.parametrize("engine", [*SERVERS, "sqlite"], indirect=True)
on_sqlite = pytest.mark.parametrize("engine", ["sqlite"], indirect=True)


class Base(DeclarativeBase):
    pass


class StoredEvent(Base):
    __tablename__ = "stored_event"
    id: Mapped[int] = mapped_column(primary_key=True)
    event_id: Mapped[str] = mapped_column(
        String(255).with_variant(String(255, collation="utf8mb4_bin"), "mysql"), unique=True
    )
    account: Mapped[str] = mapped_column(String(255))
    amount: Mapped[int]


class Payment(Base):
    __tablename__ = "payment"
    __table_args__ = (CheckConstraint("amount > 0"),)
    id: Mapped[int] = mapped_column(primary_key=True)
    account: Mapped[str] = mapped_column(String(255))
    amount: Mapped[int]


@pytest.fixture
def engine(request, tmp_path, monkeypatch):
    """Provide a database, and the modules of the shop that the job imports."""
    if request.param == "sqlite":
        engine = create_engine(f"sqlite:///{tmp_path / 'shop.db'}", connect_args={"timeout": 60})
    else:
        driver = {"postgresql": POSTGRESQL_DRIVER, "mysql": MYSQL_DRIVER}[request.param]
        engine = create_engine(request.getfixturevalue(f"{request.param}_url").set(drivername=driver))
    Base.metadata.create_all(engine)
    generated(SPEC).Marker.metadata.create_all(engine)
    monkeypatch.setitem(sys.modules, "shop.db", SimpleNamespace(SessionLocal=sessionmaker(engine)))
    monkeypatch.setitem(sys.modules, "shop.models", SimpleNamespace(Payment=Payment, StoredEvent=StoredEvent))
    yield engine
    engine.dispose()


def edited_job(pattern: str, replacement: str) -> str:
    code, count = re.subn(pattern, replacement, JOB)
    assert count == 1
    return code


def run(code: str) -> None:
    scope = {}
    exec(code, scope)
    scope["process_stored_events"]()


def store(engine: Engine, event_id: str, amount: int = 10) -> None:
    """Do the route's part. The account is the event's id, so that a payment shows its origin."""
    inbox = generated(SPEC)
    with Session(engine) as session, session.begin():
        if inbox.claim_credit(session, inbox.MessageKey(event_id=event_id)):
            session.add(StoredEvent(event_id=event_id, account=event_id, amount=amount))


def accounts(engine: Engine, model: type[Payment | StoredEvent]) -> Counter[str]:
    with engine.connect() as connection:
        return Counter(connection.scalars(select(model.account)))


@contextmanager
def before_each_delete(engine: Engine, action: Callable[[], object]) -> Iterator[None]:
    def listener(connection, cursor, statement, *_):
        if statement.startswith("DELETE"):
            assert "RETURNING" not in statement  # SQLAlchemy can add it by itself.
            action()

    event.listen(engine, "before_cursor_execute", listener)
    yield
    event.remove(engine, "before_cursor_execute", listener)


def run_overlapping(engine: Engine, code: str) -> None:
    """Run two jobs that try to delete each event at the same time."""
    both_are_ready = Barrier(2, timeout=60)
    with before_each_delete(engine, both_are_ready.wait), ThreadPoolExecutor(2) as pool:
        list(pool.map(run, [code, code]))


def run_with_a_reused_row_id(engine: Engine, code: str) -> None:
    """After one job has read event "a", let another process it, and store event "A" under the same row id."""

    def overtake():
        if pending:
            run(pending.pop())
            store(engine, "A")

    pending = [code]
    store(engine, "a")
    with before_each_delete(engine, overtake):
        run(code)
    run(code)


@on_every_database
def test_overlapping_jobs_apply_each_event_once(engine, caplog):
    ids = [f"evt_{number}" for number in range(12)]
    for event_id in ids * 2:
        store(engine, event_id)
    run_overlapping(engine, JOB)
    store(engine, ids[0])
    assert accounts(engine, Payment) == Counter(ids)
    assert not accounts(engine, StoredEvent)
    assert "failed" not in caplog.text


@on_every_database
def test_a_failing_event_stays_and_blocks_no_other(engine, caplog):
    store(engine, "evt_1", amount=-1)
    store(engine, "evt_2")
    run_overlapping(engine, JOB)
    assert accounts(engine, Payment) == Counter(["evt_2"])
    assert accounts(engine, StoredEvent) == Counter(["evt_1"])
    assert caplog.messages == ["Event 'evt_1' failed, and stays for the next run"] * 2

    with Session(engine) as session, session.begin():
        session.scalars(select(StoredEvent)).one().amount = 10
    run(JOB)
    assert accounts(engine, Payment) == Counter(["evt_1", "evt_2"])


@on_every_database
def test_an_overtaken_job_leaves_a_newer_event_alone(engine):
    run_with_a_reused_row_id(engine, JOB)
    assert accounts(engine, Payment) == Counter(["a", "A"])


@on_every_database
def test_session_delete_would_repeat_the_work(engine):
    code = edited_job(r"deleted = .*\n( +)if .*", r"session.delete(event); session.flush()\n\1if True:")
    store(engine, "a")
    with pytest.warns(SAWarning, match="0 were matched"):
        run_overlapping(engine, code)
    assert accounts(engine, Payment) == Counter(["a", "a"])


@on_sqlite
def test_deleting_by_primary_key_would_repeat_one_event_and_lose_another(engine):
    run_with_a_reused_row_id(engine, edited_job(r"event_id == event\.event_id", "id == event.id"))
    assert accounts(engine, Payment) == Counter(["a", "a"])
    assert not accounts(engine, StoredEvent)
