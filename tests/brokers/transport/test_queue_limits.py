"""A low delivery limit at the broker is reported. No server is involved."""

import logging

from inboxgen.runtime.brokers.queue_limits import Limits, check_limits
from inboxgen.runtime.brokers.sqs.settings import SqsSettings
from inboxgen.runtime.deliveries.settings import DeliverySettings


def test_each_inbox_warns_once_of_a_low_delivery_limit(caplog):
    for has_table in (False, True):
        deliveries = DeliverySettings(consumers=("credit",), max_failures=5, has_table=has_table)
        settings = SqsSettings(log=logging.getLogger("orders_inbox"), deliveries=deliveries, visibility_seconds=30)
        for _ in range(2):
            check_limits("credit", Limits(max_deliveries=5, time_to_live_seconds=60), settings)
    assert [text.partition("dead-letter queue")[2] for text in caplog.messages] == [
        " early, and without the reason. Raise it to 9.",
        ", where `dead-letters` does not see it. Raise it to 9.",
    ]
