"""MariaDB's error 1036 names a table, which decides whether it is an outage."""

import pytest

from tests.databases.classifier import shapes
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [mariadb]
messages: {Paid: {amount: int}}
consumers: {credit: {handles: Paid}}
broker: {kind: rabbitmq, client: pika}
dead_letters: true
outbox: {publishes: {Paid: {to: paid}}}
"""


@pytest.mark.parametrize(
    ("table", "verdict"),
    [
        ("inbox", "TRANSIENT"),
        ("orders_dead_letters", "TRANSIENT"),
        ("orders_outbox", "TRANSIENT"),
        ("orders_outbox_archive", "OTHER"),
    ],
)
def test_every_table_of_the_inbox_counts(table, verdict):
    error = shapes.pymysql(1036, f"Table '{table}' is read only")
    assert generated(SPEC).classify(error).name == verdict
