"""Stops a worker or relay at startup if its broker client lacks a private name."""

from ..claims.sqlalchemy_internals import UnsupportedLibrary, require_names
from ..deliveries.decisions import Unusable


def require_client_names(
    owner: object, *names: str, library: str, purpose: str
) -> None:
    """Like `require_names`, but raise Unusable, which is not retried as an outage."""
    try:
        require_names(owner, *names, library=library, purpose=purpose)
    except UnsupportedLibrary as error:
        raise Unusable(str(error)) from None
