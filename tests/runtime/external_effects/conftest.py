"""Fixtures that provide an inbox with external consumers."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from pathlib import Path
from types import ModuleType

import pytest
from sqlalchemy import Engine

from tests.conftest import missing
from tests.runtime.external_effects.harness import SPEC, SPECS, ExternalInbox, Ledger
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer

ENGINES = ("sqlite", "postgresql", "mariadb", "mysql", "mssql")


@contextmanager
def skip_without_server() -> Iterator[None]:
    """Skip the test if its server is missing."""
    try:
        yield
    except NoServer as error:
        missing(str(error))


@pytest.fixture(scope="session")
def shared_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Engine]]:
    """Provide one engine per database, shared between tests."""
    with ExitStack() as stack:
        yield cache(
            lambda on: stack.enter_context(
                database(on, generated(SPECS.get(on, SPEC)), tmp_path_factory.mktemp("external"), "wal")
            )
        )


@pytest.fixture
def inbox_on(shared_engine: Callable[[str], Engine], tmp_path: Path) -> Callable[..., ExternalInbox]:
    """Provide a factory for an empty inbox on a given database."""

    def inbox(on: str = "sqlite", package: ModuleType | None = None) -> ExternalInbox:
        with skip_without_server():
            engine = shared_engine(on)
        found = ExternalInbox(package or generated(SPECS.get(on, SPEC)), engine, Ledger(tmp_path / "ledger.sqlite"))
        found.forget()
        return found

    return inbox


@pytest.fixture(params=ENGINES)
def inbox(request: pytest.FixtureRequest, inbox_on: Callable[..., ExternalInbox]) -> ExternalInbox:
    """Provide an empty inbox on each database."""
    return inbox_on(request.param)
