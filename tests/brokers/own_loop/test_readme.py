"""The commands under "Run one" in the example's README, on RabbitMQ 3 and 4."""

import os
import shlex
import signal
import subprocess
import sys
from contextlib import closing, contextmanager
from pathlib import Path
from uuid import uuid4

import psycopg
import pytest

from tests.brokers.own_loop.harness import EXAMPLE, WAIT_SECONDS
from tests.brokers.transport.servers import server_url
from tests.brokers.transport.workers import wait_until
from tests.support.generated import environment
from tests.support.pages import blocks, whole_section
from tests.support.warm_start import warm

pika = pytest.importorskip("pika")

# This exceeds RabbitMQ 4's default for a quorum queue, which is 21 deliveries of each of the two copies.
FAIL_50_TIMES = "CREATE SEQUENCE attempts; ALTER TABLE payment ADD CHECK (nextval('attempts') > 50)"


def readme_script(database_url, broker_url, queue):
    """Return the commands with the test's addresses, and with a fault in the table that they create."""
    setup, run, *_ = (block.text for block in blocks(whole_section(EXAMPLE / "README.md", "Run one")))
    replacements = {
        "pip install": ": pip install",  # The packages and the database already exist.
        "createdb": ": createdb",
        "psql own_loop": f"psql {shlex.quote(database_url)}",
        "postgresql+psycopg:///own_loop": shlex.quote(database_url.replace(":", "+psycopg:", 1)),
        "amqp://guest:guest@127.0.0.1/": shlex.quote(broker_url),
        "SOURCE=payments": f"SOURCE={queue}",
    }
    for old, new in replacements.items():
        assert old in setup
        setup = setup.replace(old, new)
    fault = shlex.join(["psql", database_url, "-c", FAIL_50_TIMES])
    return "\n".join([setup, fault, run])


@contextmanager
def running(script, folder):
    """Run a script in a shell, and stop all its processes when the block ends."""
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    variables = warm(environment()) | {"PATH": path, "RETRY_SECONDS": "0"}
    with subprocess.Popen(["bash", "-ec", script], cwd=folder, env=variables, start_new_session=True) as shell:
        try:
            yield shell
        finally:
            if shell.poll() is None:
                os.killpg(shell.pid, signal.SIGKILL)


@pytest.fixture(params=["rabbitmq", "rabbitmq4"])
def broker_url(request):
    return server_url(request.param)


@pytest.fixture
def queue(broker_url):
    """Provide a name for the queue that the commands create."""
    name = f"own_loop_{uuid4().hex}"
    yield name
    with closing(pika.Connection(pika.URLParameters(broker_url))) as connection:
        connection.channel().queue_delete(name)


def test_a_message_that_fails_many_times_is_not_lost(broker_url, queue, postgresql_url, tmp_path):
    repository = tmp_path / "repository"
    repository.mkdir()
    (repository / "examples").symlink_to(EXAMPLE.parent)
    database_url = postgresql_url.render_as_string(hide_password=False)

    with psycopg.connect(database_url, autocommit=True) as database:

        def payments():
            (table,) = database.execute("SELECT to_regclass('payment')").fetchone()
            return database.execute("TABLE payment").fetchall() if table else []

        with running(readme_script(database_url, broker_url, queue), repository) as shell:
            wait_until(lambda: payments() or shell.poll() is not None, "the payment", WAIT_SECONDS)
            assert shell.poll() is None

        assert payments() == [(5,)]
        assert database.execute("SELECT last_value FROM attempts").fetchone() == (51,)
