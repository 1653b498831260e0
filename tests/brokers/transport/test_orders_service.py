"""The demo in docs/rabbitmq.md."""

import subprocess
import sys

from sqlalchemy import URL

from tests.brokers.transport.rabbitmq import URL as BROKER_URL
from tests.brokers.transport.rabbitmq import Queue
from tests.support.generated import ROOT, environment
from tests.support.servers import POSTGRESQL_DRIVER
from tests.support.warm_start import warm

FOLDER = ROOT / "examples" / "orders_service"


def test_example_applies_each_credit_once_despite_a_killed_worker(postgresql_url: URL, target: Queue) -> None:
    """The fixtures only check that the servers are available."""
    del target
    place = postgresql_url.set(drivername=POSTGRESQL_DRIVER).render_as_string(hide_password=False)
    servers = {"BROKER_URL": BROKER_URL, "DATABASE_URL": place}
    done = subprocess.run(
        [sys.executable, FOLDER / "run.py"], env=warm(environment() | servers), capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.endswith("credits applied = 100\n")
