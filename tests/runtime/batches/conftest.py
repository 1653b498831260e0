"""Provide a sync and an async shop on each database."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache
from types import ModuleType

import pytest
from sqlalchemy import Engine

from tests.conftest import missing
from tests.runtime.batches.shop import SPEC, Shop
from tests.runtime.inbox.shop import ASYNC_DRIVERS
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer


@pytest.fixture(scope="session")
def engine_of(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str, str], Engine]]:
    """Provide one engine per database and spec. Tests share it, and use distinct message ids."""
    with ExitStack() as stack:

        @cache
        def opened(on: str, spec: str) -> Engine:
            return stack.enter_context(database(on, generated(spec), tmp_path_factory.mktemp("batches")))

        yield opened


@pytest.fixture
def shop_on(engine_of: Callable[[str, str], Engine]) -> Callable[..., Shop]:
    """Provide a factory for a sync or async shop on a given database."""

    def shop(on: str, api: str = "sync", spec: str = SPEC) -> Shop:
        try:
            engine = engine_of(on, spec)
        except NoServer as error:
            missing(str(error))
        if api == "sync":
            return Shop(generated(spec), engine)
        pytest.importorskip(ASYNC_DRIVERS[on].partition("+")[2])
        package = generated(f"{spec}api: async\n")
        return Shop(package, engine, engine.url.set(drivername=ASYNC_DRIVERS[on]))

    return shop


@pytest.fixture(params=ASYNC_DRIVERS)
def shop(request: pytest.FixtureRequest, shop_on: Callable[..., Shop]) -> Shop:
    """Provide a sync shop on each database."""
    return shop_on(request.param)


@pytest.fixture(params=[f"{on} {api}" for on in ASYNC_DRIVERS for api in ("sync", "async")])
def any_shop(request: pytest.FixtureRequest, shop_on: Callable[..., Shop]) -> Shop:
    """Provide a sync and an async shop on each database."""
    return shop_on(*request.param.split())


@pytest.fixture
def isolated_on(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Shop]]:
    """Provide a factory for a shop in a private database, whose schema the test may alter."""
    with ExitStack() as stack:

        def shop(on: str, package: ModuleType | None = None) -> Shop:
            made = package or generated(SPEC)
            try:
                return Shop(made, stack.enter_context(database(on, made, tmp_path_factory.mktemp("spoilt"))))
            except NoServer as error:
                missing(str(error))

        yield shop
