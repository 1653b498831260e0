"""CI explores a seeded sample of each scenario. INBOXGEN_TEST_FULL_MATRIX=1 explores every schedule at every level."""

import logging
import os
from contextlib import ExitStack, closing, contextmanager
from functools import cache, partial

import pytest
from sqlalchemy import URL

from tests.conftest import missing
from tests.product.interleavings.explorer import search
from tests.product.interleavings.explorer.database import Database
from tests.runtime.consume.conftest import LEVELS
from tests.support.matrix import FULL_MATRIX
from tests.support.servers import MYSQL_DRIVER, POSTGRESQL_DRIVER, NoServer, mysql_database, postgresql_database

SERVERS = {"postgresql": (postgresql_database, POSTGRESQL_DRIVER), "mysql": (mysql_database, MYSQL_DRIVER)}
EVERY_LEVEL = [(on, level) for on in (*SERVERS, "sqlite") for level in LEVELS[on]]
MAIN_LEVELS = [
    *(("postgresql", level) for level in LEVELS["postgresql"]),
    ("mysql", "REPEATABLE READ"),
    ("sqlite", "wal"),
]


def level_id(pair):
    return "-".join(pair).replace(" ", "-").lower()


def on_levels(levels):
    return pytest.mark.parametrize("database", levels, ids=level_id, indirect=True)


# For scenarios whose schedules are slow.
on_main_levels = on_levels(MAIN_LEVELS)
# In a test with many races, each runs at one level. SQLite has no row locks, so it must not be a race's only database.
on_servers = on_levels([(on, level) for on, level in EVERY_LEVEL if on in SERVERS])
on_sqlite = on_levels([(on, level) for on, level in EVERY_LEVEL if on == "sqlite"])


def sample_size():
    default = 12 if FULL_MATRIX else 6
    return int(os.environ.get("INBOXGEN_TEST_SCHEDULES", default)) or None


@contextmanager
def _new_databases(tmp_path_factory):
    """Yield a function that creates an empty database."""
    with ExitStack() as stack:

        def open_database(on, level, async_driver=None, **options):
            if on in SERVERS:
                create, driver = SERVERS[on]
                try:
                    url = stack.enter_context(create()).set(drivername=driver)
                except NoServer as error:
                    missing(str(error))
            else:
                url = URL.create("sqlite", database=str(tmp_path_factory.mktemp("race") / "shop.sqlite"))
            return stack.enter_context(closing(Database(url, level, async_driver, **options)))

        yield open_database


@pytest.fixture
def open_database(tmp_path_factory):
    """Provide a function that creates an empty database for this test."""
    with _new_databases(tmp_path_factory) as open_database:
        yield open_database


@pytest.fixture(scope="module")
def shared_database(tmp_path_factory):
    """Like `open_database`, but a module's tests share each one, and the statements that its engines have compiled."""
    with _new_databases(tmp_path_factory) as open_database:
        yield cache(open_database)


@pytest.fixture(params=EVERY_LEVEL, ids=level_id)
def database(request, shared_database):
    return shared_database(*request.param)


@pytest.fixture
def explore(database, request, record_property):
    """Provide a function that explores a scenario on `database`. The test's name is the seed."""

    default_limit = None if FULL_MATRIX else sample_size()

    def explore(scenario, limit=default_limit):
        count = search.explore(database, scenario, limit=limit, seed=request.node.name)
        record_property("schedules", count)
        assert count > 1

    return explore


@pytest.fixture
def sample(explore):
    """Like `explore`, for a scenario with thousands of schedules. Even the full matrix runs only a sample."""
    return partial(explore, limit=sample_size())


@pytest.fixture(autouse=True)
def disable_logging():
    """Keep the tracebacks of deliberate failures from hiding the schedule."""
    logging.disable()
    yield
    logging.disable(logging.NOTSET)


@pytest.fixture(autouse=True)
def no_certificates(monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", os.devnull)  # PyMySQL loads the certificates for every connection
