"""The idempotency utility of Powertools for AWS Lambda, with its records in Redis."""

from types import SimpleNamespace

from aws_lambda_powertools.utilities.idempotency import IdempotencyConfig, idempotent_function
from aws_lambda_powertools.utilities.idempotency.persistence.cache import CachePersistenceLayer
from redis import Redis

from tests.benchmarks.peers.process import RECOVERY_SECONDS
from tests.benchmarks.peers.tools.plain import NoInbox


class Powertools(NoInbox):
    def start(self):
        config = IdempotencyConfig(event_key_jmespath="id")
        # The record of a killed call blocks redeliveries until the Lambda function would have timed out.
        config.register_lambda_context(SimpleNamespace(get_remaining_time_in_millis=lambda: 1000 * RECOVERY_SECONDS))
        client = Redis.from_url(self.setup.redis_url, decode_responses=True)
        self._apply_once = idempotent_function(
            self.apply,
            data_keyword_argument="message",
            persistence_store=CachePersistenceLayer(client=client),
            config=config,
            key_prefix=self.engine.url.database,
        )

    def deliver(self, message):
        self._apply_once(message=message)
