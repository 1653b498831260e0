"""The process that runs the programs with one release's packages. See `processes.py`."""

import importlib
import json
import logging
import os
import sys
import warnings
from pathlib import Path

import sqlalchemy as sa

import tests.support.mysql_tls  # noqa: F401
from tests.product.comparison.packages import APIS, import_packages
from tests.product.comparison.programs.tables import create_tables

PROGRAMS = {"sync": "sync_programs", "async": "tests.product.comparison.programs"}
DRIVERS = {
    "postgresql": {"sync": "psycopg", "async": "asyncpg"},
    "mysql": {"sync": "pymysql", "async": "aiomysql"},
    "sqlite": {"sync": "pysqlite", "async": "aiosqlite"},
}


def main(url, name_pattern, variants, skipped, output):
    # Many programs fail on purpose.
    warnings.simplefilter("ignore")
    logging.disable()
    dialect = url.get_backend_name()
    urls = {api: url.set(drivername=f"{dialect}+{DRIVERS[dialect][api]}") for api in APIS}
    results = []
    with sa.create_engine(urls["sync"], isolation_level="AUTOCOMMIT").connect() as observer:
        if dialect == "postgresql":  # Nothing crashes here, so commits need not wait for the disk.
            observer.exec_driver_sql(f'ALTER DATABASE "{url.database}" SET synchronous_commit = off')
        create_tables(observer, import_packages("sync")["standalone.claim.sync"].Marker)
        for api in APIS:
            running = importlib.import_module(f"{PROGRAMS[api]}.running")
            results += running.run_programs(urls[api], import_packages(api), observer, name_pattern, variants, skipped)
    output.write_text(json.dumps(results))


if __name__ == "__main__":
    request = json.load(sys.stdin)
    skipped_runs = set(map(tuple, request["skipped"]))
    main(sa.make_url(request["url"]), sys.argv[1], request["variants"], skipped_runs, Path(sys.argv[2]))
    os._exit(0)  # A failed program can leave a driver's thread behind.
