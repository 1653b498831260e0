"""Receives messages from Redis streams.

Each consumer is a consumer group. An entry stays pending until it is acknowledged, and
is claimed again when it has been idle for IDLE. Its owner shows why it was left, and
its delivery counter holds the number of failures.
"""

from collections.abc import Awaitable, Sequence
from contextlib import suppress
from logging import Logger
from math import inf
from time import monotonic
from typing import Any

from redis.exceptions import AskError, NoPermissionError, ReadOnlyError, ResponseError

from ...deliveries.counters import REASON_HEADER, attempts_of, failures_of
from ...deliveries.decisions import Decision
from ...worker.protocol import Message, Rejected, Subscription
from ...worker.receiver_async import Receiver
from .entries import Converter, Entry, dead_letter_stream
from .settings import RedisSettings
from .setup import connect, prepare_group
from .tls import explaining_tls_errors

IDLE = 60_000  # milliseconds until an entry is claimed, and so its longest delay
# All workers share these names: deleting a Redis consumer drops its pending entries.
WORKER = "worker"  # owns entries in flight; their counter is the failures plus one
WAITING = "waiting"  # owns entries that a worker has returned
_CLAIM_SECONDS = 0.2  # the interval between searches for idle entries

_TRIM_CHECK_SECONDS = 1


class TrimWatch:
    """Reports entries that were trimmed before a group read them. Needs Redis 7."""

    def __init__(self, stream: str, group: str, log: Logger) -> None:
        self._stream = stream
        self._group = group
        self._log = log
        self._next_check = 0.0
        self._reported = 0  # the logged entries that the group's counter still lacks

    async def check(self, redis: Any) -> None:
        """Log any new loss. Call this before a read, which can hide the evidence."""
        if monotonic() < self._next_check:
            return
        self._next_check = monotonic() + _TRIM_CHECK_SECONDS
        try:
            stream = await redis.xinfo_stream(self._stream)
            groups = await redis.xinfo_groups(self._stream)
        except ResponseError:  # XINFO may be denied, disabled or unknown to a proxy
            self._next_check = inf
            return
        for group in groups:
            read = group.get("entries-read")
            if group["name"] == self._group.encode() and read is not None:
                self._report(stream["entries-added"] - read, stream["length"])

    def _report(self, unread: int, length: int) -> None:
        # Redis 8 counts lost entries as read once the group has passed them. Redis 7.0
        # never does, so there, an old loss stays in `unread`.
        self._reported = max(0, min(self._reported, unread))
        lost = unread - length - self._reported
        if lost > 0:
            self._reported += lost
            self._log.error(
                "%s: %s entries were trimmed before %s read them",
                self._stream,
                lost,
                self._group,
            )


