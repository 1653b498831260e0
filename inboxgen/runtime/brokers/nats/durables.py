"""Creates a durable consumer, and checks an existing one."""

import re
from functools import partial
from typing import Any, NamedTuple

from ...deliveries.decisions import Unusable
from .connection import NANOSECONDS, Connection, Denied, JetStreamError
from .settings import NatsSettings

_UNLIMITED = -1
_ABOVE_ANY_CAP = 2**31 - 1
_CAP_EXCEEDED = 10121  # JetStream's error code. Its description ends with the cap.
# The old consumer goes last: with interest retention, its messages would go with it.
# A work queue allows no second consumer, but also keeps no acknowledged message.
_REPLACE = (
    "If the worker creates its replacement, that rereads the stream, and repeats the "
    "messages that have no marker. To keep the position, let the subscribers finish, "
    "and stop them. Add a pull consumer with another name, explicit acknowledgements, "
    "the same filter, `deliver_policy: by_start_sequence`, and the old one's "
    "`delivered.stream_seq` plus 1 as `opt_start_seq`. If its `num_ack_pending` is "
    "above 0, use `ack_floor.stream_seq` plus 1 instead, which can repeat later "
    "messages. Make the new one the broker_name, and only then delete the old one. "
    "On a work-queue stream, just delete the old one."
)


class Durable(NamedTuple):
    """A durable consumer, with the settings that the worker has to respect."""

    stream: str
    name: str
    ack_wait: float  # seconds
    max_batch: int | None
    max_expires: float | None  # seconds
    keeps_acknowledged: bool  # the stream is known to keep acknowledged messages
    replicas: int
    max_pending: int = _UNLIMITED


async def create_consumer(
    connection: Connection,
    stream: str,
    name: str,
    filters: list[str],
    settings: NatsSettings,
) -> dict[str, Any]:
    """Create a pull consumer that starts at the first message. Return its details."""
    config: dict[str, object] = {
        "durable_name": name,
        "deliver_policy": "all",
        "ack_policy": "explicit",
        "ack_wait": int(settings.ack_wait_seconds * NANOSECONDS),
    }
    if len(filters) == 1:
        config["filter_subject"] = filters[0]
    elif filters:
        version = connection.client.connected_server_version
        if (version.major, version.minor) < (2, 10):  # it would ignore the filters
            raise Unusable("several subject filters need NATS 2.10. Use a wildcard.")
        config["filter_subjects"] = filters
    create = partial(
        connection.call, f"CONSUMER.DURABLE.CREATE.{stream}.{name}", stream_name=stream
    )
    # A message that awaits a retry counts toward max_ack_pending. The server, the
    # account and the stream can each cap it, but they check only positive values.
    limit = _ABOVE_ANY_CAP
    while True:
        try:
            info = await create(config=config | {"max_ack_pending": limit})
            break
        except JetStreamError as error:
            cap = re.search(r"\d+$", str(error))
            if error.code != _CAP_EXCEEDED or not cap or int(cap[0]) >= limit:
                raise
            limit = int(cap[0])
    if limit < _ABOVE_ANY_CAP:
        return info
    # The large number would conflict with a cap that is added later.
    return await create(config=config | {"max_ack_pending": _UNLIMITED})


async def find_full(connection: Connection, durable: Durable, held: int) -> str | None:
    """Describe the problem and the fix if failing messages fill a consumer.

    `held` is the number of messages that the caller keeps for a retry.
    """
    try:
        info = await connection.call(f"CONSUMER.INFO.{durable.stream}.{durable.name}")
    except (Denied, JetStreamError):
        return None  # the next pull reports a consumer that is missing or unavailable
    limit = info["config"].get("max_ack_pending", _UNLIMITED)
    # A limit of 1 keeps the order, so later messages are meant to wait.
    is_full = 1 < limit <= info["num_ack_pending"] and info["num_pending"] > 0
    # Busy workers also fill a consumer, but with first deliveries.
    is_failing = held > 0 or 2 * info["num_redelivered"] >= limit
    if not (is_full and is_failing):
        return None
    return (
        f"durable consumer {durable.name} of stream {durable.stream} has reached its "
        f"max_ack_pending of {limit}. Fix the failures, or raise the limit with `nats "
        f"consumer edit {durable.stream} {durable.name} --max-pending=NUMBER`."
    )


def check_consumer(
    stream: str,
    name: str,
    config: dict[str, Any],
    filters: list[str],
    settings: NatsSettings,
) -> None:
    """Reject a consumer that would lose messages or deliver the wrong ones."""
    consumer = f"durable consumer {name} of stream {stream}"
    if config.get("deliver_subject") or config["ack_policy"] != "explicit":
        raise Unusable(
            f"{consumer} must be a pull consumer with explicit acknowledgements. "
            f"{_REPLACE}"
        )
    if config.get("headers_only"):
        raise Unusable(
            f"{consumer} has headers_only, so handlers and dead letters get no body. "
            f"{_REPLACE}"
        )
    if config.get("max_deliver", -1) > 0:
        raise Unusable(
            f"{consumer} drops a message after {config['max_deliver']} deliveries, "
            "without a dead letter. Set its max_deliver to -1."
        )
    existing = filters_of(config)
    if filters and filters != existing:
        raise Unusable(
            f"{consumer} receives {','.join(existing) or 'all subjects'}, not "
            f"{','.join(filters)}. Change its filter, or omit the subjects to keep it. "
            "A changed filter does not return to the messages that the old one skipped."
        )
    if config.get("inactive_threshold"):
        settings.log.warning(
            "%s loses its position when unused. Remove its inactive_threshold.",
            consumer,
        )


def filters_of(config: dict[str, Any]) -> list[str]:
    """Return the sorted subject filters in a consumer's configuration."""
    if subject := config.get("filter_subject"):
        return [subject]
    return sorted(config.get("filter_subjects", ()))
