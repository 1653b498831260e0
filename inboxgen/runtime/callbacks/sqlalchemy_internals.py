"""Reads the private SQLAlchemy attributes that `after_commit` needs.

The public alternatives may connect, which a plain function cannot do with an
AsyncSession.
"""

from functools import partial
from typing import Any

from sqlalchemy import Connection, Engine
from sqlalchemy.engine.default import DefaultDialect
from sqlalchemy.orm import Session, SessionTransaction

from ..private_names import require_names

_require = partial(
    require_names, library="SQLAlchemy", purpose="run callbacks only after a commit"
)
_require(SessionTransaction, "_connections")
_require(DefaultDialect(), "_on_connect_isolation_level")


def open_connections(session: Session) -> dict[Engine | Connection, tuple[Any, ...]]:
    """Return each bind's connection, its transaction, and whether to commit that."""
    root: Any = session.get_transaction()
    return root._connections if root else {}


def configured_isolation_level(bind: Engine | Connection) -> object:
    """Return the level from the execution options or create_engine(), if any."""
    default = getattr(bind.dialect, "_on_connect_isolation_level", None)
    return bind.get_execution_options().get("isolation_level", default)
