"""A delivery through an engine that the spec lacks says which key of the spec to change."""

import asyncio
from uuid import uuid4

import pytest
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker
from sqlalchemy.pool import NullPool

from inboxgen.dialects.drivers import DRIVERS
from tests.support.generated import generated

ENTRY_POINTS = [("none", "consume"), ("none", "claim"), ("copy", "consume"), ("copy", "claim"), ("copy", "deduplicate")]


def package_for(dialect, runtime, function, api):
    mode = "" if function == "consume" else "transaction: caller\n"
    spec = f"inbox: orders\ndialects: [{dialect}]\nconsumers: [credit]\nruntime: {runtime}\napi: {api}\n{mode}"
    return generated(spec)


def deliver(package, function, engine):
    sessions = sessionmaker(engine)
    key = package.MessageKey(message_id=uuid4())
    if function == "consume":
        package.consume_credit(sessions, key, {})
        return
    with sessions.begin() as session:
        if function == "claim":
            package.claim_credit(session, key)
        else:
            with package.deduplicate_credit(session, key):
                pass


async def deliver_async(package, function, engine):
    sessions = async_sessionmaker(engine)
    key = package.MessageKey(message_id=uuid4())
    if function == "consume":
        await package.consume_credit(sessions, key, {})
        return
    async with sessions.begin() as session:
        if function == "claim":
            await package.claim_credit(session, key)
        else:
            async with package.deduplicate_credit(session, key):
                pass


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize(("runtime", "function"), ENTRY_POINTS)
def test_unlisted_database_is_blamed_on_dialects(runtime, function, api):
    package = package_for("postgresql", runtime, function, api)
    with pytest.raises(package.AtomicityError, match=r" sqlite\b.* to `dialects`") as raised:
        if api == "sync":
            deliver(package, function, create_engine("sqlite://", poolclass=NullPool))
        else:
            engine = create_async_engine("sqlite+aiosqlite://", poolclass=NullPool)
            asyncio.run(deliver_async(package, function, engine))
    assert "driver" not in str(raised.value)


@pytest.mark.parametrize(("runtime", "function"), ENTRY_POINTS)
def test_unlisted_driver_is_not_called_by_a_name_that_the_spec_rejects(runtime, function):
    package = package_for("sqlite", runtime, function, "sync")
    engine = create_engine("sqlite://", poolclass=NullPool)
    engine.dialect.driver = "pysqlcipher"
    with pytest.raises(package.AtomicityError, match="to `drivers`") as raised:
        deliver(package, function, engine)
    assert "pysqlcipher" not in str(raised.value)
    assert "Use a URL for pysqlite. If inboxgen supports" in str(raised.value)


@pytest.mark.parametrize(("runtime", "function"), ENTRY_POINTS)
def test_third_party_dialect_with_a_listed_driver_gets_the_supported_dialects(runtime, function):
    package = package_for("postgresql, sqlite", runtime, function, "sync")
    engine = create_engine("sqlite://", poolclass=NullPool)
    engine.dialect.name = "derived"
    with pytest.raises(package.AtomicityError, match=r"for derived\. Use a URL for postgresql or sqlite\. If inboxgen"):
        deliver(package, function, engine)


def test_a_standalone_package_for_one_database_accepts_a_derived_dialect(postgresql_url):
    package = package_for("postgresql", "none", "claim", "sync")
    engine = create_engine(postgresql_url.set(drivername="postgresql+psycopg"), poolclass=NullPool)
    package.Marker.metadata.create_all(engine)
    engine.dialect.name = "derived"
    key = package.MessageKey(message_id=uuid4())
    for is_new in (True, False):
        with sessionmaker(engine).begin() as session:
            assert package.claim_credit(session, key) is is_new


def test_the_runtime_knows_the_name_of_each_driver_in_the_spec():
    names = generated()._core.claims.inbox.SPEC_DRIVER_NAMES
    assert names == {driver.sqlalchemy: driver.name for driver in DRIVERS.values()}
