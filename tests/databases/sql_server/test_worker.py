"""The `run` command through each SQL Server driver."""

import shutil
import subprocess
import sys
import time

import pika
import pytest

from tests.brokers.transport import rabbitmq
from tests.conftest import missing
from tests.databases.sql_server.deliveries import SPEC
from tests.databases.sql_server.stand_in import DRIVERS
from tests.support.generated import generated
from tests.support.warm_start import warm

HANDLER = """\
from sqlalchemy import text

async def handle(session, message):
    await session.execute(text("INSERT INTO credits (message) VALUES (:message)"), dict(message))
"""


@pytest.fixture(autouse=True)
def require_rabbitmq():
    try:
        pika.Connection(pika.URLParameters(rabbitmq.URL)).close()
    except pika.exceptions.AMQPError as error:
        missing(f"no RabbitMQ: {error!r}")


@pytest.mark.parametrize("driver", [*DRIVERS, "aioodbc"])
def test_worker_processes_a_redelivered_message_once(new_bench, stand_in, driver, tmp_path):
    is_async = driver == "aioodbc"
    pytest.importorskip("aio_pika" if is_async else "pika")
    options = (
        "api: async\nbroker: {kind: rabbitmq, client: faststream}"
        if is_async
        else "broker: {kind: rabbitmq, client: pika}"
    )
    package = generated(f"{SPEC}{options}\n")
    bench = new_bench(driver, package)
    shutil.copytree(package.__path__[0], tmp_path / "orders_inbox")
    handler = HANDLER if is_async else HANDLER.replace("async ", "").replace("await ", "")
    (tmp_path / "orders_inbox/handlers/credit.py").write_text(handler)
    url = stand_in.url(driver, bench.database).render_as_string(hide_password=False)
    with rabbitmq.queue() as queue:
        for message in ("first", "first", "last"):
            queue.send({"message": message}, message)
        arguments = ["run", f"credit={queue.name}", "--concurrency", "1", "--url", url, "--broker", rabbitmq.URL]
        with subprocess.Popen([sys.executable, "-m", "orders_inbox", *arguments], cwd=tmp_path, env=warm()) as worker:
            try:
                deadline = time.monotonic() + 120
                while bench.count("last") != (1, 1):
                    assert worker.poll() is None and time.monotonic() < deadline
                    time.sleep(0.1)
            finally:
                worker.kill()
    assert bench.count("first") == (1, 1)
    assert "SET LOCK_TIMEOUT 30000" in [sql for sql, _ in bench.database.batches()]
