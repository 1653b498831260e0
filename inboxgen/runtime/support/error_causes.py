"""What the runtime asks about an error and its causes, beyond its verdict."""

from typing import TypeVar

from sqlalchemy import exc

from ..claims.classifier import Classifier, Fault, causes

_E = TypeVar("_E", bound=BaseException)


def is_timeout_or_conflict(classifier: Classifier, error: BaseException) -> bool:
    """Detect a handler's statement that timed out, deadlocked or did not serialize.

    A statement that exceeds its limit on sort memory or temporary files counts too.
    Unlike an outage, such a transient error can recur forever for one message.
    """
    for cause in causes(error):
        if isinstance(cause, exc.DBAPIError) and classifier.is_own(
            cause.statement or ""
        ):
            return False
        for database in classifier.databases:
            if database.exceeds_statement_limit(cause):
                return True
    return classifier.diagnose(error) in (Fault.LOCK_WAIT, Fault.RETRY)


def is_read_only(classifier: Classifier, error: BaseException) -> bool:
    """Detect a write that failed because the server or transaction is read-only."""
    return any(
        database.is_read_only(cause)
        for cause in causes(error)
        for database in classifier.databases
    )


def is_disconnect(error: BaseException) -> bool:
    """Detect the loss of an open connection, as opposed to a failure to connect."""
    return any(
        isinstance(cause, exc.DBAPIError) and cause.connection_invalidated
        for cause in causes(error)
    )


def find_cause(error: BaseException, kind: type[_E]) -> _E | None:
    """Return `error` or the first of its causes that is an instance of `kind`.

    A handle_error listener can replace any exception, which then becomes the cause.
    """
    return next((cause for cause in causes(error) if isinstance(cause, kind)), None)
