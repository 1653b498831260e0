"""Compare each driver's round trips with the table in docs/performance.md."""

import re

import pytest

from tests.benchmarks.round_trips import COUNTED, Trips, measured
from tests.conftest import missing
from tests.runtime.guards.claim_counts import DRIVERS, MODULES
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.pages import read_page
from tests.support.sequences import cache_sequences
from tests.support.servers import NoServer

ROW = re.compile(r"^\| ([a-z0-9, -]+) \| (\d+) \| (\d+) \| (\d+) \|$", re.MULTILINE)
DOCUMENTED = {
    name: Trips(*map(int, counts))
    for names, *counts in ROW.findall(read_page("performance.md"))
    for name in names.split(", ")
}


def documented(driver):
    return DOCUMENTED[driver.removesuffix("-async").removesuffix("-on-mysql")]


def count(driver, folder, settings=""):
    pytest.importorskip(MODULES.get(driver, driver))
    try:
        with database(DRIVERS[driver][0], generated(), folder) as engine:
            cache_sequences(engine)
            return measured(driver, engine.url, settings)
    except NoServer as error:
        missing(str(error))


@pytest.mark.parametrize("driver", COUNTED)
def test_round_trips_match_the_documentation(driver, tmp_path):
    assert count(driver, tmp_path) == documented(driver)


@pytest.mark.parametrize("driver", ["psycopg", "psycopg-async", "psycopg2", "asyncpg", "pymysql"])
def test_a_standalone_package_takes_as_many_for_a_new_message(driver, tmp_path):
    assert count(driver, tmp_path, "runtime: none\nextras: []\n").new == documented(driver).new
