"""Delivers a test message for `probe --live`, and rolls every delivery back."""

import asyncio
from contextlib import suppress
from uuid import uuid4

from sqlalchemy import Connection
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession

from ...claims.classifier import Fault
from ...claims.errors import AtomicityError, RefusedWithoutMarker
from ...cli.flavor_async import run_twice_at_once
from ...cli.output import driver_message
from ...consume.marking_async import Marking
from ...consume.own_work_async import in_transaction
from ...sessions.factories_async import Factory, open_session, unscoped
from .findings import Findings
from .trial import CONSUMER, EFFECT, Trial

_HOLD_SECONDS = 0.2


class _Rollback(Exception):
    """Raised at the end of a test, so that its transaction never commits."""


async def try_deliveries(
    trial: Trial, sessions: Factory, findings: Findings, *, live: bool
) -> None:
    """Deliver a test message, and add its faults. Unless `live`, only look it up."""
    message = _TestMessage(trial, sessions, findings)
    try:
        if live:
            await message.deliver()
            await message.deliver()
            await message.deliver_concurrently()
            if trial.dead_letter:
                with suppress(_Rollback):
                    await in_transaction(trial.inbox, sessions, message.store_letter)
        await message.check_rolled_back()
    except (AtomicityError, RefusedWithoutMarker, DBAPIError) as error:
        reason = driver_message(error)
        if trial.inbox.classifier.diagnose(error) is Fault.RETRY:
            # A deadlock with a running consumer.
            findings.skipped["delivery"] = f"it did not finish; probe again: {reason}"
            return
        findings.add("delivery", reason)
    if live:
        findings.skipped.pop("sequence", None)  # The test deliveries have checked it.


class _TestMessage:
    """A random message. Its deliveries add the faults that they reveal."""

    def __init__(self, trial: Trial, sessions: Factory, findings: Findings) -> None:
        self._trial = trial
        self._key = trial.make_key(uuid4())
        self._sessions = unscoped(sessions)
        self._findings = findings
        self._active_sessions: set[AsyncSession] = set()

    async def deliver(self) -> None:
        """Deliver the message once. It should reach the handler every time."""
        try:
            report = await self._marking(CONSUMER).consume(None, self._handle)
        except _Rollback:
            return
        if report.status != "in progress":  # expected if the lock timeout is short
            self._add(f"a new message was reported as {report.status.upper()}")

    async def deliver_concurrently(self) -> None:
        """Deliver the message on two connections at once."""
        inbox = self._trial.inbox
        # Fill the pool first, so that connecting does not delay either delivery.
        async with (
            open_session(inbox, self._sessions) as first,
            open_session(inbox, self._sessions) as second,
        ):
            await first.connection(bind_arguments=dict(inbox.bind))
            await second.connection(bind_arguments=dict(inbox.bind))
        await run_twice_at_once(self.deliver)

    def store_letter(self, connection: Connection) -> None:
        """Check the dead-letter table with a test row, and roll back."""
        self._add(self._trial.check_dead_letters(connection))
        raise _Rollback

    async def check_rolled_back(self) -> None:
        """Check that neither the marker nor the effect is stored."""
        for consumer in (CONSUMER, EFFECT):
            if await self._marking(consumer).find():
                self._add("the rows of a delivery survived its rollback")

    async def _handle(self, session: AsyncSession, _message: None) -> None:
        """Hold the marker briefly, check it, write an effect, and roll back."""
        self._active_sessions.add(session)
        if len(self._active_sessions) > 1:
            self._add("two connections claimed one message concurrently")
        # Wait first: the statements below could block the other delivery, which would
        # hide a missing unique key.
        await asyncio.sleep(_HOLD_SECONDS)
        trial = self._trial
        connection = await session.connection(bind_arguments=dict(trial.inbox.bind))
        self._add(await connection.run_sync(trial.check_marker, self._key))
        await connection.run_sync(trial.write_effect, self._key)
        self._active_sessions.remove(session)
        raise _Rollback

    def _marking(self, consumer: str) -> Marking[AsyncSession, None]:
        return Marking(self._trial.inbox, self._sessions, consumer, self._key)

    def _add(self, fault: str | None) -> None:
        if fault:
            self._findings.add("delivery", fault)