class RedisReceiver(Receiver[Entry]):
    """Reads one stream as a member of the consumer's group."""

    default_prefetch = 50
    renew_seconds = IDLE / 3000
    records_attempts = True

    def __init__(self, settings: RedisSettings, subscription: Subscription) -> None:
        super().__init__(subscription)
        self._stream = subscription.source
        self._group = subscription.name
        self._log = settings.log
        self._converter = Converter(self._stream, self._group, settings)
        # The number to keep in an entry's delivery counter. A dead-letter table counts
        # the failures itself.
        self._count_of = attempts_of if settings.deliveries.has_table else failures_of
        self._trimming = TrimWatch(self._stream, self._group, self._log)
        self._redis: Any = None
        self._next_claim = 0.0
        self._has_claimed = False

    @property
    def shared_resource(self) -> str:
        """The consumer group."""
        return f"group {self._group} of stream {self._stream}"

    async def open(self) -> None:
        """Connect, and create the group at the start of the stream if it is missing."""
        self._redis = connect(self.subscription.url, self.subscription.user_settings())
        with explaining_tls_errors(self._redis):
            await prepare_group(self._redis, self.subscription)
        await self.check_destinations()

    async def receive(self, limit: int, timeout: float) -> list[Message[Entry]]:
        """Return entries that are due for a retry, and otherwise new ones."""
        await self._trimming.check(self._redis)
        # New entries get a turn after each claim, so that retries cannot starve them.
        if not self._has_claimed and monotonic() >= self._next_claim:
            if messages := await self._claim_idle(limit):
                self._has_claimed = True
                return messages
            self._next_claim = monotonic() + _CLAIM_SECONDS
        milliseconds = 0 if self._has_claimed else int(1000 * timeout)
        self._has_claimed = False
        reply = await self._redis.xreadgroup(
            self._group,
            WORKER,
            {self._stream: ">"},
            count=limit,
            block=milliseconds or None,
        )
        return [self._message(Entry(*entry)) for entry in _entries_of(reply)]

    async def acknowledge(self, messages: Sequence[Message[Entry]]) -> None:
        """Remove entries from the pending list."""
        ids = [message.id for message in messages]
        await _settle(self._redis.xack(self._stream, self._group, *ids))

    async def retry(self, message: Message[Entry], decision: Decision) -> None:
        """Set the idle time so that the entry can be claimed after the delay."""
        count = self._count_of(message.delivery.retried(decision.headers))
        idle = max(0, IDLE - int(1000 * decision.delay))
        if not await _settle(
            self._assign([message], WAITING, idle=idle, retrycount=count)
        ):
            await self._keep_if_trimmed(message)

    async def dead_letter(self, message: Message[Entry], decision: Decision) -> None:
        """Copy the entry to the consumer's dead-letter stream."""
        await self._copy(message, str(decision.headers[REASON_HEADER]))
        await self.acknowledge([message])

    async def release(self, messages: Sequence[Message[Entry]]) -> None:
        """Make entries claimable at once, without counting this delivery."""
        for message in messages:
            if message.is_suspect:
                command = self._assign([message], WORKER, idle=IDLE)
            else:
                command = self._assign(
                    [message],
                    WAITING,
                    idle=IDLE,
                    retrycount=self._count_of(message.delivery),
                )
            if not await _settle(command):
                await self._keep_if_trimmed(message)

    async def renew(self, messages: Sequence[Message[Entry]]) -> None:
        """Reset the idle time of entries."""
        await self._assign(messages, WORKER)

    async def record_attempt(self, message: Message[Entry]) -> None:
        """Count one more failure. Settling the entry overwrites the counter."""
        failures = self._count_of(message.delivery) + 1
        await self._assign([message], WORKER, retrycount=failures + 1)

    async def check_destinations(self) -> None:
        """Look for the dead-letter stream, which exists from its first entry on."""
        stream = dead_letter_stream(self._stream, self._group)
        destinations = self.subscription.worker.destinations
        with suppress(ResponseError):  # the permission is optional
            destinations.observe(
                f"stream {stream}", bool(await self._redis.exists(stream))
            )

    async def close(self) -> None:
        """Disconnect."""
        if self._redis is not None:
            await self._redis.aclose()

    async def _claim_idle(self, limit: int) -> list[Message[Entry]]:
        """Claim idle entries. XAUTOCLAIM would not report their previous owner."""
        messages: list[Message[Entry]] = []
        for pending in await self._redis.xpending_range(
            self._stream, self._group, "-", "+", limit, idle=IDLE
        ):
            entry_id = pending["message_id"]
            is_suspect = pending["consumer"] != WAITING.encode()
            failures = max(0, pending["times_delivered"] - is_suspect)
            claimed = await self._redis.xclaim(
                self._stream,
                self._group,
                WORKER,
                IDLE,
                [entry_id],
                retrycount=failures + 1,
            )
            if claimed and claimed[0]:
                messages.append(self._message(Entry(*claimed[0]), failures, is_suspect))
            elif await self._is_trimmed(entry_id):
                self._log.error(
                    "%s: entry %s was trimmed or deleted before %s finished it, and is "
                    "lost. Raise the producer's MAXLEN.",
                    self._stream,
                    entry_id.decode(),
                    self._group,
                )
                # Redis 6 leaves it in the pending list.
                await self._redis.xack(self._stream, self._group, entry_id)
        return messages

    async def _is_trimmed(self, entry_id: bytes) -> bool:
        try:
            return not await self._redis.xrange(self._stream, entry_id, entry_id)
        except NoPermissionError:
            self._log.warning(
                "%s: entry %s was trimmed, or claimed by another worker",
                self._stream,
                entry_id.decode(),
            )
            return False

    async def _keep_if_trimmed(self, message: Message[Entry]) -> None:
        """Dead-letter an entry of which this worker has the last copy."""
        if await self._is_trimmed(message.raw.id):
            await self._copy(message, "trimmed from the stream before its retry")
            self._log.error(
                "%s: entry %s was trimmed: dead-lettered",
                self._stream,
                message.raw.id.decode(),
            )

    async def _copy(self, message: Message[Entry], reason: str) -> None:
        fields = self._converter.dead_letter_fields(message.raw, reason)
        stream = dead_letter_stream(self._stream, self._group)
        await self.check_destinations()  # XADD would silently create the stream again
        await _settle(self._redis.execute_command("XADD", stream, "*", *fields))
        await self.check_destinations()

    async def _assign(
        self, messages: Sequence[Message[Entry]], owner: str, **options: int
    ) -> Any:
        """Give pending entries to `owner`, and return the ids of those that exist."""
        ids = [message.id for message in messages]
        return await self._redis.xclaim(
            self._stream, self._group, owner, 0, ids, justid=True, **options
        )

    def _message(
        self, entry: Entry, failures: int = 0, is_suspect: bool = False
    ) -> Message[Entry]:
        delivery = self._converter.read(entry, failures, 1 + failures + is_suspect)
        return Message(delivery, entry, is_suspect, entry.id)


def _entries_of(reply: Any) -> Any:
    """Return the entries in a raw reply to XREADGROUP, in RESP2 or RESP3."""
    streams: dict[bytes, Any] = dict(reply or ())
    return next(iter(streams.values()), ())


async def _settle(command: Awaitable[Any]) -> Any:
    """Run a command whose rejection concerns only the entries that it names."""
    try:
        return await command
    except ResponseError as error:
        if "NOGROUP" in str(error) or isinstance(error, ReadOnlyError | AskError):
            raise  # the group is gone, or another server has the key now
        raise Rejected(str(error)) from None
