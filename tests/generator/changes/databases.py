"""Per-test databases, with the drivers that run the generated revisions."""

import pytest
from sqlalchemy import URL

DRIVERS = {
    "sqlite": "sqlite",
    "postgresql": "postgresql+psycopg",
    "mariadb": "mariadb+pymysql",
    "mysql": "mysql+pymysql",
}


def except_on(engine: str) -> pytest.MarkDecorator:
    """Leave MySQL or MariaDB out of an expensive test's `url`. The other one runs the same code."""
    return pytest.mark.parametrize("url", [name for name in DRIVERS if name != engine], indirect=True)


def url_of(request: pytest.FixtureRequest, engine: str) -> URL:
    """Return the URL of this test's database on `engine`."""
    url: URL = request.getfixturevalue(f"{engine}_url")
    return url.set(drivername=DRIVERS[engine])
