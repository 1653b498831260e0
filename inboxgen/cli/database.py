"""Connect to the database of a `--url` option, and report failures without the password."""

import asyncio
import os
import re
from collections.abc import Callable
from pathlib import Path

import click
import sqlalchemy as sa
from sqlalchemy import exc

from inboxgen.dialects.drivers import DRIVERS
from inboxgen.model import Dialect
from inboxgen.runtime.engines.urls import UnusableURL, checked_url
from inboxgen.runtime.support.shell import quote

_CONNECT_SECONDS = 10
# The drivers that would otherwise wait minutes for a host that does not answer.
_WITH_CONNECT_TIMEOUT = ("psycopg", "psycopg2", "mysqldb")
# Under its own name, each of these drivers needs libpq or a compiler, or is another distribution.
_REQUIREMENTS = {
    "psycopg": "psycopg[binary]",
    "psycopg2": "psycopg2-binary",
    "mysql-connector": "mysql-connector-python",
}
_SECRET_PARAMETER = re.compile(r"pass|pwd|secret|token|odbc_connect|dsn|conninfo", re.IGNORECASE)


class DatabaseError(click.ClickException):
    """The database cannot be opened or queried (exit code 2)."""


def with_connection[T](url_text: str, work: Callable[[sa.Connection], T]) -> T:
    """Call `work` with a connection, also for an async driver, and roll back what it has not committed.

    Raises DatabaseError for an unusable URL, and for a database error that `work` does not handle.
    """
    url = _with_installed_driver(_parse(url_text))
    _require_sqlite_file(url)
    if url.get_driver_name() in _WITH_CONNECT_TIMEOUT and "connect_timeout" not in url.query:
        url = url.update_query_dict({"connect_timeout": str(_CONNECT_SECONDS)})
    if url.get_dialect().is_async:
        try:
            import greenlet  # type: ignore[import-untyped, unused-ignore]  # noqa: F401
        except ImportError:
            problem = f"{url.drivername} needs greenlet, unlike a synchronous driver."
            raise DatabaseError(f"{problem}\n{_how_to_install('greenlet')}") from None
        # psycopg cannot use the default event loop of Windows.
        needs_selector = os.name == "nt" and url.get_dialect().driver == "psycopg"
        loop_factory = asyncio.SelectorEventLoop if needs_selector else None
        with asyncio.Runner(loop_factory=loop_factory) as runner:
            result: T = runner.run(sa.util.greenlet_spawn(_connect_and_run, url, work))
        return result
    return _connect_and_run(url, work)


def dialect_of(connection: sa.Connection) -> Dialect:
    """Return the server's dialect. A mysql:// URL can connect to MariaDB."""
    is_mariadb = getattr(connection.dialect, "is_mariadb", False)
    return Dialect.MARIADB if is_mariadb else Dialect(connection.dialect.name)


def driver_message(error: Exception, url: sa.URL) -> str:
    """Return the driver's message on one line, without the secrets of `url`."""
    message = str(getattr(error, "orig", None) or error) or type(error).__name__
    secrets = [url.password or ""]
    for name, values in url.normalized_query.items():
        if _SECRET_PARAMETER.search(name):
            secrets += values
    for secret in filter(None, secrets):
        message = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", "***", message)
    return " ".join(message.split())


def _connect_and_run[T](url: sa.URL, work: Callable[[sa.Connection], T]) -> T:
    # The query string is omitted because it can hold a password too.
    shown = url.set(query={}).render_as_string(hide_password=True)
    try:
        connection = sa.create_engine(url, poolclass=sa.NullPool, hide_parameters=True).connect()
    except Exception as error:  # Drivers also raise TypeError, OSError and their own classes here.
        raise DatabaseError(
            f"cannot connect to {shown}: {driver_message(error, url)}\n"
            "Check the URL, and that the database is reachable."
        ) from None
    try:
        with connection:
            if connection.dialect.name == "mssql":
                # Neither a URL nor a login can limit lock waits there.
                connection.exec_driver_sql("SET LOCK_TIMEOUT 30000")
                connection.commit()
            return work(connection)
    except (exc.DBAPIError, exc.UnreflectableTableError) as error:
        raise DatabaseError(
            f"a query on {shown} failed: {driver_message(error, url)}\n"
            "Check that the table exists and that the database user has the SELECT privilege on it."
        ) from None


def _parse(text: str) -> sa.URL:
    try:
        url = sa.make_url(checked_url(text.strip()))
    except UnusableURL as error:
        raise DatabaseError(str(error)) from None
    if url.get_backend_name() not in list(Dialect):
        raise DatabaseError(f"{url.get_backend_name()} is not supported. Use a URL for {', '.join(Dialect)}.")
    return url


def _with_installed_driver(url: sa.URL) -> sa.URL:
    """Check the URL's driver, or choose an installed one if the URL names none."""
    dialect = Dialect(url.get_backend_name())
    packages = {driver.urls[dialect]: driver.name for driver in DRIVERS.values() if dialect in driver.dialects}
    schemes = [url.drivername] if "+" in url.drivername else list(packages)
    reasons = []
    for scheme in schemes:
        candidate = url.set(drivername=scheme)
        try:
            candidate.get_dialect().import_dbapi()
        except (ImportError, ValueError, exc.NoSuchModuleError) as error:
            reasons.append(driver_message(error, url))
        else:
            return candidate
    if schemes[0] not in packages:
        raise DatabaseError(f"unknown driver in {url.drivername}://. Use one of {', '.join(packages)}.")
    name = packages[schemes[0]]
    fix = _how_to_install(_REQUIREMENTS.get(name, name))
    if name == "sqlite3":
        fix = "Run inboxgen on a Python that was built with SQLite."
    raise DatabaseError(f"cannot load a driver for {url.drivername}://: {reasons[0]}\n{fix}")


def _how_to_install(requirement: str) -> str:
    argument = quote(requirement)
    return (
        "Add it to inboxgen's own environment, in the way that you installed inboxgen:\n"
        f"  with uv: repeat your `uv tool install` or `uvx` command, adding `--with {argument}`\n"
        f"  with pipx: pipx inject inboxgen {argument}\n"
        f"  with pip: pip install {argument}"
    )


def _require_sqlite_file(url: sa.URL) -> None:
    """Reject a missing file, which SQLite would create."""
    if url.get_backend_name() != Dialect.SQLITE:
        return
    file = (url.database or "").removeprefix("file:")
    if not Path(file).is_file():
        raise DatabaseError(f"the SQLite file {file!r} does not exist. Use sqlite:///relative or sqlite:////absolute.")
