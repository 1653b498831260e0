"""Leaves a server that a failover has made read-only.

Its connections stay open, so a pool would keep using them after the database's address
has moved to the new primary.
"""

from collections.abc import Generator
from contextlib import contextmanager

from sqlalchemy import Engine

from ..inbox.definition import InboxDefinition
from ..support.error_causes import is_read_only
from ..support.optional_internals import discard_connections


@contextmanager
def leaving_read_only_server(
    inbox: InboxDefinition, engine: Engine
) -> Generator[None, None, None]:
    """Discard the connections if the block, which uses only `engine`, cannot write."""
    try:
        yield
    except Exception as error:
        if is_read_only(inbox.classifier, error):
            discard_connections(engine)
        raise
