"""Connects to Redis, and creates or checks a consumer group."""

from contextlib import suppress
from functools import partial
from typing import Any

from redis.asyncio import ConnectionPool, Redis
from redis.asyncio.connection import parse_url
from redis.exceptions import AskError, ResponseError

from ...deliveries.decisions import Unusable
from ...worker.protocol import Subscription
from .entries import dead_letter_stream
from .tls import check_scheme, tls_defaults

TIMEOUT_SECONDS = 5


def connect(url: str, user_settings: dict[str, Any]) -> Any:
    """Return a client that leaves entries unparsed. Its first command connects it."""
    timeouts = dict.fromkeys(
        ("socket_timeout", "socket_connect_timeout"), TIMEOUT_SECONDS
    )
    try:
        # Redis.from_url() would let the URL override the user's settings.
        settings: dict[str, Any] = {**timeouts, **parse_url(url), **user_settings}
    except ValueError:  # the error's text may contain the password
        raise Unusable(
            "the broker URL must have the form redis://user:password@host:6379/0, "
            "rediss://... or unix://..., with valid settings"
        ) from None
    check_scheme(settings)
    redis: Any = Redis.from_pool(ConnectionPool(**tls_defaults(settings) | settings))
    if redis.get_encoder().decode_responses:
        raise Unusable("decode_responses cannot read binary entries. Remove it.")
    # redis-py would put an entry's fields in a dict, which loses repeated names.
    for command in ("XREADGROUP", "XCLAIM"):
        redis.set_response_callback(command, _unparsed)
    return redis


async def prepare_group(redis: Any, subscription: Subscription) -> None:
    """Create the group at the start of the stream if it is missing."""
    stream, group = subscription.source, subscription.name
    await _check_cluster_node(redis, stream, group)
    # A full server or a restricted user can use a group, but cannot create one.
    if not await _has_group(redis, stream, group):
        # A misspelled stream would stay empty forever.
        if not subscription.declare and not await redis.exists(stream):
            raise Unusable(f"no stream {stream}: add a message, or give --declare")
        await _create_group(redis, stream, group)


async def _check_cluster_node(redis: Any, stream: str, group: str) -> None:
    """Raise Unusable if another cluster node has the stream or its dead letters."""
    dead_letters = dead_letter_stream(stream, group)
    stream_node = await _redirection(redis, stream, group)
    dead_letter_node = await _redirection(redis, dead_letters, group)
    if stream_node != dead_letter_node:
        # The tagged name has the same hash slot, so the cluster allows the renaming.
        tagged = f"{{{stream}}}"
        raise Unusable(
            f"Redis Cluster keeps {stream} and {dead_letters} on different nodes, but "
            "the worker uses only one. Give the stream a name with a hash tag, such as "
            f"{tagged}, and put its node in the broker URL. Copying entries to it can "
            "repeat those that were processed. To keep each group's position, stop "
            "the producers, and stop the consumers once no entry is pending. Then run "
            f"`RENAMENX {stream} {tagged}`, and switch all of them to the new name. "
            "Dead letters keep their old stream."
        )
    if stream_node is not None:
        raise Unusable(
            f"Redis Cluster keeps {stream} on {stream_node}, but the worker uses only "
            "the node in the broker URL. Run this consumer with that node's URL."
        )


async def _redirection(redis: Any, key: str, group: str) -> str | None:
    """Return the address of a key's node, unless it is the connected one."""
    try:
        # Unlike the CLUSTER commands, this needs no further permission.
        await redis.xpending_range(key, group, "-", "+", 1)
    except AskError as error:  # includes MOVED
        redirection: Any = error  # its attributes have no type annotations
        return f"{redirection.host}:{redirection.port}"
    except ResponseError:
        pass  # the key need not exist, and its first use reports any other problem
    return None


async def _has_group(redis: Any, stream: str, group: str) -> bool:
    try:
        await redis.xpending_range(stream, group, "-", "+", 1)
    except ResponseError as error:
        if "NOGROUP" not in str(error):
            raise
        return False
    return True


async def _create_group(redis: Any, stream: str, group: str) -> None:
    create = partial(redis.xgroup_create, stream, group, id="0", mkstream=True)
    # Without ENTRIESREAD, a loss before the group's first read could not be reported.
    with suppress(ResponseError):  # it needs Redis 7, and the permission for XINFO
        await create(entries_read=await _count_removed(redis, stream))
        return
    try:
        await create()
    except ResponseError as error:
        if "BUSYGROUP" not in str(error):  # another worker was faster
            raise


async def _count_removed(redis: Any, stream: str) -> int:
    """Count the entries that are gone already, which a new group has not lost."""
    if not await redis.exists(stream):
        return 0
    info = await redis.xinfo_stream(stream)
    return int(info.get("entries-added", info["length"]) - info["length"])


def _unparsed(reply: Any, **_options: object) -> Any:
    return reply
