"""Fixtures that provide rendered classifiers and shared databases."""

from collections.abc import Callable, Iterator

import pytest
from sqlalchemy import URL

from inboxgen.runtime.claims.classifier import Classifier
from tests.conftest import missing
from tests.databases.classifier.connections import Connection, connect
from tests.databases.classifier.rendered import classifier_of, make_inbox
from tests.support.servers import NoServer, mariadb_database, mysql_database, postgresql_database


@pytest.fixture(scope="session")
def build() -> Callable[..., Classifier]:
    """Build the classifier of `make_inbox(...)`."""
    return lambda *args, **options: classifier_of(make_inbox(*args, **options))


@pytest.fixture
def connection(url: URL, how: tuple[str, str]) -> Iterator[Connection]:
    """Connect to the module's `url` with the driver and access method in `how`."""
    with connect(url, *how) as connection:
        yield connection


@pytest.fixture(scope="module")
def postgresql() -> Iterator[URL]:
    """Provide a PostgreSQL database for this module. The URL has no driver."""
    yield from _shared(postgresql_database)


@pytest.fixture(scope="module")
def mariadb() -> Iterator[URL]:
    """Provide a MariaDB database for this module. The URL has no driver."""
    yield from _shared(mariadb_database)


@pytest.fixture(scope="module")
def mysql() -> Iterator[URL]:
    """Provide a MySQL database for this module. The URL has no driver."""
    yield from _shared(mysql_database)


def _shared(database: Callable[..., object]) -> Iterator[URL]:
    context = database()
    try:
        url = context.__enter__()
    except NoServer as error:
        missing(str(error))
    try:
        yield url
    finally:
        context.__exit__(None, None, None)
