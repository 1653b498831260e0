"""A correct program behaves the same with and without an inbox, on each driver.

The programs of a driver share one database and one pooled connection, which keeps them cheap.
"""

import asyncio

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from tests.databases.sql_server.deliveries import SPEC
from tests.databases.sql_server.programs import FIRST_ROWS, PROCEDURES, PROGRAMS, Base, build
from tests.databases.sql_server.stand_in import DRIVERS
from tests.support.generated import generated

CALLER = SPEC + "transaction: caller\nruntime: none\n"


class Comparison:
    """Runs programs from the same rows, in a plain transaction or after a claim."""

    def __init__(self, stand_in, driver, runner):
        self.runner = runner
        self.is_async = driver == "aioodbc"
        self.package = generated(CALLER + "api: async\n" * self.is_async)
        self.database = stand_in.create_database([self.package.Marker.__table__, *Base.metadata.tables.values()])
        self.database.configure(procedures=PROCEDURES)
        create = create_async_engine if self.is_async else sa.create_engine
        self.engine = create(stand_in.url(driver, self.database), pool_size=1, max_overflow=0)
        self.closed_connections = []
        sa.event.listen(self.engine.pool, "close", lambda connection, _: self.closed_connections.append(connection))

    def run(self, program, key=None):
        """Return what the program has observed, the committed rows, and how many connections were closed."""
        self._reset()
        kept = []

        def keep(result):
            kept.append(result)
            return result

        if self.is_async:
            observed = self.runner.run(self._run_async(program, keep, key))
        else:
            with Session(self.engine) as session, self.package.begin(session) if key else session.begin():
                assert not key or self.package.claim_credit(session, key)
                observed = program(session, keep)
        rows = {table: self.database.query(f"SELECT * FROM {table}") for table in Base.metadata.tables}
        return observed, rows, len(self.closed_connections)

    async def _run_async(self, program, keep, key):
        async with AsyncSession(self.engine) as session, self.package.begin(session) if key else session.begin():
            assert not key or await self.package.claim_credit(session, key)
            return await session.run_sync(program, keep)

    def _reset(self):
        for table in Base.metadata.tables:
            self.database.query(f"DELETE FROM {table}")
        self.database.query("DELETE FROM sqlite_sequence WHERE name <> 'inbox'")
        self.database.query(FIRST_ROWS)
        self.closed_connections.clear()

    def close(self):
        if self.is_async:
            self.runner.run(self.engine.dispose())
        else:
            self.engine.dispose()


@pytest.fixture(scope="module", params=[*DRIVERS, "aioodbc"])
def comparison(request, stand_in):
    with asyncio.Runner() as runner:
        made = Comparison(stand_in, request.param, runner)
        yield made
        made.close()


@pytest.mark.combine("comparison", "name")
@pytest.mark.parametrize("name", PROGRAMS)
def test_program_is_the_same_after_a_claim(comparison, name):
    key = comparison.package.MessageKey(message_id=name)
    expected = comparison.run(PROGRAMS[name])
    assert comparison.run(PROGRAMS[name], key) == expected
    assert comparison.database.query("SELECT count(*) FROM inbox WHERE message_id = ?", name) == [(1,)]


@pytest.mark.parametrize("comparison", ["aioodbc"], indirect=True)
def test_async_result_is_still_readable_after_the_commit(comparison):
    key = comparison.package.MessageKey(message_id="read later")
    result, *_ = comparison.run(lambda session, keep: session.execute(sa.select(build.c.size)), key)
    assert result.scalars().all() == [10, 20]
