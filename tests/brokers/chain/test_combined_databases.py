"""`run --relay` receives and sends a message through every other database driver. SQL Server is the stand-in."""

import json
import signal
from contextlib import ExitStack, closing
from functools import cache
from uuid import uuid4

import pytest
from sqlalchemy import URL

pytest.importorskip("aio_pika")
pytest.importorskip("confluent_kafka")
pytest.importorskip("pika")

from tests.brokers.chain.brokers import RabbitMQ
from tests.brokers.chain.packages import combined_package
from tests.brokers.chain.processes import Process
from tests.brokers.transport.workers import ForkServer, wait_until
from tests.databases.sql_server import stand_in
from tests.support.servers import MARIADB_DRIVER, MYSQL_DRIVER, POSTGRESQL_DRIVER, autocommit_engine

HANDLER = """
from ..messages import Credited
from ..outbox import publish

async def handle(session, message):
    await publish(session, Credited(account=message.account, version=1, note=message.note))
"""
SETUP_DRIVERS = {"postgresql": POSTGRESQL_DRIVER, "mariadb": MARIADB_DRIVER, "mysql": MYSQL_DRIVER, "sqlite": "sqlite"}
DRIVERS = (
    "postgresql+psycopg2",
    "postgresql+pg8000",
    "postgresql+asyncpg",
    "mariadb+mariadbconnector",
    "mariadb+mysqldb",
    "mariadb+asyncmy",
    "mysql+pymysql",
    "mysql+mysqlconnector",
    "mysql+aiomysql",
    "sqlite+pysqlite",
    "sqlite+aiosqlite",
)


class Echo:
    """A service that answers each deposit with a credit. The tests share its queues and packages."""

    def __init__(self, stack):
        self._broker = broker = RabbitMQ(stack)
        self._forks = stack.enter_context(closing(ForkServer()))
        self._package = cache(lambda api: combined_package(broker, api, HANDLER, dialects=[*SETUP_DRIVERS, "mssql"]))
        self.metadata = self._package("sync").Marker.metadata

    def check(self, url, read_rows, log):
        """Pass one message through the service. `read_rows` takes a query."""
        package = self._package("async" if url.get_dialect().is_async else "sync")
        deposit = {"account": "a", "note": url.drivername}
        self._broker.send_deposit(str(uuid4()), json.dumps(deposit).encode())
        arguments = ["run", f"credit={self._broker.deposits.name}", "--relay"]
        process = Process(self._forks, package, arguments, log, url, self._broker.url)
        try:
            process.wait_until_started()
            wait_until(lambda: deposit | {"version": 1} in self._new_credits(), "the credit")
            wait_until(lambda: not read_rows("SELECT seq FROM orders_outbox"), "an empty outbox")
        finally:
            print(log.read_text())
            exit_code = process.end(signal.SIGTERM)
        assert exit_code == 0
        assert "Traceback" not in log.read_text()

    def _new_credits(self):
        return [json.loads(body) for _, body in self._broker.read_tap()]


@pytest.fixture(scope="module")
def echo():
    with ExitStack() as stack:
        yield Echo(stack)


@pytest.fixture(scope="module")
def sql_server(tmp_path_factory):
    with stand_in.running(tmp_path_factory.mktemp("sql_server")) as server:
        yield server


@pytest.mark.parametrize("driver", DRIVERS)
def test_message_is_received_and_sent(echo, driver, request, tmp_path):
    try:
        URL.create(driver).get_dialect().import_dbapi()
    except ImportError as error:
        pytest.skip(str(error))
    dialect = driver.partition("+")[0]
    url = request.getfixturevalue(f"{dialect}_url")
    with autocommit_engine(url.set(drivername=SETUP_DRIVERS[dialect])).connect() as connection:
        echo.metadata.create_all(connection)
        echo.check(url.set(drivername=driver), lambda query: connection.exec_driver_sql(query).all(), tmp_path / "log")


@pytest.mark.parametrize("driver", [*stand_in.DRIVERS, "aioodbc"])
def test_message_is_received_and_sent_on_sql_server(echo, driver, sql_server, tmp_path):
    database = sql_server.create_database(echo.metadata.tables.values())
    database.script("SELECT is_read_committed_snapshot_on", [[1]])
    echo.check(sql_server.url(driver, database), database.query, tmp_path / "log")
