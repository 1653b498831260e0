"""One shared database for each server, and an application for each driver."""

import os
from contextlib import ExitStack
from functools import cache

import pytest

from tests.conftest import missing
from tests.runtime.caller.application import SPEC, Application, Base
from tests.runtime.caller.modes import Caller, Managed
from tests.runtime.guards.claim_counts import DRIVERS, MODULES
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer

ALL_DRIVERS = DRIVERS | {"asyncmy-on-mysql": ("mysql", "mysql+asyncmy", True)}
# A sync and an async driver for each database. MySQL and MariaDB share their drivers, so they take one each.
MAIN_DRIVERS = ("sqlite3", "aiosqlite", "psycopg", "asyncpg", "asyncmy", "pymysql-on-mysql")


def drivers_of(*databases):
    return [name for name in MAIN_DRIVERS if ALL_DRIVERS[name][0] in databases]


def on(*databases):
    return pytest.mark.parametrize("app", drivers_of(*databases), indirect=True)


@pytest.fixture(scope="session")
def observers(tmp_path_factory):
    with ExitStack() as stack:

        @cache
        def observer(server):
            engine = stack.enter_context(database(server, generated(SPEC), tmp_path_factory.mktemp("caller"), "wal"))
            Base.metadata.create_all(engine)
            return engine

        yield observer


@pytest.fixture(params=drivers_of("sqlite", "postgresql", "mariadb", "mysql"))
def app(request, observers, monkeypatch):
    return Application(*connect(request.param, observers, monkeypatch))


def connect(driver, observers, monkeypatch):
    """Return the arguments of `Application` for a driver."""
    server, drivername, is_async = ALL_DRIVERS[driver]
    pytest.importorskip(MODULES.get(driver, driver.partition("-")[0]))
    monkeypatch.setenv("SSL_CERT_FILE", os.devnull)  # PyMySQL loads the certificates for every connection
    try:
        return observers(server), drivername, is_async
    except NoServer as error:
        missing(str(error))


@pytest.fixture(params=[Managed, Caller], ids=["managed", "caller"])
def mode(request, app):
    return request.param(app)


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    """Run each test that has an `app` through `Application.run`."""
    if app := pyfuncitem.funcargs.get("app"):
        test = pyfuncitem.obj
        pyfuncitem.obj = lambda **arguments: app.run(lambda: test(**arguments))
    return (yield)
