"""Fixtures that provide a `Shop` on every database, sync and async."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache

import pytest
from sqlalchemy import Engine

from tests.conftest import missing
from tests.runtime.inbox.shop import ASYNC_DRIVERS, SPEC, Shop
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer


@pytest.fixture(scope="session")
def engine_of(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Engine]]:
    """Provide one engine per database. Tests share it, and use distinct message ids."""
    with ExitStack() as stack:
        yield cache(lambda on: stack.enter_context(database(on, generated(SPEC), tmp_path_factory.mktemp("content"))))


@pytest.fixture
def shop_on(engine_of: Callable[[str], Engine]) -> Callable[[str], Shop]:
    """Provide a factory for a new message on a given database."""

    def shop(on: str) -> Shop:
        try:
            return Shop(generated(SPEC), engine_of(on))
        except NoServer as error:
            missing(str(error))

    return shop


# Both APIs share their SQL, so each database needs only one of them.
@pytest.fixture(params=["sqlite sync", "postgresql async", "mariadb sync", "mysql async"])
def shop(request: pytest.FixtureRequest, shop_on: Callable[[str], Shop]) -> Shop:
    """Provide a new message on each database."""
    on, api = request.param.split()
    found = shop_on(on)
    if api == "async":
        pytest.importorskip(ASYNC_DRIVERS[on].partition("+")[2])
        found.package = generated(f"{SPEC}api: async\n")
        found.async_url = found.engine.url.set(drivername=ASYNC_DRIVERS[on])
    return found
