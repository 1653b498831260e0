"""Imports that the fork server does once, so that the thousands of processes forked from it start quickly."""

import gc
from importlib import import_module

MODULES = (
    "alembic.autogenerate",
    "alembic.config",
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
    "tests.support.forks",
    "tests.databases.migrations.writer",
)

for module in MODULES:
    import_module(module)

# Otherwise a garbage collection in a child visits, and therefore copies, every page of the parent.
gc.freeze()
