# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Checks that a `deduplicate_*` block accepts each message once."""

from collections.abc import Callable
from typing import TypeVar

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from ..caller.deduplication_sync import Deduplication
from ..claims.classifier import Verdict
from ..claims.errors import AtomicityError
from ..inbox.definition import Key
from .trial_sync import Trial, expect, expect_error, short_lock_timeout

_K = TypeVar("_K", bound=Key)
Deduplicate = Callable[[Session, _K], Deduplication]


def race(
    trial: Trial[_K], deduplicate: Deduplicate[_K], *, first_commits: bool
) -> None:
    """Deliver on two connections. The message stays new unless the first commits."""

    def deliver() -> bool:
        with trial.sessions() as first, trial.sessions() as second:
            expect(_claim(deduplicate(first, trial.key)), True)
            for statement in short_lock_timeout(second.get_bind().dialect):
                second.execute(sa.text(statement))
            try:
                _claim(deduplicate(second, trial.key))
            except DBAPIError as timeout:
                expect(trial.inbox.classifier.classify(timeout), Verdict.TRANSIENT)
            else:
                raise AssertionError("the second claim did not wait for the first")
            second.rollback()
            if first_commits:
                first.commit()
        with trial.sessions() as retry, retry.begin():
            return _claim(deduplicate(retry, trial.key))

    expect(trial.run(deliver), not first_commits)
    expect(len(trial.stored_rows()), 1)


def claim_twice(trial: Trial[_K], deduplicate: Deduplicate[_K]) -> None:
    """Check that a message is a duplicate within its own transaction."""

    def deliver() -> None:
        with trial.sessions() as session, session.begin():
            expect(_claim(deduplicate(session, trial.key)), True)
            expect(_claim(deduplicate(session, trial.key)), False)

    trial.run(deliver)
    expect(len(trial.stored_rows()), 1)


def commit_after_failed_block(trial: Trial[_K], deduplicate: Deduplicate[_K]) -> None:
    """Check that a commit inside the block is rejected, and leaves no marker."""

    def commit_inside(session: Session) -> None:
        with deduplicate(session, trial.key):
            session.commit()

    def deliver() -> None:
        with trial.sessions() as session:
            with expect_error(AtomicityError, "was called before"):
                commit_inside(session)
            session.commit()

    trial.run(deliver)
    trial.expect_rows()


def _claim(block: Deduplication) -> bool:
    with block as is_new:
        return is_new
