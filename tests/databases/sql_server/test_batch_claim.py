"""`claim_*_batch` on SQL Server, with and without the runtime."""

import asyncio
from contextlib import suppress

import pytest
from sqlalchemy import event, exc, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from tests.databases.sql_server.deliveries import SPEC, apply, swallow_an_error
from tests.support.generated import generated

BATCH = SPEC.replace("[credit]", "{credit: {batch: whole}}") + "transaction: caller\n"


@pytest.fixture(params=["none", "copy"])
def spec(request):
    return f"{BATCH}runtime: {request.param}\n"


def block(spec, session, messages):
    package = generated(spec)
    return package.claim_credit_batch(session, [(package.MessageKey(message_id=each), each) for each in messages])


def deliver(spec, session, messages):
    with block(spec, session, messages) as new:
        for message in new:
            apply(session, message)
    return new


@pytest.mark.parametrize("setting", ["", "SET NOCOUNT ON", "SET XACT_ABORT ON"])
def test_each_message_is_applied_once(bench, spec, setting):
    first, second, third = (bench.message() for _ in range(3))
    sessions = bench.sessions(setting)
    with sessions.begin() as session:
        assert deliver(spec, session, [second, first, second]) == [second, first]
    with sessions.begin() as session:
        assert deliver(spec, session, [first, third, second]) == [third]
    assert [bench.count(message) for message in (first, second, third)] == [(1, 1)] * 3


def test_losing_a_race_for_one_key_keeps_the_others(scripted, spec):
    with scripted.sessions().begin() as session:

        @event.listens_for(session.connection(), "before_cursor_execute", named=True)
        def rival(statement, **_):
            # The stand-in locks its whole database at the claim's savepoint.
            if statement.startswith("SAVE") and scripted.count("a") == (0, 0):
                with scripted.sessions().begin() as other:
                    deliver(spec, other, "a")

        assert deliver(spec, session, "cab") == ["c", "b"]
    assert [scripted.count(message) for message in "abc"] == [(1, 1)] * 3


def fail(session):
    raise LookupError


def swallow_an_abort(session):
    session.execute(text("SET XACT_ABORT ON"))
    swallow_an_error(session)


def nest_a_transaction(session):
    session.execute(text("EXEC begins"))


@pytest.mark.parametrize("mistake", [fail, lambda session: session.commit(), swallow_an_abort, nest_a_transaction])
def test_a_failed_block_cannot_commit(bench, spec, mistake):
    messages = [bench.message(), bench.message()]
    refusals = (generated(spec).AtomicityError, exc.SQLAlchemyError)
    with bench.sessions()() as session:
        with suppress(LookupError, *refusals), block(spec, session, messages):
            apply(session, messages[0])
            mistake(session)
        with pytest.raises(refusals):
            session.commit()
    assert [bench.count(message) for message in messages] == [(0, 0)] * 2


def test_a_savepoint_undoes_a_failed_block(bench, spec):
    kept, failed = bench.message(), bench.message()
    with bench.sessions().begin() as session:
        deliver(spec, session, [kept])
        with suppress(LookupError), session.begin_nested(), block(spec, session, [failed]):
            apply(session, failed)
            raise LookupError
    assert (bench.count(kept), bench.count(failed)) == ((1, 1), (0, 0))


def test_aioodbc(new_bench, stand_in, spec):
    url = stand_in.url("aioodbc", new_bench("pyodbc").database)
    async_spec = spec + "api: async\n"

    async def claim(messages):
        engine = create_async_engine(url)
        try:
            async with AsyncSession(engine) as session, session.begin(), block(async_spec, session, messages) as new:
                return new
        finally:
            await engine.dispose()

    assert [asyncio.run(claim("bab")), asyncio.run(claim("abc"))] == [["b", "a"], ["c"]]
