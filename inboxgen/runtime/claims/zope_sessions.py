"""Supports sessions whose transactions zope.sqlalchemy manages."""

import sys
from typing import Any

from sqlalchemy.orm import Session


def mark_changed_for_zope(session: Session) -> None:
    """Make zope.sqlalchemy commit the session. It notices only the ORM's writes."""
    if zope := sys.modules.get("zope.sqlalchemy"):
        dispatch: Any = session.dispatch
        for listener in dispatch.after_flush:
            events: Any = getattr(listener, "__self__", None)
            if isinstance(events, zope.ZopeTransactionEvents):
                events.mark_changed(session)
