"""Fixtures that provide shared databases, and private ones whose schema a test may alter."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from types import ModuleType

import pytest
from sqlalchemy import Engine

from tests.conftest import missing
from tests.runtime.guards.async_delivery import DRIVERS as ASYNC_DRIVERS
from tests.runtime.guards.async_delivery import AsyncDeliverer
from tests.runtime.guards.claim_counts import DRIVERS, MODULES
from tests.runtime.guards.delivery import Counter
from tests.support.databases import database
from tests.support.generated import ASYNC, generated
from tests.support.servers import NoServer

ENGINES = ["postgresql", "mariadb", "mysql", "sqlite"]
SYNC_DRIVERS = [name for name, (_, _, is_async) in DRIVERS.items() if not is_async]
DriverCase = tuple[Counter, str]


@pytest.fixture(scope="session")
def shared_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Engine]]:
    """Provide one engine per database. Tests share it, and use distinct message ids."""
    with ExitStack() as stack:
        yield cache(lambda on: stack.enter_context(database(on, generated(), tmp_path_factory.mktemp("guards"))))


@pytest.fixture
def counter_on(shared_engine: Callable[[str], Engine]) -> Callable[..., Counter]:
    """Provide a factory for a new message on a given database."""

    def counter(on: str, package: ModuleType | None = None) -> Counter:
        with _skip_without_server():
            return Counter(package or generated(), shared_engine(on))

    return counter


@pytest.fixture(params=ENGINES)
def counter(request: pytest.FixtureRequest, counter_on: Callable[..., Counter]) -> Counter:
    """Provide a new message on each database."""
    return counter_on(request.param)


@pytest.fixture(params=SYNC_DRIVERS)
def driver_case(request: pytest.FixtureRequest, counter_on: Callable[[str], Counter]) -> DriverCase:
    """Provide a new message and the URL scheme for each sync driver."""
    on, drivername, _ = DRIVERS[request.param]
    pytest.importorskip(MODULES.get(request.param, request.param))
    return counter_on(on), drivername


@pytest.fixture(params=ASYNC_DRIVERS)
def async_deliverer(request: pytest.FixtureRequest, counter_on: Callable[..., Counter]) -> AsyncDeliverer:
    """Provide a new message for each async driver."""
    on, drivername = ASYNC_DRIVERS[request.param]
    pytest.importorskip(request.param)
    return AsyncDeliverer(counter_on(on, generated(ASYNC)), drivername)


@pytest.fixture
def isolated_on(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Counter]]:
    """Provide a factory for a new message in a private database, whose schema the test may alter."""
    with ExitStack() as stack:

        def counter(on: str, package: ModuleType | None = None) -> Counter:
            made = package or generated()
            with _skip_without_server():
                engine = stack.enter_context(database(on, made, tmp_path_factory.mktemp("spoilt")))
            return Counter(made, engine)

        yield counter


@contextmanager
def _skip_without_server() -> Iterator[None]:
    try:
        yield
    except NoServer as error:
        missing(str(error))
