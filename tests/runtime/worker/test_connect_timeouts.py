"""The worker's engine gives up on a silent server, but not on a slow statement."""

import socket

import pytest
from sqlalchemy.exc import DBAPIError

from inboxgen.runtime.worker.engine import WorkerEngineSetup
from tests.support.command_line import command_engine
from tests.support.generated import Change, generated

SPEC = """
inbox: orders
dialects: [postgresql, mysql]
consumers: [credit]
broker: {kind: rabbitmq, client: pika}
"""
SHORT_TIMEOUT = Change("_core/worker/engine", "CONNECT_SECONDS = 10", "CONNECT_SECONDS = 1")


def worker_engine(url, *changes):
    package = generated(SPEC, changes=changes)
    return command_engine(package, url, concurrency=1)


@pytest.mark.parametrize(
    ("driver", "module"),
    [
        ("postgresql+pg8000", "pg8000"),
        pytest.param("mysql+mysqlconnector", "mysql.connector", marks=pytest.mark.tier("slow")),
    ],
)
def test_connecting_to_a_silent_server_times_out(driver, module):
    pytest.importorskip(module)
    with socket.create_server(("127.0.0.1", 0)) as server:
        engine = worker_engine(f"{driver}://worker@127.0.0.1:{server.getsockname()[1]}/shop", SHORT_TIMEOUT)
        with pytest.raises((DBAPIError, TimeoutError)) as raised:
            engine.connect()
    package = generated(SPEC, changes=(SHORT_TIMEOUT,))
    assert package.classify(raised.value) is package.Verdict.TRANSIENT


def test_pg8000_has_no_timeout_once_connected(postgresql_url):
    url = postgresql_url.set(drivername="postgresql+pg8000")
    engine = worker_engine(url.render_as_string(hide_password=False))
    with engine.connect() as connection:
        assert connection.connection.driver_connection._usock.gettimeout() is None
    engine.dispose()


@pytest.mark.tier("slow")
def test_mssql_python_gets_a_login_timeout_and_no_query_timeout():
    driver = pytest.importorskip("mssql_python")
    pytest.importorskip("sqlalchemy.dialects.mssql.mssqlpython")
    options = WorkerEngineSetup(1).options("mssql+mssqlpython://worker@127.0.0.1/shop")
    assert options["connect_args"] == {"attrs_before": {driver.SQL_ATTR_LOGIN_TIMEOUT: 10}}
