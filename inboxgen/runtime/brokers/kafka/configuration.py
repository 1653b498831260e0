"""Builds the librdkafka configuration of the worker's Kafka clients."""

import logging
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from ...deliveries.decisions import Unusable

TIMEOUT_SECONDS = 10  # for metadata, committed offsets and dead letters
DEFAULTS = {
    "auto.offset.reset": "earliest",
    "isolation.level": "read_committed",
    "socket.timeout.ms": "30000",
    "queued.min.messages": "10000",
    "fetch.queue.backoff.ms": "50",
    "log_level": "4",  # warnings and errors
}
_LATEST = ("latest", "largest", "end")  # synonyms in librdkafka


def _is_relevant(record: logging.LogRecord) -> bool:
    """Omit the warnings that come from giving all clients the same configuration."""
    return "property and will be ignored by this" not in record.getMessage()


CLIENT_LOG = logging.getLogger("confluent_kafka")
CLIENT_LOG.addFilter(_is_relevant)


def settings_of(url: str) -> dict[str, str]:
    """Return the defaults and the properties in a broker URL."""
    parts = urlsplit(url, allow_fragments=False)
    if parts.scheme != "kafka" or "@" in parts.netloc:
        # Do not quote the URL, which may contain a password.
        raise Unusable(
            "the broker URL must have the form kafka://host:9092?SETTING=VALUE"
        )
    # Secrets in base64 contain "+", which parse_qsl would turn into a space.
    query = parts.query.replace("+", "%2B")
    given = dict(parse_qsl(query)) | {"bootstrap.servers": parts.netloc}
    if given.setdefault("enable.auto.commit", "false") != "false":
        raise Unusable("enable.auto.commit would lose messages: leave it out")
    return DEFAULTS | given


def client_config(
    url: str, group: str, max_poll_seconds: int, overrides: dict[str, Any]
) -> dict[str, Any]:
    """Return the configuration that the consumer, producer and admin client share."""
    config: dict[str, Any] = {
        "group.id": group,
        "logger": CLIENT_LOG,
        **settings_of(url),
        **overrides,
    }
    # librdkafka rejects a poll interval that is shorter than the session timeout.
    interval = max(1000 * max_poll_seconds, int(config.get("session.timeout.ms", 0)))
    config.setdefault("max.poll.interval.ms", interval)
    return config


def remove_latest(config: dict[str, Any]) -> bool:
    """Replace auto.offset.reset=latest with earliest, and return whether it was set."""
    # librdkafka also accepts this prefix, and ignores case and leading spaces.
    value = config.pop("topic.auto.offset.reset", config["auto.offset.reset"])
    is_latest = str(value).lstrip().lower() in _LATEST
    config["auto.offset.reset"] = "earliest" if is_latest else value
    return is_latest
