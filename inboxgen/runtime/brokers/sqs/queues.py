"""An SQS queue, with its limits and its dead-letter queue."""

import json
from typing import NamedTuple

from ..queue_limits import Limits


class Queue(NamedTuple):
    """A queue. `limits` is None if the worker may not read its attributes."""

    url: str
    limits: Limits | None = None
    dead_letter_arn: str | None = None  # from its redrive policy

    @property
    def name(self) -> str:
        """The queue's name."""
        return self.url.rpartition("/")[2]

    @property
    def path(self) -> str:
        """The account and the name, which are the same at every endpoint."""
        return "/".join(self.url.split("/")[-2:])

    @property
    def is_fifo(self) -> bool:
        """Whether message groups are ordered. A standard queue can have groups too."""
        return self.url.endswith(".fifo")

    @property
    def dead_letter_url(self) -> str | None:
        """The dead-letter queue, which is always in the same account and region."""
        if self.dead_letter_arn is None:
            return None
        account_url = self.url.rpartition("/")[0]
        return f"{account_url}/{self.dead_letter_arn.rpartition(':')[2]}"


def read_queue(url: str, attributes: dict[str, str]) -> Queue:
    """Convert the attributes in a GetQueueAttributes response."""
    period = attributes.get("MessageRetentionPeriod")  # ElasticMQ omits it
    retention = int(period) if period else None
    if not attributes.get("RedrivePolicy"):
        return Queue(url, Limits(None, retention))
    policy = json.loads(attributes["RedrivePolicy"])
    limits = Limits(int(policy["maxReceiveCount"]), retention)
    return Queue(url, limits, policy["deadLetterTargetArn"])
