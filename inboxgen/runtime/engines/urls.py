"""Checks a database URL before a driver sees it. No error here quotes the password.

SQLAlchemy 2.0 does not decode a database's name or a SQLite path, so an @ or = cannot
be escaped there. Move such a name into the query, as in `?dbname=shop%40eu` for
psycopg, or rename the file.
"""

import re

from sqlalchemy import Engine, exc, make_url

AMBIGUOUS = (
    "the database URL has a stray @ or password setting. Start its query with ? and "
    "separate settings with &. In a password, name or value, write @ as %40 and = as "
    "%3D."
)
MALFORMED = (
    "the database URL is not of the form dialect+driver://user@host/database. "
    "Write an @ in the password as %40."
)


class UnusableURL(Exception):
    """The database URL must be corrected."""


# env.py and the standalone test have a copy of this function, and a test compares them.
def may_expose_password(text: str) -> bool:
    """Detect a stray `password=` or @ that could put a URL's password in an error."""
    url = make_url(text.replace("%", "%25"))  # An escaped character is no mistake.
    free_text = ("odbc_connect", "dsn", "conninfo", "options", "init_command")
    values = [value for key, value in url.query.items() if key not in free_text]
    parts = f"{url.username} {url.password} {url.host} {url.database} {values}".lower()
    if "password=" in parts or "passwd=" in parts or "pwd=" in parts:
        return True  # As in db/shop;password=pass
    # A second @ belongs in a user, an @abstract socket or a setting's value.
    allowed = f"{url.username} {(url.host or '')[:1]} {url.query.values()}"
    return url.password is not None and text.count("@") > 1 + allowed.count("@")


def checked_url(url: str) -> str:
    """Return the URL as SQLAlchemy expects it, or raise UnusableURL."""
    try:
        make_url(url)
        is_ambiguous = may_expose_password(url)
    except (exc.ArgumentError, ValueError):
        raise UnusableURL(MALFORMED) from None
    if is_ambiguous:
        raise UnusableURL(AMBIGUOUS)
    # Hosting platforms supply postgres://.
    return re.sub(r"^postgres\b", "postgresql", url)


def require_sync_driver(engine: Engine) -> None:
    """Raise UnusableURL if the engine's driver needs an event loop."""
    # With async_fallback, SQLAlchemy 2.0 runs the loop itself.
    if engine.dialect.is_async and "async_fallback" not in engine.url.query:
        raise UnusableURL(
            f"{engine.url.drivername} is async, but this inbox is not. "
            "Name a synchronous driver in the database URL."
        )
