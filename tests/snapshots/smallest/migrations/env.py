"""Alembic environment, created by `inboxgen new --init-alembic`. You may edit it."""

from __future__ import annotations

import io
import os
import re
import sys
from configparser import InterpolationError
from logging.config import fileConfig

from alembic import context
from alembic.util import CommandError
from sqlalchemy import URL, Connection, create_engine, make_url
from sqlalchemy.exc import ArgumentError, NoSuchModuleError
from sqlalchemy.pool import NullPool

from smallest_inbox.models import Base

# Add the metadata of your own tables here: [Base.metadata, ...].
target_metadata = [Base.metadata]


def database_url() -> URL:
    """Read the URL from `-x url=...`, DATABASE_URL or alembic.ini, in that order."""
    # Each `from None` suppresses an error that may contain the password.
    try:
        url = (
            context.get_x_argument(as_dictionary=True).get("url")
            or os.environ.get("DATABASE_URL")
            or context.config.get_main_option("sqlalchemy.url")
        )
    except InterpolationError:
        raise CommandError("In alembic.ini, write each % of the URL as %%") from None
    if not url:
        raise CommandError(
            "No database URL. Pass `alembic -x url=...`, set DATABASE_URL, "
            "or set sqlalchemy.url in alembic.ini"
        )
    # The driver would look up the rest of such a password as a host.
    unescaped_at = r"[^/]*//[^:/]*:[^@]*@(?=.+@)(?!@?[^@/?]*(/[^:/?]*)?(\?[^@=]*=|$))"
    if re.match(unescaped_at, url) and not context.is_offline_mode():
        raise CommandError("Write an @ in the database URL's password as %40")
    try:
        parsed = make_url(re.sub(r"^postgres\b", "postgresql", url))
        parsed.get_dialect()
    except NoSuchModuleError:
        scheme = url.partition(":")[0]
        raise CommandError(f"Unknown database or driver in {scheme}://") from None
    except (ArgumentError, ValueError):
        raise CommandError(
            "The database URL is not of the form driver://user@host/database"
        ) from None
    # The driver would quote a password that has become part of the host, for example.
    misplaced_password = (
        r"(?i)(?!sqlite)[\w+]+://(?:"
        r"[^:/]*(:\d+/[^@]*)?[?&]password=[^@&]*@[^/]*$"
        r"|(?>([^:/]*:[^@]*@)?)"
        r"([^?]*[&;, ]"
        r"|[^?]*\?(.*&)?(user|host|port|dbname|ssl|sslmode|charset|connect_timeout)="
        r"[^&]*[?;, ])"
        r"\w*(password|pwd)=)"
    )
    if re.match(misplaced_password, url) and not context.is_offline_mode():
        raise CommandError(
            "The database URL has a password setting outside its query. Start the "
            "query with ?, separate its settings with &, and write an @ as %40"
        )
    return parsed


def run_offline() -> None:
    """Print the SQL instead of executing it: `alembic upgrade head --sql`."""
    stdout = sys.stdout
    if isinstance(stdout, io.TextIOWrapper):
        # Windows would write a redirected script in its code page.
        stdout.reconfigure(encoding="utf-8")
    context.configure(
        url=database_url(),
        target_metadata=target_metadata,
        literal_binds=True,
        dialect_opts={"paramstyle": "named"},
    )
    with context.begin_transaction():
        context.run_migrations()


def run_migrations(connection: Connection) -> None:
    """Run the revisions on `connection`."""
    context.configure(
        connection=connection,
        target_metadata=target_metadata,
        # Release each revision's locks before the next one starts. Do not set this
        # offline: after an error, psql would go on and commit the next revision
        # without recording it, and a retry would repeat that revision.
        transaction_per_migration=True,
    )
    with context.begin_transaction():
        context.run_migrations()


def run_online() -> None:
    """Connect to the database and run the migrations."""
    url = database_url()
    if url.get_dialect().is_async and "async_fallback" not in url.query:
        raise CommandError(f"Use a synchronous driver instead of {url.drivername}")
    engine = create_engine(url, poolclass=NullPool)
    with engine.connect() as connection:
        run_migrations(connection)


if context.config.config_file_name is not None:
    fileConfig(context.config.config_file_name, disable_existing_loggers=False)

if context.is_offline_mode():
    run_offline()
else:
    run_online()
