"""Fixtures that provide a dead-letter `Harness` on every database, sync and async."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache

import pytest
from sqlalchemy import Engine

from tests.conftest import missing
from tests.runtime.dead_letters.harness import ASYNC_DRIVERS, SPEC, Harness
from tests.runtime.dead_letters.item_service import ITEMS_SPEC, Service
from tests.runtime.dead_letters.letter_table import LetterTable
from tests.support.command_line import Call, caller
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer

# Both APIs share their SQL, so each database needs only one of them.
SETUPS = ("sqlite sync", "postgresql async", "mysql sync", "mariadb async")


@pytest.fixture(scope="session")
def engine_of(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Engine]]:
    """Provide one engine per database. Tests share it, and use distinct message ids."""
    with ExitStack() as stack:
        yield cache(
            lambda on: stack.enter_context(database(on, generated(SPEC), tmp_path_factory.mktemp("letters"), "wal"))
        )


@pytest.fixture
def harness_on(engine_of: Callable[[str], Engine]) -> Callable[..., Harness]:
    """Provide a factory for a new message on a given database."""

    def harness(on: str, api: str = "sync") -> Harness:
        try:
            engine = engine_of(on)
        except NoServer as error:
            missing(str(error))
        if api == "sync":
            return Harness(generated(SPEC), engine)
        pytest.importorskip(ASYNC_DRIVERS[on].partition("+")[2])
        return Harness(generated(f"{SPEC}api: async\n"), engine, engine.url.set(drivername=ASYNC_DRIVERS[on]))

    return harness


@pytest.fixture
def call(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Call:
    """Provide a function that runs a package's command line on a database."""
    return caller(monkeypatch, capsys)


@pytest.fixture(params=SETUPS)
def harness(request: pytest.FixtureRequest, harness_on: Callable[..., Harness]) -> Harness:
    """Provide a new message on each database."""
    return harness_on(*request.param.split())


@pytest.fixture
def letter_table(harness: Harness, call: Call) -> Iterator[LetterTable]:
    """Provide the harness's dead-letter table, without the rows of other tests."""
    table = LetterTable(harness, call)
    table.clear()
    yield table
    table.clear()


@pytest.fixture
def start(on, tmp_path, call):
    """Start services that share one database."""
    engines = []
    with ExitStack() as stack:

        def start(spec=ITEMS_SPEC, **options):
            if not engines:
                engines.append(stack.enter_context(database(on, generated(spec, **options), tmp_path, "wal")))
            return Service(spec, engines[0], call, **options)

        yield start


@pytest.fixture(params=["sqlite"])
def on(request):
    return request.param
