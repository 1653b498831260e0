"""Recognizes a missing connection by the functions of SQLAlchemy in a traceback.

If SQLAlchemy renames one, only the verdict changes. No message is acknowledged for it.
"""

from itertools import pairwise

from sqlalchemy import exc

from . import raised_through


def failed_to_connect(error: BaseException) -> bool:
    """Detect an error from Pool.connect(), such as a listener's failed token fetch.

    SQLAlchemy wraps only the driver's errors, so the traceback is the only evidence.
    A `checkout` listener already has its connection. It can fail for one message
    forever, as for an unknown tenant.
    """
    frames = raised_through(error)
    is_from_checkout_listener = any(
        caller == "_checkout" and module.startswith("sqlalchemy.event.")
        for (_, caller), (module, _) in pairwise(frames)
    )
    return not is_from_checkout_listener and any(
        module.startswith("sqlalchemy.pool.") and function == "connect"
        for module, function in frames
    )


def follows_disconnect(error: BaseException) -> bool:
    """Detect the use of a transaction whose lost connection the application caught."""
    return isinstance(error, exc.PendingRollbackError) and any(
        function == "_revalidate_connection" for _, function in raised_through(error)
    )
