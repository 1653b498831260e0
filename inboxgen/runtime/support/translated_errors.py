"""Recognizes the errors that an application's handle_error listener has replaced."""

from sqlalchemy import Dialect, exc

from ..core.errors import AtomicityError
from .error_causes import find_cause


def is_database_error(error: BaseException, dialect: Dialect) -> bool:
    """Detect a DBAPIError, or the exception that has taken its place."""
    if isinstance(error, AtomicityError):
        return False
    driver_error = find_cause(error, dialect.loaded_dbapi.Error)
    return isinstance(error, exc.DBAPIError) or driver_error is not None


def raise_hidden_violation(error: BaseException) -> None:
    """Raise AtomicityError if `error` has taken the place of one.

    The marker may have been committed without its effect. After any other error, the
    message would be retried, and then acknowledged as a duplicate.
    """
    if not isinstance(error, Exception):
        return  # an exit or a cancellation must continue
    violation = find_cause(error, AtomicityError)
    if violation is None or violation is error or violation.misconfigured:
        return
    # Raising `violation` itself would make the chain of exceptions a cycle.
    restored = AtomicityError(*violation.args)
    raise restored.with_traceback(error.__traceback__) from error
