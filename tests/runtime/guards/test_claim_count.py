"""On every driver, the claim counts one row for a new message, and zero or a key violation for a duplicate."""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from uuid import uuid4

import pytest
import sqlalchemy
from sqlalchemy import create_engine, make_url

from inboxgen.dialects.drivers import DRIVERS_FOR_OLDEST_SQLALCHEMY, OLDEST_SQLALCHEMY
from tests.conftest import missing
from tests.runtime.guards.claim_counts import DRIVERS, MODULES, expected, measured
from tests.runtime.guards.delivery import Counter
from tests.support import other_versions
from tests.support.generated import ROOT, environment, generated
from tests.support.servers import MYSQL_DRIVER

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
consumers: [credit]
"""


# aiomysql 0.3 cannot send bytes with the newest PyMySQL, and a UUID is sent as bytes.
WITHOUT_BYTES = "aiomysql"


def package(driver: str) -> ModuleType:
    spec = SPEC + ("api: async\n" if DRIVERS[driver][2] else "")
    return generated(spec + ("key: {message_id: string(100)}\n" if driver.startswith(WITHOUT_BYTES) else ""))


def arguments(driver: str, isolated_on: Callable[..., Counter]) -> tuple[str, str, bool]:
    on, drivername, is_async = DRIVERS[driver]
    pytest.importorskip(MODULES.get(driver, driver))
    engine = isolated_on(on, package(driver)).engine
    url = engine.url.set(drivername=drivername).render_as_string(hide_password=False)
    return url, package(driver).__name__, is_async


@pytest.mark.parametrize("driver", DRIVERS)
def test_claim_counts(driver: str, isolated_on: Callable[..., Counter]) -> None:
    assert measured(*arguments(driver, isolated_on)) == expected(DRIVERS[driver][0])


@pytest.mark.parametrize("driver", [name for name, (on, *_) in DRIVERS.items() if on == "mysql"])
def test_claim_counts_for_a_user_with_a_password(driver: str, isolated_on: Callable[..., Counter]) -> None:
    """MySQL's default authentication, caching_sha2_password, needs extra steps for a nonempty password."""
    url, package_name, is_async = arguments(driver, isolated_on)
    name = f"inboxgen_{uuid4().hex[:8]}"
    where = make_url(url)
    owner = create_engine(where.set(drivername=MYSQL_DRIVER))
    with owner.connect() as connection:
        connection.exec_driver_sql(f"CREATE USER {name}@'%%' IDENTIFIED BY 'secret'")
        connection.exec_driver_sql(f"GRANT INSERT, SELECT ON `{where.database}`.* TO {name}@'%%'")
    try:
        login = where.set(username=name, password="secret")
        if driver.startswith("asyncmy"):  # needed for this authentication without TLS
            login = login.update_query_dict({"allow_public_key_retrieval": "true"})
        assert measured(login.render_as_string(hide_password=False), package_name, is_async) == expected("mysql")
    finally:
        with owner.connect() as connection:
            connection.exec_driver_sql(f"DROP USER {name}@'%%'")
        owner.dispose()


def other_sqlalchemy(config: pytest.Config) -> Path:
    """Provide a directory with SQLAlchemy 2.0: INBOXGEN_TEST_SQLALCHEMY20, or a cached pip installation."""
    if given := os.environ.get("INBOXGEN_TEST_SQLALCHEMY20"):
        return Path(given)
    return other_versions.installed(config, "sqlalchemy-2.0", "sqlalchemy>=2.0.40,<2.1")


def measure_with(
    folder: Path, asked: dict[str, tuple[str, str, bool]], python: str = sys.executable
) -> subprocess.CompletedProcess[str]:
    """Measure the drivers in a process that imports SQLAlchemy from `folder`."""
    return subprocess.run(
        [python, "-m", "tests.runtime.guards.claim_counts"],
        input=json.dumps(asked),
        capture_output=True,
        text=True,
        cwd=ROOT,
        env=environment(folder),
    )


@pytest.mark.skipif(sqlalchemy.__version__.startswith("2.0."), reason="is what the other tests run on")
def test_claim_counts_on_sqlalchemy_20(pytestconfig: pytest.Config, isolated_on: Callable[..., Counter]) -> None:
    folder = other_sqlalchemy(pytestconfig)
    installed = [name for name in DRIVERS if find_spec(MODULES.get(name, name).split(".")[0])]
    if len(installed) < len(DRIVERS) and os.environ.get("INBOXGEN_TEST_REQUIRE_ALL") == "1":
        missing(f"not installed: {sorted(set(DRIVERS) - set(installed))}")
    done = measure_with(folder, {name: arguments(name, isolated_on) for name in installed})
    assert done.returncode == 0, done.stderr
    answer = json.loads(done.stdout)
    assert answer["sqlalchemy"].startswith("2.0.")
    assert answer["counts"] == {name: expected(DRIVERS[name][0]) for name in installed}


@pytest.mark.tier("slow")
def test_claim_counts_on_the_oldest_sqlalchemy(
    pytestconfig: pytest.Config, isolated_on: Callable[..., Counter]
) -> None:
    python = other_versions.oldest_python()  # This SQLAlchemy cannot be imported from Python 3.13 on.
    requirements = f"sqlalchemy=={OLDEST_SQLALCHEMY}", "psycopg[binary]", "psycopg2-binary", "pymysql"
    folder = other_versions.installed(pytestconfig, "oldest-sqlalchemy", *requirements, python=python)
    done = measure_with(folder, {name: arguments(name, isolated_on) for name in DRIVERS_FOR_OLDEST_SQLALCHEMY}, python)
    assert done.returncode == 0, done.stderr
    counts = {name: expected(DRIVERS[name][0]) for name in DRIVERS_FOR_OLDEST_SQLALCHEMY}
    assert json.loads(done.stdout) == {"sqlalchemy": OLDEST_SQLALCHEMY, "counts": counts}
    done = measure_with(folder, {"psycopg": arguments("psycopg", isolated_on)}, python)
    assert "AtomicityError: the driver psycopg requires SQLAlchemy 2.0.40 or later" in done.stderr


@pytest.mark.tier("slow")
def test_claim_counts_on_the_oldest_python(pytestconfig: pytest.Config, isolated_on: Callable[..., Counter]) -> None:
    python = other_versions.oldest_python()
    oldest = "sqlalchemy[asyncio]==2.0.40", "psycopg==3.2.0", "psycopg-binary==3.2.0"
    requirements = *oldest, "asyncpg", "aiosqlite==0.20.0", "pymysql"
    folder = other_versions.installed(pytestconfig, "oldest-python", *requirements, python=python)
    drivers = "psycopg", "psycopg-async", "asyncpg", "sqlite3", "aiosqlite", "pymysql"
    done = measure_with(folder, {name: arguments(name, isolated_on) for name in drivers}, python)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["counts"] == {name: expected(DRIVERS[name][0]) for name in drivers}
