"""Alembic environment, created by `inboxgen new`. You may edit it."""

from __future__ import annotations

import io
import logging
import os
import re
import sys
from configparser import InterpolationError
from logging.config import fileConfig

from alembic import context
from alembic.config import Config
from alembic.util import CommandError
from sqlalchemy import URL, Connection, create_engine, make_url
from sqlalchemy.exc import ArgumentError, NoSuchModuleError
from sqlalchemy.pool import NullPool

from schema_inbox.models import with_inbox

# For autogenerate to follow your own models, import them above, and pass their
# metadata, as in with_inbox(Base.metadata).
target_metadata = with_inbox([])


def include_object(
    item: object, _name: object, kind: str, is_reflected: bool, model: object
) -> bool:
    """Keep each table that has no model. To drop one, write op.drop_table() by hand.

    Without this hook, autogenerate drops each table whose model is not imported.
    """
    if kind == "table" and is_reflected and model is None:
        logging.getLogger("alembic.env").info("No model, so keeping table '%s'", item)
        return False
    return True


def include_name(name: str | None, type_: str, parent_names: object) -> bool:
    """Limit autogenerate to the default schema and the inbox's schema."""
    return type_ != "schema" or name in (None, "messaging")


def callers_url() -> str | None:
    """Return the URL that a program, such as a test, has set with set_main_option()."""
    config = context.config
    section = config.config_ini_section
    current, saved = (
        source.file_config.get(section, "sqlalchemy.url", raw=True, fallback=None)
        for source in (config, Config(config.config_file_name))
    )
    return None if current == saved else config.get_main_option("sqlalchemy.url")


def database_url() -> URL:
    """Use `-x url=...`, the caller's URL, or else DATABASE_URL or the ini file's."""
    # Each `from None` suppresses an error that may contain the password.
    try:
        url = context.get_x_argument(as_dictionary=True).get("url", callers_url())
        if url is None:
            variable = os.environ.get("DATABASE_URL")
            url = context.config.get_main_option("sqlalchemy.url") or variable
            if variable and url != variable:  # A guess could empty the wrong database.
                raise CommandError(
                    "DATABASE_URL differs from the ini file's sqlalchemy.url. "
                    "Remove one of them, or pass `alembic -x url=...`"
                )
    except InterpolationError:
        raise CommandError(
            "Invalid % in the ini file's sqlalchemy.url. Write a literal % as %%. "
            "To use the environment, remove the setting and set DATABASE_URL"
        ) from None
    if not url:
        raise CommandError(
            "No database URL. Pass `alembic -x url=...`, set DATABASE_URL, "
            "or set sqlalchemy.url in alembic.ini"
        )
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
    if may_expose_password(url) and not context.is_offline_mode():
        raise CommandError(
            "The database URL has a stray @ or password setting. Start its query "
            "with ? and separate settings with &. In a password, name or value, "
            "write @ as %40 and = as %3D"
        )
    return parsed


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
        include_object=include_object,
        # Release each revision's locks before the next one starts. Do not set this
        # offline: after an error, psql would go on and commit the next revision
        # without recording it, and a retry would repeat that revision.
        transaction_per_migration=True,
        include_schemas=True,
        include_name=include_name,
    )
    with context.begin_transaction():
        context.run_migrations()


def run_online() -> None:
    """Connect to the database and run the migrations."""
    # A program may pass its connection. pytest-alembic passes an engine instead.
    given = context.config.attributes.get("connection")
    if isinstance(given, Connection):
        was_idle = not given.in_transaction()
        run_migrations(given)
        if was_idle:  # Alembic leaves its transaction open if no revision has run.
            given.commit()
        return
    url = given.engine.url if given else database_url()
    if url.get_dialect().is_async and "async_fallback" not in url.query:
        raise CommandError(f"Use a synchronous driver instead of {url.drivername}")
    engine = given or create_engine(url, poolclass=NullPool)
    with engine.connect() as connection:
        run_migrations(connection)


# A program that calls Alembic keeps its own logging.
sets_logging = context.config.cmd_opts or not logging.root.handlers
if context.config.config_file_name is not None and sets_logging:
    fileConfig(context.config.config_file_name, disable_existing_loggers=False)

if context.is_offline_mode():
    run_offline()
else:
    run_online()
