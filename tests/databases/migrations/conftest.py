"""Fixtures for the migration tests."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.conftest import missing
from tests.databases.migrations.databases import Database, database
from tests.support.servers import NoServer


@pytest.fixture
def where(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Database]:
    """Provide an empty database. Name its engine with an indirect parameter."""
    try:
        with database(request.param, tmp_path) as found:
            yield found
    except NoServer as error:
        missing(str(error))
