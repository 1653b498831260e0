"""Checks that a delivery commits its marker and its effect once, and together.

A handler's effect is another row in the inbox table, so that no other table is needed.
"""

import os
import sys
from collections.abc import Awaitable, Callable
from contextlib import suppress
from subprocess import PIPE, Popen
from typing import Any
from uuid import uuid4

import sqlalchemy as sa
from sqlalchemy import event
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession

from ..claims.errors import AtomicityError
from ..consume.marking_async import Marking
from ..inbox.outcomes import Status
from ..sessions.factories_async import engine_of
from .trial_async import Trial, expect, expect_error, short_lock_timeout

Check = Callable[[Trial[Any]], None]
_Handler = Callable[[Trial[Any], AsyncSession], Awaitable[None]]


class _HandlerError(Exception):
    """A deliberate failure of a handler."""


def race(trial: Trial[Any], script: str, *, first_fails: bool) -> None:
    """Expect a duplicate if this process commits, and a retry if it rolls back.

    `script` is the path of a program that calls `deliver_second()`.
    """

    async def handler(trial: Trial[Any], session: AsyncSession) -> None:
        await _add_effect(trial, session)
        assert second.stdin and second.stdout
        # Let the second process deliver while this transaction is still open.
        print(file=second.stdin, flush=True)
        expect(second.stdout.readline(), "in progress\n")
        if first_fails:
            raise _HandlerError

    command = [sys.executable, script, str(trial.message)]
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
    with Popen(command, stdin=PIPE, stdout=PIPE, env=environment, text=True) as second:
        with suppress(_HandlerError):
            expect(_deliver(trial, handler), "processed")
        status = second.communicate(timeout=60)[0].splitlines()[-1]
    expect(status, "processed" if first_fails else "duplicate")
    trial.expect_rows("effect", "marker")


def deliver_second(trial: Trial[Any]) -> None:
    """Deliver the message, and retry while the first process still has it."""
    event.listen(sa.Engine, "begin", _shorten_lock_timeout)
    input()  # Wait until the first process has inserted its marker.
    while (status := _deliver(trial, _add_effect)) == "in progress":
        print(status, flush=True)
    print(status)


def _shorten_lock_timeout(connection: sa.Connection) -> None:
    for statement in short_lock_timeout(connection.dialect):
        connection.exec_driver_sql(statement)


def each_consumer_applies_the_message(trial: Trial[Any]) -> None:
    """Check that the unique key includes the consumer."""
    expect(_deliver(trial, _add_effect, consumer="first"), "processed")
    expect(_deliver(trial, _add_effect, consumer="second"), "processed")
    trial.expect_rows("effect", "effect", "first", "second")


def the_database_has_the_unique_key(trial: Trial[Any]) -> None:
    """Check that a handler's unique violation is raised, not taken for a duplicate."""
    with expect_error(IntegrityError):
        _deliver(trial, _violate_key)
    trial.expect_rows()


def a_handler_cannot_commit(trial: Trial[Any]) -> None:
    """Check that a handler's commit is rejected, and leaves nothing."""

    async def commit(trial: Trial[Any], session: AsyncSession) -> None:
        await _add_effect(trial, session)
        await session.commit()

    with expect_error(AtomicityError):
        _deliver(trial, commit)
    trial.expect_rows()


def a_handler_cannot_hide_an_error(trial: Trial[Any]) -> None:
    """Check that nothing is committed after a swallowed database error."""

    async def swallow_error(trial: Trial[Any], session: AsyncSession) -> None:
        with suppress(IntegrityError):
            await _violate_key(trial, session)

    with expect_error(AtomicityError):
        _deliver(trial, swallow_error)
    trial.expect_rows()


def a_duplicate_requires_a_stored_marker(trial: Trial[Any]) -> None:
    """Delete the marker after it has rejected the claim, but before it is read back."""
    table = trial.inbox.table
    is_marker = table.c[trial.inbox.consumer] == "marker"
    delete = sa.delete(table).where(*trial.matches_key, is_marker)

    def hide_marker(connection: sa.Connection, statement: object, *_: object) -> None:
        # Some databases first look in the claim's transaction, which is rolled back.
        if statement is trial.inbox.backend(connection.dialect).find_in_transaction:
            connection.execute(delete)

    def delete_marker(connection: sa.Connection) -> None:
        connection.execute(delete)
        connection.connection.commit()  # The new transaction has no hold yet.

    def after_claim(_connection: sa.Connection) -> None:
        event.remove(engine, "before_execute", hide_marker)
        event.listen(engine, "begin", delete_marker, once=True)

    _deliver(trial, _add_effect)
    engine = trial.run(lambda: engine_of(trial.inbox, trial.sessions))
    event.listen(engine, "before_execute", hide_marker)
    event.listen(engine, "rollback", after_claim, once=True)
    expect(_deliver(trial, _add_effect), "processed")
    trial.expect_rows("effect", "effect", "marker")


CHECKS: tuple[Check, ...] = (
    each_consumer_applies_the_message,
    the_database_has_the_unique_key,
    a_handler_cannot_commit,
    a_handler_cannot_hide_an_error,
    a_duplicate_requires_a_stored_marker,
)


def _deliver(trial: Trial[Any], handler: _Handler, consumer: str = "marker") -> Status:
    """Deliver the message, and return the outcome."""

    async def handle(session: AsyncSession, _message: object) -> None:
        await handler(trial, session)

    marking: Marking[AsyncSession, None] = Marking(
        trial.inbox, trial.sessions, consumer, trial.key
    )
    report = trial.run(lambda: marking.consume(trial.message, handle))
    return report.status


async def _add_effect(trial: Trial[Any], session: AsyncSession, name: str = "") -> None:
    """Insert a row. Two rows with the same name violate the unique key."""
    row = trial.inbox.values(f"effect {name or uuid4()}", trial.key)
    row[trial.inbox.received_at] = sa.func.now()
    row[trial.inbox.processed_at] = sa.func.now()
    connection = await session.connection()
    await connection.execute(sa.insert(trial.inbox.table).values(row))


async def _violate_key(trial: Trial[Any], session: AsyncSession) -> None:
    """Raise IntegrityError, if the table has its unique key."""
    await _add_effect(trial, session, "same name")
    await _add_effect(trial, session, "same name")
