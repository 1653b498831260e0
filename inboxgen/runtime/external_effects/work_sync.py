# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Claims a message, runs its handler, and marks the message as done."""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import TypeVar

from sqlalchemy.exc import DBAPIError

from ..claims.other_sessions import OtherSessions
from ..claims.request_session import reserve
from ..inbox.definition import Codec
from ..inbox.outcomes import Report
from ..sessions.factories_sync import own_scope
from ..sessions.flavor_sync import IS_ASYNC
from ..support.text import describe
from .attempt_sync import Attempt
from .completion_sync import Completion, complete, pass_through
from .effects import reject_deferred_work
from .lease_sync import BaseClaim, Lease

_C = TypeVar("_C", bound=BaseClaim)
_M = TypeVar("_M")
_R = TypeVar("_R")


def claim_and_work(
    claim: _C,
    message: _M,
    handler: Callable[[_M, _C], _R],
    *,
    codec: Codec[_R] | None = None,
    before_work: Callable[[], None] | None = None,
    complete_with: Callable[[Completion], Completion] | None = None,
) -> Report[_R]:
    """Acquire `claim`, run `handler`, and mark the message as done.

    The handler does not run if the message is done, parked or claimed by another
    worker. `before_work` runs just before it, and `complete_with` adds work to the last
    transaction. Errors from the handler and from the database propagate. Do not
    acknowledge the message after an error.
    """
    lease = claim.lease
    attempt = Attempt(claim)
    report = attempt.acquire()
    if report.status == "duplicate" and codec:  # return the stored result
        return lease.marking(codec).find() or Report("duplicate")
    if report.status != "processed":
        return Report(report.status, retry_after=report.retry_after)
    has_begun = False
    try:
        if before_work:
            before_work()
        has_begun = True
        with own_scope(lease.scoped), _ending_reads(lease):
            result = handler(message, claim)
        reject_deferred_work(result, is_async=IS_ASYNC)
    except Exception as error:
        attempt.release(error, has_begun=has_begun)
        raise
    except BaseException as error:
        # After a cancellation or a signal, the lease expires by itself.
        attempt.note_unreleased(error)
        raise
    completion = complete_with(pass_through) if complete_with else pass_through
    try:
        return complete(lease, result, codec, completion)
    except BaseException as error:
        attempt.note_unreleased(error)
        raise


@contextmanager
def _ending_reads(lease: Lease) -> Generator[None, None, None]:
    """End a read-only transaction that the handler begins in the scoped session.

    It would hold its connection until the scope's next transactional delivery. If the
    application has a context, each delivery has a scope of its own.
    """
    inbox = lease.effects.inbox
    scoped = None if inbox.context else lease.scoped
    if scoped is None or (scoped.registry.has() and scoped().in_transaction()):
        yield
        return
    watch = OtherSessions(inbox, None, object(), is_async=IS_ASYNC)
    try:
        with watch:
            yield
    finally:
        if scoped.registry.has() and watch.have_uncommitted_writes():
            if transaction := scoped().get_transaction():
                reserve(transaction)  # They must not commit with another message.
                inbox.log.warning(
                    "an external handler left uncommitted writes in the scoped "
                    "session. Transactional deliveries in this scope fail until it "
                    "commits or rolls back. Commit in the handler."
                )
        elif scoped.registry.has():
            try:
                scoped.rollback()
            except DBAPIError as error:  # must not fail a finished effect
                inbox.log.warning("rollback failed: %s", describe(error))
