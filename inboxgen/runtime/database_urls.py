"""Checks a database URL before a driver sees it. No error here quotes the password."""

import re

from sqlalchemy import Engine, exc, make_url

# SQLAlchemy ends a password at its first @, and a driver would look up the rest as a
# host. So if another @ follows, that rest must read as host/database?name=value.
# The generated env.py and the standalone test have a copy of this pattern.
UNESCAPED_AT = re.compile(
    r"[^/]*//[^:/]*:[^@]*@"  # up to the end of the password
    r"(?=.+@)(?!"
    r"@?[^@/?]*"  # a host, or the @name of an abstract socket
    r"(/[^:/?]*)?"  # a database
    r"(\?[^@=]*=|$))"  # a query
)
# A password setting that SQLAlchemy has read as part of something else, such as the
# host. A driver would look that up, or quote it. The generated env.py has a copy.
MISPLACED_PASSWORD = re.compile(r"(?i)[?&;, ]\w*(password|pwd)=")
# The values of these settings are whole connection strings.
_CONNECTION_STRINGS = ("conninfo", "dsn", "odbc_connect")
ESCAPE_AT = "the database URL has more than one @. Write an @ in the password as %40."
MISPLACED = (
    "the database URL has a password setting outside its query. Start the query with "
    "?, separate its settings with &, and write an @ in a value as %40."
)
MALFORMED = "the database URL is not of the form dialect+driver://user@host/database"


class UnusableURL(Exception):
    """The database URL must be corrected."""


def checked_url(url: str) -> str:
    """Return the URL as SQLAlchemy expects it, or raise UnusableURL."""
    if UNESCAPED_AT.match(url):
        raise UnusableURL(ESCAPE_AT)
    try:
        parsed = make_url(url)
    except (exc.ArgumentError, ValueError):
        raise UnusableURL(MALFORMED) from None
    parts = tuple(parsed.difference_update_query(_CONNECTION_STRINGS))
    if MISPLACED_PASSWORD.search(str(parts)):
        raise UnusableURL(MISPLACED)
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
