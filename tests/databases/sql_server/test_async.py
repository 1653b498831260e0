"""Deliveries through aioodbc, whose cursors SQLAlchemy wraps in an adapter."""

import asyncio
from collections.abc import Callable

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession

from tests.conftest import missing
from tests.databases.sql_server.async_deliveries import ASYNC_SPEC, Handler, begin_unseen, deliveries, handler
from tests.databases.sql_server.deliveries import DUPLICATE, NEW, REFUSED, Bench
from tests.runtime.claims.standalone.gathered import KINDS, deliver_after_refusals
from tests.support.servers import NoServer


@pytest.fixture(params=["stand-in", "server"])
def bench(request, open_live: Callable[[], Bench], new_bench) -> Bench:
    pytest.importorskip("aioodbc")
    if request.param == "stand-in":
        return new_bench("pyodbc")
    try:
        made = open_live()
    except NoServer as error:
        missing(str(error))
    if made.connect().url.get_driver_name() != "pyodbc":
        pytest.skip("aioodbc is run where the driver of INBOXGEN_TEST_MSSQL_URL is pyodbc")
    made.clear()
    return made


@pytest.mark.parametrize("setting", ["", "SET NOCOUNT ON"])
def test_new_then_duplicate(bench: Bench, setting: str) -> None:
    assert deliveries(bench, handler(), handler(), setting=setting) == [NEW, DUPLICATE]


@pytest.mark.parametrize(
    "faulty",
    [
        handler("BEGIN TRANSACTION"),
        begin_unseen,
        handler("INSERT INTO orders (number) VALUES ('a'); INSERT INTO orders (number) VALUES ('b'), ('b')"),
        handler("EXEC swallows"),
    ],
    ids=["BEGIN", "BEGIN unseen", "half of a batch", "doomed and swallowed"],
)
def test_breaking_atomicity_is_rejected(bench: Bench, faulty: Handler) -> None:
    first, *others = deliveries(bench, faulty, handler(), handler())
    assert first.left == REFUSED
    assert first.status not in ("PROCESSED", "DUPLICATE")
    assert others == [NEW, DUPLICATE]


def test_rows_after_a_row_count_are_returned(bench: Bench) -> None:
    """SQLAlchemy fetches an identity with a batch, whose result set follows the row count."""

    async def handle(session: AsyncSession, message: str) -> None:
        await handler()(session, message)
        found = await session.execute(
            text("INSERT INTO orders (number) VALUES ('c'); SELECT number FROM orders WHERE number = 'c'")
        )
        assert found.scalars().all() == ["c"]

    assert deliveries(bench, handle, handle) == [NEW, DUPLICATE]


@pytest.mark.parametrize("kind", KINDS)
def test_deliveries_succeed_after_a_gathered_statement(bench: Bench, kind: str) -> None:
    url = bench.connect().url.set(drivername="mssql+aioodbc")
    asyncio.run(deliver_after_refusals(ASYNC_SPEC, kind, url, "SELECT 1"))
