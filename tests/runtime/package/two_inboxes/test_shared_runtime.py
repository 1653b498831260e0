"""An inbox with `runtime: library` treats another one as it treats a copied inbox."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from importlib import import_module
from threading import Barrier

import pytest
import sqlalchemy as sa
from sqlalchemy.exc import PendingRollbackError
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, sessionmaker

from tests.conftest import missing
from tests.runtime.guards import async_delivery
from tests.runtime.guards.delivery import PROCESSED, Counter, apply, fail, rolled_back
from tests.support import shop
from tests.support.command_line import caller
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.library import LIBRARY, runtime_module
from tests.support.servers import NoServer

SPEC = """
inbox: orders
dialects: [postgresql]
key: {message_id: string(100)}
consumers: [credit]
"""
WORKER = SPEC + "broker: {kind: rabbitmq, client: pika}\ndead_letters: true\ntelemetry: true\n"
ASYNC = SPEC + "api: async\nbroker: {kind: rabbitmq, client: faststream}\ndead_letters: true\n"
CALLER = SPEC + "transaction: caller\n"
# A different text makes a second package. The packages use the same tables, with distinct messages.
SECOND_LIBRARY = LIBRARY + "# second\n"


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    try:
        with database("postgresql", generated(WORKER + LIBRARY), tmp_path_factory.mktemp("two")) as engine:
            yield engine
    except NoServer as error:
        missing(str(error))


@pytest.fixture
def outer(engine):
    return Counter(generated(WORKER + LIBRARY), engine)


@pytest.fixture(params=[SECOND_LIBRARY, ""], ids=["library", "copy"])
def inner(request, engine):
    return Counter(generated(WORKER + request.param), engine)


def module(counter, name):
    return import_module(f"{counter.package.__name__}.{name}")


def consume(counter, handler, sessions=None):
    sessions = sessions or sessionmaker(counter.engine)
    return counter.package.runtime.consume(sessions, "credit", counter.key, counter.message, handler)


def commit(session, _message):
    session.commit()


def read_missing_key(counter):
    decoding = module(counter, "decoding")
    decoding.key_of(decoding.Delivery(b"{}", {}))


def record_failure(counter, error, sessions=None):
    sessions = sessions or sessionmaker(counter.engine)
    return counter.package.record_failure(sessions, "credit", counter.key, b"{}", {}, error)


def assert_ordinary_failure(outer, call_inner, error):
    def handler(session, message):
        apply(session, message)
        call_inner(session)

    result = outer.deliver(handler)
    assert result == rolled_back(error)
    failure = record_failure(outer, result.error)
    assert (failure.attempts, failure.dead) == (1, False)
    assert module(outer, "deliveries").DISPATCHER.rules.action_for_error(result.error).name == "RETRY"


def test_an_inner_violation_is_an_ordinary_failure(outer, inner):
    assert_ordinary_failure(outer, lambda _: consume(inner, commit), "AtomicityError")


def test_an_inner_misconfiguration_is_an_ordinary_failure(outer, inner):
    assert_ordinary_failure(outer, lambda session: consume(inner, apply, lambda: session), "AtomicityError")


def test_an_inner_decoding_error_is_an_ordinary_failure(outer, inner):
    assert_ordinary_failure(outer, lambda _: read_missing_key(inner), "Undecodable")


def test_a_replay_blames_the_body_only_for_its_own_decoding_error(outer, inner, monkeypatch, capsys):
    record_failure(outer, outer.package.PermanentFailure())
    with outer.engine.connect() as connection:
        letter_id = connection.scalar(sa.text("SELECT max(id) FROM orders_dead_letters"))

    def replay(failing):
        monkeypatch.setattr(module(outer, "handlers.credit"), "handle", lambda *_: read_missing_key(failing))
        result = caller(monkeypatch, capsys)(outer.package, outer.engine.url, "dead-letters", "replay", str(letter_id))
        assert "failed again: Undecodable" in result.out
        return result.out

    assert "accepts this body" not in replay(inner)
    assert "accepts this body" in replay(outer)


def test_a_violation_in_an_inner_block_is_an_ordinary_failure(outer, engine):
    inner = Counter(generated(CALLER + LIBRARY), engine)

    def commit_in_block(_):
        with Session(engine) as session, inner.package.deduplicate_credit(session, inner.key):
            session.commit()

    assert_ordinary_failure(outer, commit_in_block, "AtomicityError")


def test_its_own_decoding_error_is_permanent(outer):
    result = outer.deliver(lambda *_: read_missing_key(outer))
    assert record_failure(outer, result.error).dead


def test_a_violation_of_the_outer_transaction_by_the_inner_handler_is_permanent(outer, inner):
    result = outer.deliver(lambda session, _: consume(inner, lambda *_: session.commit()))
    assert result == rolled_back()
    assert record_failure(outer, result.error).dead


def test_an_async_violation_is_permanent_only_for_the_inner_inbox(engine):
    outer, inner = (Counter(generated(ASYNC + line), engine) for line in (LIBRARY, SECOND_LIBRARY))
    url = engine.url.set(drivername="postgresql+psycopg")
    sessions = async_sessionmaker(create_async_engine(url, poolclass=sa.NullPool))

    async def handler(session, message):
        await async_delivery.apply(session, message)
        await asyncio.create_task(consume(inner, lambda own, _: own.commit(), sessions))

    async def deliver():
        with pytest.raises(inner.package.AtomicityError) as raised:
            await consume(outer, handler, sessions)
        return [await record_failure(counter, raised.value, sessions) for counter in (outer, inner)]

    assert [failure.dead for failure in asyncio.run(deliver())] == [False, True]
    assert outer.result("AtomicityError") == inner.result("AtomicityError") == rolled_back()


@pytest.mark.parametrize("swapped", [False, True])
@pytest.mark.combine("inner", "swapped")
def test_a_write_in_the_outer_session_fails_both_deliveries(outer, inner, swapped):
    if swapped:
        outer, inner = inner, outer

    def handler(session, _message):
        assert inner.deliver(lambda _own, message: apply(session, message)) == rolled_back()

    assert outer.deliver(handler) == rolled_back()
    inner.assert_intact()


def test_a_write_in_an_outer_block_fails_both_deliveries(inner, engine):
    outer = Counter(generated(CALLER + LIBRARY), engine)
    with (
        pytest.raises(PendingRollbackError),
        sessionmaker(engine).begin() as session,
        pytest.raises(outer.package.AtomicityError, match="nested"),
        outer.package.deduplicate_credit(session, outer.key),
    ):
        assert inner.deliver(lambda _own, message: apply(session, message)) == rolled_back()
    assert outer.result("failed") == rolled_back("failed")
    inner.assert_intact()


def test_simultaneous_deliveries_have_their_own_guards(outer, inner):
    both_open = Barrier(2, timeout=60)

    def deliver(counter, work):
        def handler(session, message):
            both_open.wait()
            work(session, message)

        return counter.deliver(handler)

    with ThreadPoolExecutor(2) as threads:
        assert list(threads.map(deliver, (outer, inner), (apply, commit))) == [PROCESSED, rolled_back()]


def apply_in_savepoint(session, message):
    with session.begin_nested():
        apply(session, message)


def swallow_error(session, _message):
    with suppress(sa.exc.DBAPIError):
        session.execute(sa.text("SELECT 1 / 0"))


@pytest.mark.parametrize(
    ("inner_work", "outer_work", "statuses", "credits"),
    [
        (apply_in_savepoint, apply, ["PROCESSED", "PROCESSED"], 2),
        (swallow_error, apply, ["AtomicityError", "PROCESSED"], 1),
        (apply, swallow_error, ["PROCESSED", "AtomicityError"], 0),
    ],
)
@pytest.mark.combine("inner", "inner_work", "outer_work")
def test_nesting_on_the_connection_of_a_test(outer, inner, inner_work, outer_work, statuses, credits):
    results = []

    def deliver(counter, handler):
        sessions = module(counter, "testing").sessions_in(connection)
        results.append(counter.deliver(handler, sessions=sessions).status)

    def outer_handler(session, message):
        deliver(inner, inner_work)
        outer_work(session, message)

    with outer.engine.connect() as connection:
        deliver(outer, outer_handler)
        stored = set(connection.scalars(sa.select(shop.credits.c.message)))
    assert results == statuses
    assert len(stored & {outer.message, inner.message}) == credits


@pytest.mark.parametrize(
    ("inner_work", "outer_work", "expected"),
    [(apply, apply, ["inner", "outer"]), (fail, apply, ["outer"]), (apply, fail, ["inner"])],
)
@pytest.mark.combine("inner", "inner_work", "outer_work")
def test_each_callback_follows_its_own_commit(outer, inner, inner_work, outer_work, expected):
    called = []

    def inner_handler(session, message):
        inner.package.after_commit(session, lambda: called.append("inner"))
        inner_work(session, message)

    def outer_handler(session, message):
        outer.package.after_commit(session, lambda: called.append("outer"))
        inner.deliver(inner_handler)
        outer_work(session, message)

    outer.deliver(outer_handler)
    assert called == expected


def test_an_interruption_is_charged_to_the_watched_delivery(outer, inner, monkeypatch):
    def dispatch(counter, handler):
        monkeypatch.setattr(module(counter, "handlers.credit"), "handle", handler)
        delivery_class = runtime_module(counter.package, "decoding.delivery").Delivery
        delivery = delivery_class(b"{}", {"message_id": counter.message})
        module(counter, "deliveries").handle(sessionmaker(counter.engine), "credit", delivery)

    def interrupt(_session, _message):
        raise SystemExit

    interruptions = runtime_module(outer.package, "deliveries.interruptions")
    latest = interruptions.LatestAttempt()
    with pytest.raises(SystemExit), interruptions.watch_attempts(latest):
        dispatch(outer, lambda *_: dispatch(inner, interrupt))
    latest.conclude(TimeoutError())
    assert [record_failure(counter, LookupError()).attempts for counter in (outer, inner)] == [2, 1]


def test_muting_one_inbox_leaves_the_telemetry_of_the_other(outer, inner, monkeypatch, caplog):
    caplog.set_level("INFO")
    with module(outer, "telemetry").TELEMETRY.observer("credit").muted():
        for counter in (outer, inner):
            monkeypatch.setattr(module(counter, "handlers.credit"), "handle", apply)
            counter.package.consume_credit(sessionmaker(counter.engine), counter.key, counter.message)
    reporters = [record.name for record in caplog.records if hasattr(record, "outcome")]
    assert reporters == [module(inner, "telemetry").__name__]


def test_each_inbox_logs_a_missing_table_once(outer, inner, engine, caplog):
    sessions = sessionmaker(engine)
    sa.event.listen(
        sessions, "after_begin", lambda _, __, connection: connection.exec_driver_sql("SET LOCAL search_path = ''")
    )
    for counter in (outer, inner):
        assert counter.deliver() == PROCESSED  # a commit forgets what was logged
    for counter in (outer, inner, outer, inner):
        counter.deliver(sessions=sessions)
    reporters = [record.name for record in caplog.records if "migrations and grants" in record.message]
    assert reporters == [outer.package.__name__, inner.package.__name__]
