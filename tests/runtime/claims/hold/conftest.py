"""One database for each server, one engine for each driver and one event loop, which all tests of the folder share."""

import asyncio
from contextlib import ExitStack, closing

import pytest
import sqlalchemy as sa
from sqlalchemy.util import greenlet_spawn

from tests.conftest import missing
from tests.databases.sql_server import conftest as sql_server
from tests.databases.topology.private_servers import PostgreSQL
from tests.runtime.claims.hold.application import Application, new_engine
from tests.runtime.claims.hold.drivers import ALL_DRIVERS
from tests.runtime.claims.hold.tables import create_tables, new_tables, stand_in_tables
from tests.runtime.guards.claim_counts import MODULES
from tests.support.servers import NoServer

stand_in = sql_server.stand_in


@pytest.fixture(scope="package")
def loop():
    with closing(asyncio.new_event_loop()) as loop:
        yield loop


@pytest.fixture(scope="package")
def tables_on(request, tmp_path_factory):
    with ExitStack() as stack:
        opened = {}

        def create(server, journal_mode):
            if server == "mssql":
                return stack.enter_context(stand_in_tables(request.getfixturevalue("stand_in")))
            try:
                return stack.enter_context(new_tables(server, tmp_path_factory.mktemp("hold"), journal_mode))
            except NoServer as error:
                missing(str(error))

        def tables_on(server, journal_mode="delete"):
            key = (server, journal_mode if server == "sqlite" else "")
            if key not in opened or opened[key].may_be_locked:
                opened[key] = create(*key)
            return opened[key]

        yield tables_on


@pytest.fixture(scope="package")
def shared_engines(loop, tables_on):
    engines = {}
    yield engines
    for engine in engines.values():
        run_in_greenlet(loop, getattr(engine, "sync_engine", engine).dispose)


@pytest.fixture(scope="package")
def private_postgresql():
    """Provide a server that allows prepared transactions and that PgBouncer can reach, and its tables."""
    with PostgreSQL() as server:
        server.create()
        server.start("-c", "max_prepared_transactions=5", "-c", "fsync=off")
        engine = sa.create_engine(server.url())
        yield server, create_tables(engine)
        engine.dispose()


@pytest.fixture(params=["none", "copy"])
def runtime(request):
    return request.param


@pytest.fixture
def spec():
    """Return further arguments of `package`. A module can override this fixture."""
    return {}


@pytest.fixture
def tables(driver, tables_on):
    return tables_on(ALL_DRIVERS[driver][0])


@pytest.fixture
def url(request, driver, tables):
    server, drivername, _ = ALL_DRIVERS[driver]
    if server == "mssql":
        return request.getfixturevalue("stand_in").url(driver, tables.database)
    pytest.importorskip(MODULES.get(driver, driver.partition("-")[0]))
    return tables.url.set(drivername=drivername)


@pytest.fixture
def new_app(tables, shared_engines, spec, loop):
    """Provide a function that creates an application. Those with the same arguments share their engine."""
    tables.clear()
    apps = []

    def new_app(driver, runtime, url, role="first"):
        if (url, runtime, role) not in shared_engines:
            shared_engines[url, runtime, role] = new_engine(url, ALL_DRIVERS[driver][2])
        apps.append(Application(driver, runtime, tables, shared_engines[url, runtime, role], spec, loop))
        return apps[-1]

    yield new_app
    for app in apps:
        for engine in app.engines[1:]:
            run_in_greenlet(loop, engine.dispose)


@pytest.fixture
def app(new_app, driver, runtime, url):
    return new_app(driver, runtime, url)


@pytest.fixture
def rival(new_app, driver, runtime, url):
    """Provide another instance of the application, which receives copies of the messages."""
    return new_app(driver, runtime, url, "rival")


def run_in_greenlet(loop, function):
    return loop.run_until_complete(greenlet_spawn(function))


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    """Run each test that has an `app` where it can use the driver, and then check the next use of its connection."""
    if not (app := pyfuncitem.funcargs.get("app")):
        return (yield)
    test = pyfuncitem.obj

    def run_and_check(**arguments):
        try:
            test(**arguments)
            app.check_next_use()
        except BaseException:
            app.tables.may_be_locked = True
            app.engines[0].dispose()  # Its connection could fail the following tests too.
            raise

    def run_in_loop(**arguments):
        run_in_greenlet(app.loop, lambda: run_and_check(**arguments))

    pyfuncitem.obj = run_in_loop if app.is_async else run_and_check
    try:
        return (yield)
    finally:
        pyfuncitem.obj = test
