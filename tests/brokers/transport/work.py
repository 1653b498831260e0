"""The handlers and generated packages of the transport tests."""

import asyncio
import os
import signal
import time
from collections.abc import Mapping
from types import ModuleType
from typing import Any

from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from tests.support import shop
from tests.support.generated import Change, generated

SPEC = """
inbox: orders
dialects: [postgresql, sqlite]
key: {message_id: string(100)}
consumers: [credit, email]
broker: {kind: rabbitmq, client: pika}
"""


BATCHED = SPEC.replace("[credit, email]", "{credit: {batch: each}}")

failed = set[str]()
mailed = list[str]()


def credit(session: Session, message: Mapping[str, Any]) -> None:
    """Apply the message, whose content specifies any delay or failure."""
    session.execute(shop.credit(message["id"]))
    # An exception from another thread, such as Dramatiq's time limit, arrives only between two sleeps.
    deadline = time.monotonic() + message.get("seconds", 0)
    while (remaining := deadline - time.monotonic()) > 0:
        time.sleep(min(remaining, 0.05))
    _end(message)


async def credit_async(session: AsyncSession, message: Mapping[str, Any]) -> None:
    """Apply the message with `api: async`."""
    await session.execute(shop.credit(message["id"]))
    await asyncio.sleep(message.get("seconds", 0))
    _end(message)


def mail(message: Mapping[str, Any]) -> None:
    """Simulate an external effect."""
    mailed.append(message["id"])
    time.sleep(message.get("seconds", 0))


def _end(message: Mapping[str, Any]) -> None:
    if message.get("dies"):
        os.kill(os.getpid(), signal.SIGKILL)
    if message.get("dies alone"):
        raise SystemExit  # ends the thread silently
    if message.get("fails") == "once" and message["id"] not in failed:
        failed.add(message["id"])
        raise ValueError("the first time")
    if message.get("fails") == "always":
        raise ValueError(message.get("why", "no such account"))


def package(*changes: Change, spec: str = SPEC, legacy: tuple[str, ...] = ()) -> ModuleType:
    """Generate a package that uses the handlers in this module."""
    unwritten = 'raise NotImplementedError("credit does not handle its messages yet")'
    call = "await credit_async" if "api: async" in spec else "credit"
    written = f"from tests.brokers.transport.work import {call.split()[-1]}; {call}(session, message)"
    does = Change("handlers/credit", unwritten, written)
    return generated(spec, changes=(does, *changes), legacy=legacy)
