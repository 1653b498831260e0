"""Imports that the fork server does once, so that the thousands of processes forked from it start quickly."""

import gc
from importlib import import_module

from tests.support.forks import alembic_command_line

MODULES = (
    "alembic.autogenerate",
    "concurrent.futures.thread",
    "encodings.idna",
    "flask.testing",
    "logging.config",
    "multiprocessing.popen_forkserver",
    "pkgutil",
    "psycopg",
    "pymysql",
    "pytest",
    "sqlalchemy.dialects.mssql",
    "sqlalchemy.dialects.mysql.mariadb",
    "sqlalchemy.dialects.postgresql",
    "sqlalchemy.dialects.sqlite",
    "sqlalchemy.ext.asyncio",
    "sqlalchemy.orm",
    "sqlite3",
    "tests.support.mysql_tls",
    "tests.databases.migrations.writer",
)
# Every copy of the runtime then finds its patterns in the cache of `re`. These modules register no listener.
WITH_LARGE_PATTERNS = (
    "inboxgen.runtime.claims.classifier",
    "inboxgen.runtime.claims.postgresql",
    "inboxgen.runtime.services.write_log",
)

for module in (*MODULES, *WITH_LARGE_PATTERNS):
    import_module(module)
alembic_command_line()

# Otherwise a garbage collection in a child visits, and therefore copies, every page of the parent.
gc.freeze()
