"""Compare each driver's round trips with the table in docs/reference/runtime-performance.md."""

from __future__ import annotations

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

ROW = re.compile(r"^\| ([a-z0-9, -]+) \| (\d+) \| (\d+)(?:, on MySQL (\d+))? \| (\d+) \|$", re.MULTILINE)
DOCUMENTED = {
    name + on: Trips(int(without), int(new), int(duplicate))
    for names, without, usual, on_mysql, duplicate in ROW.findall(read_page("reference/runtime-performance.md"))
    for on, new in (("", usual), ("-on-mysql", on_mysql or usual))
    for name in names.split(", ")
}


@pytest.mark.parametrize("driver", COUNTED)
def test_round_trips_match_the_documentation(driver, tmp_path):
    pytest.importorskip(MODULES.get(driver, driver))
    try:
        with database(DRIVERS[driver][0], generated(), tmp_path) as engine:
            cache_sequences(engine)
            assert measured(driver, engine.url) == DOCUMENTED[driver.removesuffix("-async")]
    except NoServer as error:
        missing(str(error))
