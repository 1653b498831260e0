"""Recovers an asyncpg engine after DEALLOCATE ALL or DISCARD ALL.

Neither asyncpg nor SQLAlchemy notices that the server has dropped a cached statement,
so each later use fails. New connections alone would not help for long, because a pool's
reset drops the statements again. The engine therefore also stops caching them.
"""

import re
from logging import Logger
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

from sqlalchemy import Dialect, Engine, event

_INVALID_STATEMENT_NAME = "26000"
_NAMES_A_STATEMENT = re.compile(r"(?i)\b(?:EXECUTE|DEALLOCATE)\b")
# Each engine has its own instance of the dialect.
_watched: WeakKeyDictionary[Dialect, Logger] = WeakKeyDictionary()
_affected: WeakSet[Dialect] = WeakSet()


def watch_asyncpg() -> None:
    """Listen on every engine, which `watch_for_lost_statements` then narrows."""
    event.listen(Engine, "handle_error", _on_error)
    event.listen(Engine, "do_connect", _on_connect)


def watch_for_lost_statements(dialect: Dialect, log: Logger) -> None:
    """Turn recovery on for a delivery's engine. Other engines are left alone."""
    _watched[dialect] = log


def has_lost_statements(dialect: Dialect) -> bool:
    """Return whether the engine must no longer cache statements."""
    return dialect in _affected


def _on_error(context: Any) -> None:
    log = _watched.get(context.dialect)
    if log is None or not _is_lost_statement(context):
        return
    context.is_disconnect = True  # the pool then replaces all of its connections
    if not has_lost_statements(context.dialect):
        _affected.add(context.dialect)
        log.warning(
            "The server has dropped a prepared statement, so this engine stops caching "
            "them. Check for DEALLOCATE ALL, DISCARD ALL or a transaction pooler."
        )


def _is_lost_statement(context: Any) -> bool:
    error = context.original_exception.__cause__  # asyncpg's, which SQLAlchemy adapts
    if getattr(error, "sqlstate", None) != _INVALID_STATEMENT_NAME:
        return False
    # The application's SQL can name a missing statement too, and handle the error.
    is_in_function = error.context is not None
    return not (is_in_function or _NAMES_A_STATEMENT.search(context.statement or ""))


def _on_connect(dialect: Dialect, _record: object, _args: object, options: Any) -> None:
    if has_lost_statements(dialect):
        options.update(statement_cache_size=0, prepared_statement_cache_size=0)
