"""Reports entries that were trimmed before a group read them. Needs Redis 7."""

from logging import Logger
from math import inf
from time import monotonic
from typing import Any

from redis.exceptions import ResponseError

_CHECK_SECONDS = 1


class TrimWatch:
    """Compares the entries that a stream has removed with those a group has read."""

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
        self._next_check = monotonic() + _CHECK_SECONDS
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
