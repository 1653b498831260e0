"""Recognizes the errors that an application's handle_error listener has replaced."""

from ..claims.errors import AtomicityError
from ..support.error_causes import find_cause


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
