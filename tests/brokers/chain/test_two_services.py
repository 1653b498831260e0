"""The example of two services that are connected by an outbox."""

import re
import subprocess
import sys

import pytest

from tests.brokers.transport.servers import server_url
from tests.support.generated import ROOT, environment
from tests.support.servers import POSTGRESQL_DRIVER
from tests.support.warm_start import warm

pytest.importorskip("pika")

COMMAND = [sys.executable, ROOT / "examples" / "two_services" / "run.py"]


def test_each_payment_takes_effect_once_in_each_service(postgresql_url):
    database_url = postgresql_url.set(drivername=POSTGRESQL_DRIVER).render_as_string(hide_password=False)
    servers = {"BROKER_URL": server_url("rabbitmq4"), "DATABASE_URL": database_url}
    done = subprocess.run(COMMAND, env=warm(environment() | servers), capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    before, after = done.stdout.split("The outbox afterwards:")
    assert re.search(r"example-credits\W+100\b", before)
    assert not re.search(r"example-credits\W+[1-9]", after)
    assert after.endswith("credits = 100, ledger entries = 100\n")
