"""Detects a missing `await` before `claim_*`."""

from collections.abc import Awaitable, Generator
from dataclasses import dataclass
from typing import Any, NoReturn


@dataclass(frozen=True)
class MustAwait:
    """A bare coroutine is true, so every message would count as new."""

    claim: Awaitable[bool]

    def __await__(self) -> Generator[Any, None, bool]:
        return self.claim.__await__()

    def __bool__(self) -> NoReturn:
        raise TypeError("use `if await claim_...(session, key):`, or `api: sync`")
