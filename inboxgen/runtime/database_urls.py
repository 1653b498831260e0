"""Checks a database URL before a driver sees it. No error here quotes the password."""

import re

from sqlalchemy import Engine, exc, make_url

# SQLAlchemy ends a password at its first @, and a driver would look up the rest as a
# host. So if another @ follows, that rest must read as host/database?name=value.
UNESCAPED_AT = re.compile(
    r"[^/]*//[^:/]*:[^@]*@"  # up to the end of the password
    r"(?=.+@)(?!"
    r"@?[^@/?]*"  # a host, or the @name of an abstract socket
    r"(/[^:/?]*)?"  # a database
    r"(\?[^@=]*=|$))"  # a query
)
# A password setting that SQLAlchemy would read as part of a name or a keyword, which a
# driver would look up or quote. Passwords, paths, SQL and connection strings can
# contain the same text, so they are not searched.
MISPLACED_PASSWORD = re.compile(
    r"(?i)(?!sqlite)[\w+]+://(?:"
    r"[^:/]*(:\d+/[^@]*)?[?&]password=[^@&]*@[^/]*$"  # an @ in the query's password
    r"|(?>([^:/]*:[^@]*@)?)"  # Skip the user and the password.
    r"([^?]*[&;, ]"  # in the host or the database's name
    r"|[^?]*\?(.*&)?(user|host|port|dbname|ssl|sslmode|charset|connect_timeout)="
    r"[^&]*[?;, ])"  # in a setting that is not free text
    r"\w*(password|pwd)=)"
)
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
        make_url(url)
    except (exc.ArgumentError, ValueError):
        raise UnusableURL(MALFORMED) from None
    if MISPLACED_PASSWORD.match(url):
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
