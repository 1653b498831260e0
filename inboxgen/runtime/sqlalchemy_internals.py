"""The private SQLAlchemy names that every inbox uses. No guarantee depends on them."""

from sqlalchemy import Engine


def discard_connections(engine: Engine) -> None:
    """Make the pool replace each of its present connections at its next checkout."""
    # SQLAlchemy calls this private method after a disconnect. dispose() is only the
    # fallback: it abandons the connections that are in use, and would do so again for
    # each failed delivery, until the server has none left.
    if invalidate := getattr(engine.pool, "_invalidate", None):
        invalidate(None)
    else:
        engine.dispose(close=False)


def has_binds(session: object) -> bool:
    """Return whether a session has `binds`. This only improves an error message."""
    # The attribute is private in SQLAlchemy 2.0.
    return any(vars(session).get(name) for name in ("binds", "_Session__binds"))
