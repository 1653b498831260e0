"""Produces records with confluent-kafka, whose calls block."""

from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from time import monotonic
from typing import Any

from confluent_kafka import KafkaError, KafkaException, Producer

from ....deliveries.decisions import Unreachable, Unusable
from ....outbox.message import CONFIRM_SECONDS, OutgoingMessage
from ....outbox.reasons import UNCONFIRMED
from ..configuration import CLIENT_LOG, settings_of
from ..tls import check_certificates

_DEFAULTS: dict[str, object] = {
    "logger": CLIENT_LOG,
    "partitioner": "murmur2_random",  # as in the Java client, and so in Debezium
    "linger.ms": 1000,  # collect the whole wave; flush() ends this wait
    "message.max.bytes": 1_000_000_000,  # leave the limit to the broker
    "allow.auto.create.topics": False,  # a misspelled topic would swallow messages
    "topic.metadata.propagation.max.ms": 0,  # other topics must not wait for one
}
# With other values, a delivery report would not prove that the record is stored.
_REQUIRED: dict[str, object] = {"acks": "all", "delivery.report.only.error": False}
# The first attempt is short, so that a wrong certificate or password is reported soon.
_CONNECT_SECONDS = (2, 8)


class WaveProducer:
    """A producer that checks its brokers at the start, and after a network error."""

    def __init__(
        self, url: str, user_settings: Callable[[str], dict[str, Any]]
    ) -> None:
        self._url_settings = settings_of(url)
        self._user_settings = partial(user_settings, url)
        self._producer: Any = None
        self._is_reachable = False
        self._client_errors: deque[KafkaError] = deque(maxlen=10)

    def open(self) -> None:
        """Connect if necessary, or raise Unusable."""
        producer = self._ensure_producer()
        producer.poll(0)  # serves the log, error and OAuth callbacks
        if self._is_reachable and not self._client_errors:
            return
        self._is_reachable = False
        try:
            self._wait_for_broker()
        except Exception:
            self.close()  # The next attempt reads the user's settings again.
            raise
        self._is_reachable = True
        self._client_errors.clear()

    def send(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Return None for each confirmed message, and otherwise its error."""
        results: dict[int, str | None] = {}

        def report(index: int, error: KafkaError | None, _record: object) -> None:
            results[index] = None if error is None else error.str()

        producer = self._ensure_producer()
        for index, message in enumerate(wave):
            try:
                producer.produce(
                    message.to,
                    message.body,
                    message.key,
                    headers={**message.headers, "content-type": "application/json"},
                    on_delivery=partial(report, index),
                )
            except KafkaException as error:
                report(index, error.args[0], None)
        producer.flush(CONFIRM_SECONDS)
        errors = [results.get(index, UNCONFIRMED) for index in range(len(wave))]
        if UNCONFIRMED in errors:
            self._is_reachable = False
        if any(errors):
            self.close()  # The producer would remember an error of the topic.
        return errors

    def close(self) -> None:
        """Discard any unconfirmed record, and disconnect."""
        producer = self._producer
        self._producer = None
        if producer is not None:
            producer.purge()
            producer.poll(0)
        self._client_errors.clear()

    def _ensure_producer(self) -> Any:
        if self._producer is None:
            try:
                self._producer = Producer(self._configuration())
            except KafkaException as error:
                reason = error.args[0].str()
                raise Unusable(f"invalid Kafka settings: {reason}") from None
        return self._producer

    def _configuration(self) -> dict[str, Any]:
        config: dict[str, Any] = {
            # The callback must not refer to `self`, or the client would never be freed.
            "error_cb": self._client_errors.append,
            **_DEFAULTS,
            **self._url_settings,
            **self._user_settings(),
        }
        # A property can have several names, and the one that is set last wins.
        for name in _REQUIRED:
            config.pop(name, None)
        return config | _REQUIRED

    def _wait_for_broker(self) -> None:
        started_at = monotonic()
        for seconds in _CONNECT_SECONDS:
            with suppress(KafkaException):  # only the error callback gets the cause
                self._producer.list_topics(timeout=seconds)
                return
            self._producer.poll(0)
            check_certificates(self._client_errors, monotonic() - started_at)
            for error in self._client_errors:
                if error.name() == "_AUTHENTICATION":
                    raise Unusable(f"cannot connect to Kafka: {error.str()}")
        servers = self._url_settings["bootstrap.servers"]
        raise Unreachable(f"cannot connect to Kafka at {servers}: no broker answered")
