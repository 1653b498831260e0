"""`models.include_in_create_all` adds the inbox to an application's `create_all()` and `drop_all()`."""

import asyncio

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from sqlalchemy.ext.asyncio import create_async_engine

from tests.support.generated import generated

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n"


def build_and_drop(connection, models):
    metadata = sa.MetaData()
    cache = sa.Table("cache", metadata, sa.Column("id", sa.Integer))
    sa.Table("account", metadata, sa.Column("id", sa.Integer))
    for included in (metadata, metadata, models.Base.metadata):
        models.include_in_create_all(included)
    metadata.create_all(connection)
    assert compare_metadata(MigrationContext.configure(connection), models.with_inbox(metadata)) == []
    metadata.drop_all(connection, tables=[cache])
    assert sa.inspect(connection).get_table_names() == ["account", "inbox"]
    metadata.drop_all(connection)
    assert sa.inspect(connection).get_table_names() == []


@pytest.mark.parametrize("mode", ["", "transaction: caller\n"], ids=["managed", "caller"])
class TestCreateAll:
    def test_sync(self, mode):
        with sa.create_engine("sqlite://", poolclass=sa.NullPool).begin() as connection:
            build_and_drop(connection, generated(SPEC + mode).models)

    def test_async(self, mode):
        async def run():
            async with create_async_engine("sqlite+aiosqlite://", poolclass=sa.NullPool).begin() as connection:
                await connection.run_sync(build_and_drop, generated(f"{SPEC}{mode}api: async\n").models)

        asyncio.run(run())
