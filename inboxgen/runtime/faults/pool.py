"""Recognizes a missing connection by the functions of SQLAlchemy in a traceback."""

from itertools import pairwise

from sqlalchemy import exc

from ..sqlalchemy_internals import CHECKOUT_FUNCTION, RECONNECT_FUNCTION
from . import raised_through


def failed_to_connect(error: BaseException) -> bool:
    """Detect an error from Pool.connect(), such as a listener's failed token fetch.

    SQLAlchemy wraps only the driver's errors, so the traceback is the only evidence.
    A `checkout` listener already has its connection. It can fail for one message
    forever, as for an unknown tenant.
    """
    frames = raised_through(error)
    is_from_checkout_listener = any(
        caller == CHECKOUT_FUNCTION and module.startswith("sqlalchemy.event.")
        for (_, caller), (module, _) in pairwise(frames)
    )
    return not is_from_checkout_listener and any(
        module.startswith("sqlalchemy.pool.") and function == "connect"
        for module, function in frames
    )


def follows_disconnect(error: BaseException) -> bool:
    """Detect the use of a transaction whose lost connection the application caught."""
    return isinstance(error, exc.PendingRollbackError) and any(
        function == RECONNECT_FUNCTION for _, function in raised_through(error)
    )
