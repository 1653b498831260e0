"""On asyncpg, the id that the claim returns detects everything that the savepoint does."""

import asyncio
from contextlib import suppress

import pytest
from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import create_async_engine

from tests.runtime.guards.async_delivery import AsyncDeliverer, apply
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, DeliveryResult, rolled_back
from tests.support.generated import ASYNC, Change, generated

IDS = "_core/guards/transaction_ids"
ONLY_MARKER = DeliveryResult("AtomicityError", 0, 1)
# Without Citus, PostgreSQL accepts its setting as a placeholder.
LIKE_CITUS = {"server_settings": {"citus.version": "13.0"}}


@pytest.fixture
def deliverer(counter_on):
    pytest.importorskip("asyncpg")
    return lambda *changes: AsyncDeliverer(
        counter_on("postgresql", generated(ASYNC, changes=changes)), "postgresql+asyncpg"
    )


def sending_raw(*statements):
    """Return a handler that sends statements on the driver's connection, ignores their errors, and applies."""

    async def handle(session, message):
        driver = (await (await session.connection()).get_raw_connection()).driver_connection
        for statement in statements:
            with suppress(Exception):
                await driver.execute(statement)
        await apply(session, message)

    return handle


def run(deliverer, *handlers, first=None, **options):
    """Return the results and the SQL of some deliveries, whose transactions start with the statement `first`."""
    sent = []

    async def deliver_each():
        engine = create_async_engine(deliverer.url, **options)
        event.listen(engine.sync_engine, "before_cursor_execute", lambda *call: sent.append(call[2]))
        if first:
            event.listen(engine.sync_engine, "begin", lambda connection: connection.exec_driver_sql(first))
        try:
            return [await deliverer.deliver(engine, handler) for handler in handlers]
        finally:
            await engine.dispose()

    return asyncio.run(deliver_each()), "\n".join(sent)


@pytest.mark.parametrize(
    ("statements", "result"),
    [
        (["COMMIT"], ONLY_MARKER),
        (["COMMIT", "BEGIN"], ONLY_MARKER),
        (["COMMIT AND CHAIN"], ONLY_MARKER),
        (["ROLLBACK"], rolled_back()),
        (["ROLLBACK", "BEGIN"], rolled_back()),
        (["ROLLBACK; BEGIN"], rolled_back()),
        (["SAVEPOINT own", "SELECT 1 / 0", "ROLLBACK TO own"], PROCESSED),
    ],
    ids=str,
)
def test_raw_statements(deliverer, statements, result):
    results, sent = run(deliverer(), sending_raw(*statements))
    assert results == [result]
    assert "SAVEPOINT" not in sent


def test_without_the_comparison_an_effect_has_no_marker(deliverer):
    no_comparison = Change(IDS, "!= guard.transaction_id", "is None")
    assert deliverer(no_comparison).run(sending_raw("ROLLBACK", "BEGIN")) == [DeliveryResult("PROCESSED", 1, 0)]


def test_a_rollback_to_a_savepoint_before_the_claim_is_rejected(deliverer):
    results, _ = run(deliverer(), sending_raw("ROLLBACK TO early"), apply, first="SAVEPOINT early")
    assert results == [rolled_back(), PROCESSED]


def test_a_server_with_citus_gets_the_savepoint(deliverer):
    results, sent = run(deliverer(), sending_raw("ROLLBACK", "BEGIN"), apply, apply, connect_args=LIKE_CITUS)
    assert results == [rolled_back(), PROCESSED, DUPLICATE]
    assert "RETURNING txid_current" not in sent
    assert sent.count("citus.version") == 1


def test_the_server_is_asked_about_citus_again_after_a_failed_claim(isolated_on):
    """A trigger stands in for Citus, which a restart behind a pooler has loaded."""
    pytest.importorskip("asyncpg")
    counter = isolated_on("postgresql", generated(ASYNC))
    with counter.engine.begin() as connection:
        connection.exec_driver_sql("""
            CREATE FUNCTION reject_returning() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                IF current_setting('citus.version', true) <> '' AND current_query() ~ 'RETURNING' THEN
                    RAISE feature_not_supported;
                END IF;
                RETURN NEW;
            END $$;
            CREATE TRIGGER like_citus BEFORE INSERT ON inbox FOR EACH ROW EXECUTE FUNCTION reject_returning()""")
    deliverer = AsyncDeliverer(counter, "postgresql+asyncpg")

    async def fail(_session, _message):
        raise LookupError

    async def deliver_around_a_restart():
        engine = create_async_engine(deliverer.url)
        results = [await deliverer.deliver(engine, fail)]
        async with engine.begin() as connection:
            await connection.execute(text("SET citus.version = '13.0'"))
        results += [await deliverer.deliver(engine) for _ in range(2)]
        await engine.dispose()
        return results

    before, rejected, after = asyncio.run(deliver_around_a_restart())
    assert (before, rejected.error.orig.sqlstate, after) == (rolled_back("LookupError"), "0A000", PROCESSED)


def test_unrelated_deliveries_do_not_conflict_at_serializable(isolated_on):
    pytest.importorskip("asyncpg")
    first = isolated_on("postgresql", generated(ASYNC))
    deliverers = [AsyncDeliverer(type(first)(first.package, first.engine), "postgresql+asyncpg") for _ in range(3)]

    async def deliver_together():
        engine = create_async_engine(deliverers[0].url, isolation_level="SERIALIZABLE")
        all_claimed = asyncio.Barrier(len(deliverers))

        async def handle(session, message):
            await asyncio.wait_for(all_claimed.wait(), 60)
            await apply(session, message)

        results = await asyncio.gather(*(deliverer.deliver(engine, handle) for deliverer in deliverers))
        await engine.dispose()
        return results

    assert asyncio.run(deliver_together()) == [PROCESSED] * 3
