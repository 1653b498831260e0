"""Cause the manual's incident on RabbitMQ and PostgreSQL, then run its commands and compare their output."""

import os
import re
from uuid import uuid4

import pytest

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.fault_proxy import fault_proxy
from tests.brokers.transport.workers import wait_until
from tests.product.docs.running_worker import worker
from tests.product.docs.terminal import Terminal
from tests.support.pages import blocks, whole_section
from tests.support.servers import POSTGRESQL_DRIVER, autocommit_engine

SPEC = """\
# orders.yaml
inbox: orders
dialects: [postgresql]
consumers: [credit]
broker: {kind: rabbitmq, client: pika}
dead_letters: {max_failures: 2}
"""
BAD_RELEASE = """\
# orders_inbox/handlers/credit.py
from sqlalchemy import text

def handle(session, message):
    assert message["currency"] == "EUR"
    session.execute(text("UPDATE account SET balance = balance + :amount WHERE id = :account"), message)
"""
FIXED_RELEASE = BAD_RELEASE.replace('message["currency"]', 'message.get("currency", "EUR")')
CREDIT = {"account": 7, "amount": 1}
CREDITS = 100
FAILING_BODIES = [CREDIT] * CREDITS + [b"not JSON"] * 3
TIME_OR_DURATION = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d(:\d\d,\d+)?|\b\d+ s\b")


@pytest.mark.tier("slow")
def test_incident_page(target, postgresql_url, tmp_path):
    steps = ("1. Wait out an outage", "2. Find the cause", "3. Fix and replay", "4. Drop what cannot be processed")
    during_outage, diagnosis, *recovery = (
        re.sub("/(tmp|app)/", f"{tmp_path}/", whole_section("dead-letters.md", step)) for step in steps
    )
    url = postgresql_url.set(drivername=POSTGRESQL_DRIVER)
    direct_url = url.render_as_string(hide_password=False)
    log = tmp_path / "worker.log"
    run = f"python -m orders_inbox run credit={target.name} --declare --health-file ready --liveness-file alive"

    with fault_proxy(direct_url) as proxy, autocommit_engine(url).connect() as connection:
        execute = connection.exec_driver_sql
        execute("CREATE TABLE account AS SELECT 7 AS id, 0 AS balance")
        terminal = Terminal(tmp_path)
        terminal.environment.update(DATABASE_URL=proxy.over(direct_url), BROKER_URL=target.url)
        terminal.write(SPEC)
        terminal.run("inboxgen new orders.yaml --init-alembic; alembic upgrade head")
        terminal.write(BAD_RELEASE)
        target.delete()  # A queue from --declare allows prefetching.

        with worker(terminal, f"{run} 2> {log.name}", target):
            for body in FAILING_BODIES:
                target.send(body, str(uuid4()))
            wait_until(
                lambda: log.read_text().count("dead-lettered") == len(FAILING_BODIES), "dead letters", timeout=180
            )

            with proxy.outage():
                target.send(CREDIT | {"currency": "EUR"}, str(uuid4()))
                wait_until(lambda: "outage began" in log.read_text(), "the start of the outage")
                wait_until(lambda: stays_stale(tmp_path / "ready", tmp_path / "alive"), "a worker that is not ready")
                follow(terminal, during_outage)
            wait_until(lambda: "outage ended" in log.read_text(), "the end of the outage", timeout=180)

            follow(terminal, diagnosis)
            terminal.write(FIXED_RELEASE)
            follow(terminal, "\n".join(recovery))

        assert execute("SELECT balance FROM account").scalar() == CREDITS + 1
    assert target.is_empty()


def stays_stale(health_file, liveness_file):
    """Backdate both files instead of waiting a minute, and return whether the worker refreshes only the second."""
    os.utime(health_file, (0, 0))
    # Two refreshes enclose a whole round, whichever file the worker touches first.
    for _ in range(2):
        os.utime(liveness_file, (0, 0))
        wait_until(lambda: liveness_file.stat().st_mtime > 0, "a fresh liveness file")
    return health_file.stat().st_mtime == 0


def follow(terminal, section):
    """Run each shell block, and compare its stdout and stderr with the next block, where `...` is any text."""
    steps = blocks(section)
    assert steps
    for commands, output in zip(steps[::2], steps[1::2], strict=True):
        terminal.run(f"set +x -o pipefail; exec 2>&1\n{commands.text}")
        pattern = ".+".join(re.escape(part) for part in normalize(output.text).split("..."))
        assert re.fullmatch(pattern, normalize(terminal.output)), commands.text + terminal.output


def normalize(output):
    """Remove the times and the columns' padding."""
    lines = TIME_OR_DURATION.sub("TIME", output).splitlines()
    return "\n".join(" ".join(line.split()) for line in lines)
