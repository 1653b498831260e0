"""On Windows, psycopg gets a selector loop, and any other driver keeps the default loop."""

import asyncio

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from inboxgen.runtime.brokers.aws_lambda.flavor_async import as_handler
from inboxgen.runtime.sessions import flavor_async as flavor


class ChosenLoop(asyncio.SelectorEventLoop):
    """Differs from the default loop on every system."""


@pytest.fixture(autouse=True)
def windows(monkeypatch):
    monkeypatch.setattr(flavor, "_IS_WINDOWS", True)
    monkeypatch.setattr(asyncio, "SelectorEventLoop", ChosenLoop)


async def running_loop(*_):
    return asyncio.get_running_loop()


def failing_with(text):
    async def find_engine():
        raise RuntimeError(text)

    return find_engine


@pytest.mark.parametrize("driver", ["psycopg", "psycopg_async", "asyncpg"])
def test_the_driver_selects_the_loop(driver):
    pytest.importorskip(driver.removesuffix("_async"))

    async def find_engine():
        return create_async_engine(f"postgresql+{driver}://").sync_engine

    handler = as_handler(running_loop, find_engine)
    for loop in (flavor.run_to_end(running_loop, find_engine), handler(None, None)):
        assert isinstance(loop, ChosenLoop) == (driver != "asyncpg")
    assert handler(None, None) is handler(None, None)


def test_a_context_that_connects_with_psycopg():
    find_engine = failing_with("Psycopg cannot use the 'ProactorEventLoop' to run in async mode")
    assert isinstance(flavor.run_to_end(running_loop, find_engine), ChosenLoop)


def test_another_error_is_raised():
    with pytest.raises(RuntimeError, match="no tenant"):
        flavor.run_to_end(running_loop, failing_with("no tenant"))


def test_other_systems_do_not_search_for_the_engine(monkeypatch):
    monkeypatch.setattr(flavor, "_IS_WINDOWS", False)
    assert not isinstance(flavor.run_to_end(running_loop, failing_with("searched")), ChosenLoop)
