import pytest
from sqlalchemy import URL

from tests.generator.changes.databases import DRIVERS, url_of


@pytest.fixture(params=DRIVERS)
def url(request: pytest.FixtureRequest) -> URL:
    """Provide a database URL on each server."""
    return url_of(request, request.param)
