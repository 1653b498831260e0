"""Run the recipe of the classifier's guide. SQL Server's cases are in tests/databases/sql_server/."""

import asyncio
from contextlib import contextmanager
from datetime import UTC, datetime
from uuid import uuid4

import pytest
from sqlalchemy import insert, text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import create_async_engine

from tests.product.docs.classifier_recipe import SPEC, SPECS, check_recipe, count_payments, loaded_recipe, new_message
from tests.support.generated import generated

DRIVERS = ["sqlite+pysqlite", "postgresql+psycopg", "mysql+pymysql", "mariadb+pymysql"]


@contextmanager
def recipe_with_tables(package, url):
    with loaded_recipe(package, url) as recipe:
        with recipe.engine.begin() as connection:
            package.Marker.metadata.create_all(connection)
            connection.execute(text("CREATE TABLE payment (receipt VARCHAR(40) UNIQUE, account VARCHAR(40))"))
        yield recipe


@pytest.mark.tier("slow")
@pytest.mark.parametrize("spec", SPECS)
@pytest.mark.parametrize("engine_url", DRIVERS, indirect=True)
def test_recipe_applies_each_message_once(engine_url, spec):
    package = generated(SPECS[spec])
    with recipe_with_tables(package, engine_url) as recipe:
        check_recipe(recipe, package)


def test_new_message_that_a_narrower_key_rejects_is_not_acknowledged(postgresql_url):
    package = generated(SPEC)
    (key,) = (index for index in package.Marker.__table__.indexes if index.unique)
    with recipe_with_tables(package, postgresql_url.set(drivername="postgresql+psycopg")) as recipe:
        with recipe.engine.begin() as connection:
            connection.execute(text(f"DROP INDEX {key.name}"))
            connection.execute(text(f"CREATE UNIQUE INDEX {key.name} ON inbox (consumer)"))
        recipe.receive(new_message())

        with pytest.raises(IntegrityError) as raised:
            recipe.receive(new_message())
        assert package.classify(raised.value) is package.Verdict.DUPLICATE


def test_autocommit_loses_a_failed_message_as_the_guide_warns(sqlite_url):
    with recipe_with_tables(generated(SPEC), sqlite_url) as recipe:
        recipe.sessions.configure(bind=recipe.engine.execution_options(isolation_level="AUTOCOMMIT"))
        first, second = new_message(), new_message()
        recipe.receive(first)
        with pytest.raises(IntegrityError):
            recipe.receive(second | {"receipt": first["receipt"]})

        assert recipe.receive(second) == "duplicate"
        assert count_payments(recipe, second) == 0


def new_marker():
    return {"message_id": uuid4(), "consumer": "credit", "received_at": datetime.now(UTC)}


def test_savepoint_on_sqlite_loses_a_failed_message_as_the_guide_warns(sqlite_url):
    package = generated(SPEC)
    marker = new_marker()
    message = new_message() | {"id": str(marker["message_id"])}
    with recipe_with_tables(package, sqlite_url) as recipe:
        with recipe.sessions() as session:
            with session.begin_nested():
                session.add(package.Marker(**marker))
            session.rollback()

        assert recipe.receive(message) == "duplicate"
        assert count_payments(recipe, message) == 0


def test_duplicate_on_asyncpg_is_recognized_only_with_the_async_api(postgresql_url):
    sync_package, async_package = generated(SPEC), generated(SPEC + "api: async\n")

    async def insert_twice():
        engine = create_async_engine(postgresql_url.set(drivername="postgresql+asyncpg"))
        statement = insert(async_package.Marker).values(new_marker())
        try:
            async with engine.begin() as connection:
                await connection.run_sync(async_package.Marker.metadata.create_all)
                await connection.execute(statement)
                await connection.execute(statement)
        finally:
            await engine.dispose()

    with pytest.raises(IntegrityError) as raised:
        asyncio.run(insert_twice())

    assert async_package.classify(raised.value) is async_package.Verdict.DUPLICATE
    assert sync_package.classify(raised.value) is sync_package.Verdict.OTHER
