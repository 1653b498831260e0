"""The inboxes that several test modules run commands on."""

from dataclasses import replace

from inboxgen.model.history import History
from inboxgen.spec import load

SMALLEST = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n"
RABBITMQ = SMALLEST + "broker: {kind: rabbitmq, client: pika}\n"
EXTENDED_KEY_SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb, mssql]
key: {event: uuid, label: string(20), token: bytes(8), serial: bigint, tenant: ascii(20)}
consumers: [credit]
retention: 30d
dead_letters: {max_failures: 1}
"""
HISTORY = History(backfills=(("tenant", "unknown"),), renames=(("title", "label"),))


def extended_inbox(folder):
    path = folder / "orders.yaml"
    path.write_text(EXTENDED_KEY_SPEC)
    return replace(load(path), history=HISTORY)
