"""Give a RabbitMQ worker each key that the guide builds from the body of a message without an id."""

import re

import pytest

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.workers import wait_until
from tests.product.docs.running_worker import worker
from tests.product.docs.terminal import Terminal
from tests.support.pages import section
from tests.support.servers import POSTGRESQL_DRIVER, autocommit_engine

ADVICE = section("keys.md", "If the producer sends no id")
FIELDS_KEY, HASH_KEY = re.findall(r"`(key: \{.+?\})`", ADVICE)
FIELDS_PATHS, HASH_PATH = re.findall(r"`(producer: .+?)`", ADVICE)
(HASH,) = re.findall(r"`(hashlib\..+?)`", ADVICE)
SPEC = """\
# orders.yaml
inbox: orders
dialects: [postgresql]
consumers: [credit]
broker: {kind: rabbitmq, client: pika}
telemetry: true
"""
HANDLER = """\
# orders_inbox/handlers/credit.py
from sqlalchemy import text

def handle(session, message):
    session.execute(text("INSERT INTO applied VALUES (:sent_at)"), message)
"""
DECODER = f"""\
# orders_inbox/decoder.py
import hashlib
import json

def decode(body, headers):
    return json.loads(body) | {{"body_hash": {HASH}}}
"""
PAID = {"order_id": 7, "status": "paid", "account": "PRIVATE", "sent_at": 1}
PAID_AGAIN = PAID | {"sent_at": 2}
SHIPPED = PAID | {"status": "shipped", "sent_at": 3}


@pytest.mark.tier("slow")
@pytest.mark.parametrize(
    ("settings", "files", "expected"),
    [
        pytest.param([FIELDS_KEY, FIELDS_PATHS], [HANDLER], [1, 3], id="fields"),
        pytest.param([HASH_KEY, HASH_PATH, "decoder: own"], [HANDLER, DECODER], [1, 2, 3], id="hash"),
    ],
)
def test_a_worker_skips_copies_and_logs_no_body(target, postgresql_url, tmp_path, settings, files, expected):
    url = postgresql_url.set(drivername=POSTGRESQL_DRIVER)
    terminal = Terminal(tmp_path)
    terminal.environment.update(DATABASE_URL=url.render_as_string(hide_password=False), BROKER_URL=target.url)
    terminal.write(SPEC + "\n".join(settings))
    terminal.run("inboxgen new orders.yaml --init-alembic; alembic upgrade head")
    for file in files:
        terminal.write(file)
    target.delete()  # The worker declares the queue.

    with autocommit_engine(url).connect() as connection:

        def applied():
            return sorted(connection.exec_driver_sql("SELECT sent_at FROM applied").scalars())

        connection.exec_driver_sql("CREATE TABLE applied (sent_at integer)")
        with worker(terminal, f"python -m orders_inbox run credit={target.name} --declare 2> worker.log", target):
            for body in [PAID, PAID, PAID_AGAIN, SHIPPED]:
                target.send(body, None)
            wait_until(lambda: SHIPPED["sent_at"] in applied(), "the last message")
        assert applied() == expected

    assert target.is_empty()
    log = (tmp_path / "worker.log").read_text()
    assert "duplicate" in log
    assert PAID["account"] not in log
