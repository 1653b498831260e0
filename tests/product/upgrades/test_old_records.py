"""A tree from release 0.2 still processes records that are older than the retention period."""

import subprocess
import sys

from tests.support.releases import released_broker_tree

DELIVER_TWICE = """
import logging
from datetime import UTC, datetime, timedelta
from uuid import uuid4

from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from orders_inbox import deliveries, models
from orders_inbox.decoding import Delivery
from orders_inbox._core.decoding.envelope import Envelope, Origin
from orders_inbox.handlers import credit

logging.basicConfig()
credit.handle = lambda session, message: print("handled")
engine = create_engine("sqlite:///shop.db")
models.Base.metadata.create_all(engine)
envelope = Envelope(b"{}", origin=Origin(timestamp=datetime.now(UTC) - timedelta(days=31)))
delivery = Delivery.of(envelope, {"message_id": str(uuid4())})
for _ in range(2):
    print(deliveries.handle(sessionmaker(engine), "credit", delivery).action.name)
"""


def test_an_old_record_is_processed_once_with_a_warning(tmp_path):
    tree = released_broker_tree("kafka", tmp_path)
    tree.generate(spec=tree.spec + "retention: 30d\n")
    result = subprocess.run(
        [sys.executable, "-c", DELIVER_TWICE], cwd=tree.root, capture_output=True, text=True, check=False
    )
    assert result.stdout.split() == ["handled", "ACKNOWLEDGE", "ACKNOWLEDGE"], result.stderr
    (warning,) = (line for line in result.stderr.splitlines() if line.startswith("WARNING"))
    assert "older than the retention period and has no marker" in warning
