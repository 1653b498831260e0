"""The handlers that run in the workers. Each inserts a row into `effects`, then follows the message's `behavior`.

- `block`: wait until the test releases the message.
- `block, then fail`: wait until the test releases this call, and raise.
- `block, then crash`: wait until the test has released the first call, and kill the process.
- `fail`: raise until the test releases the message.
- `fail once`: raise in the first call.
- `cancel`: raise CancelledError, although nothing cancels the handler's task.
- `time out`: exceed the statement timeout until the test releases the message.
- `crash`: kill the process.
- `brief`: take long enough for two workers to overlap.
- `slow`: take long enough to be in flight when a concurrent message crashes the process.

An external handler has no session, so its only effect is the recorded call.

The test and its workers communicate through files, which survive rollbacks, crashes and database outages.
"""

import asyncio
import os
import signal
import time
from dataclasses import asdict, is_dataclass
from pathlib import Path

from sqlalchemy import text

FOLDER_VARIABLE = "CONTRACT_FOLDER"
ERROR_TEXT = "no such account"


class Controls:
    """The files that record handler calls and release messages."""

    def __init__(self, folder):
        self._folder = Path(folder)

    def record_call(self, message_id):
        with (self._folder / f"{message_id}.calls").open("a") as file:
            file.write(".")

    def calls(self, message_id):
        file = self._folder / f"{message_id}.calls"
        return file.stat().st_size if file.exists() else 0

    def release(self, message_id, call="all"):
        """Release a message for good, or only for the handler call with this number."""
        (self._folder / f"{message_id}.released.{call}").touch()

    def is_released(self, message_id, call):
        return any((self._folder / f"{message_id}.released.{suffix}").exists() for suffix in ("all", call))


def handle_sync(session, message):
    for step in _steps(message):
        if isinstance(step, float):
            time.sleep(step)
        else:
            session.execute(step)


async def handle_async(session, message):
    for step in _steps(message):
        if isinstance(step, float):
            await asyncio.sleep(step)
        else:
            await session.execute(step)


def handle_external_sync(message, claim):
    for step in _steps(message):
        if isinstance(step, float):
            time.sleep(step)


async def handle_external_async(message, claim):
    for step in _steps(message):
        if isinstance(step, float):
            await asyncio.sleep(step)


def _steps(message):
    """Yield the statements to execute and the seconds to sleep."""
    controls = Controls(os.environ[FOLDER_VARIABLE])
    if is_dataclass(message):
        message = asdict(message)
    message_id = message["id"]
    yield text("INSERT INTO effects (message_id) VALUES (:id)").bindparams(id=message_id)
    # Read this first: a test that sees the call may release the message at once, and expects the behavior to apply.
    was_released = controls.is_released(message_id, controls.calls(message_id) + 1)
    controls.record_call(message_id)
    call = controls.calls(message_id)
    if was_released:
        return
    match message.get("behavior"):
        case "block":
            while not controls.is_released(message_id, call):
                yield 0.02
        case "block, then fail":
            while not controls.is_released(message_id, call):
                yield 0.02
            raise ValueError(ERROR_TEXT)
        case "block, then crash":
            while not controls.is_released(message_id, 1):
                yield 0.02
            os.kill(os.getpid(), signal.SIGKILL)
        case "fail":
            raise ValueError(ERROR_TEXT)
        case "fail once" if call == 1:
            raise ValueError(ERROR_TEXT)
        case "cancel":
            raise asyncio.CancelledError
        case "time out":
            yield text("SET LOCAL statement_timeout = 20")
            yield text("SELECT pg_sleep(60)")
        case "crash":
            yield 0.05
            os.kill(os.getpid(), signal.SIGKILL)
        case "brief":
            yield 0.03
        case "slow":
            yield 0.2
