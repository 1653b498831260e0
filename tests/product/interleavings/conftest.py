"""CI explores a seeded sample of each scenario. INBOXGEN_TEST_FULL_MATRIX=1 explores every schedule at every level."""

import logging
import os
from contextlib import ExitStack, closing
from functools import partial

import pytest
from sqlalchemy import URL

from tests.conftest import missing
from tests.product.interleavings.explorer import search
from tests.product.interleavings.explorer.database import Database
from tests.runtime.races.conftest import LEVELS
from tests.support.matrix import FULL_MATRIX
from tests.support.servers import MYSQL_DRIVER, POSTGRESQL_DRIVER, NoServer, mysql_database, postgresql_database

SAMPLE_SIZE = int(os.environ.get("INBOXGEN_TEST_SCHEDULES", "12")) or None
SERVERS = {"postgresql": (postgresql_database, POSTGRESQL_DRIVER), "mysql": (mysql_database, MYSQL_DRIVER)}
EVERY_LEVEL = [(on, level) for on in (*SERVERS, "sqlite") for level in LEVELS[on]]


@pytest.fixture
def open_database(tmp_path):
    """Provide a function that creates an empty database."""
    with ExitStack() as stack:

        def open_database(on, level):
            url = URL.create("sqlite", database=str(tmp_path / "shop.sqlite"))
            if on in SERVERS:
                create, driver = SERVERS[on]
                try:
                    url = stack.enter_context(create()).set(drivername=driver)
                except NoServer as error:
                    missing(str(error))
            return stack.enter_context(closing(Database(url, level)))

        yield open_database


@pytest.fixture(params=EVERY_LEVEL, ids=lambda pair: "-".join(pair).replace(" ", "-").lower())
def database(request, open_database):
    return open_database(*request.param)


@pytest.fixture
def explore(database, request, record_property):
    """Provide a function that explores a scenario on `database`. The test's name is the seed."""

    def explore(scenario, limit=None if FULL_MATRIX else SAMPLE_SIZE):
        count = search.explore(database, scenario, limit=limit, seed=request.node.name)
        record_property("schedules", count)
        assert count > 1

    return explore


@pytest.fixture
def sample(explore):
    """Like `explore`, for a scenario with thousands of schedules. Even the full matrix runs only a sample."""
    return partial(explore, limit=SAMPLE_SIZE)


@pytest.fixture(autouse=True)
def disable_logging():
    """Keep the tracebacks of deliberate failures from hiding the schedule."""
    logging.disable()
    yield
    logging.disable(logging.NOTSET)
