"""Render the classifier of an inbox as an importable package."""

from collections.abc import Iterable
from datetime import timedelta
from pathlib import Path, PurePosixPath
from typing import Any

from inboxgen.model import (
    Api,
    Consumer,
    Dialect,
    Inbox,
    KeyColumn,
    KeyType,
    Kind,
    Migrations,
    Naming,
    Retention,
    Table,
    Uniqueness,
)
from inboxgen.runtime.claims.classifier import Classifier
from inboxgen.targets.package import shared_context
from inboxgen.targets.package.classifier import ClassifierContext
from inboxgen.targets.package.core import core_files
from inboxgen.targets.rendering.render import render

DRIVERS = {
    "postgresql": ("psycopg", "psycopg2", "pg8000", "asyncpg"),
    "sqlite": ("sqlite3", "aiosqlite"),
    "mysql": ("pymysql", "mysqlclient", "mysql-connector", "mariadb", "aiomysql", "asyncmy"),
    "mariadb": ("pymysql", "mysqlclient", "mysql-connector", "mariadb", "aiomysql", "asyncmy"),
    "mssql": ("pyodbc", "aioodbc", "pymssql", "mssql-python"),
}
MODULES = {"postgresql": "postgresql", "sqlite": "sqlite", "mysql": "mysql", "mariadb": "mysql", "mssql": "mssql"}


def make_inbox(
    dialects: Iterable[str] = tuple(DRIVERS),
    drivers: Iterable[str] | None = None,
    *,
    table: str = "inbox",
    dedup_key: str = "uq_inbox_message_id_consumer",
    schema: str | None = None,
    per_tenant: bool = False,
) -> Inbox:
    """Build an inbox with a UUID key, by default for every dialect and driver."""
    dialects = tuple(dialects)
    if drivers is None:
        drivers = dict.fromkeys(driver for dialect in dialects for driver in DRIVERS[dialect])
    return Inbox(
        name="orders",
        spec_path="orders.yaml",
        dialects=tuple(map(Dialect, dialects)),
        drivers=tuple(drivers),
        uniqueness=Uniqueness.INDEX,
        naming=Naming.SNAKE_CASE,
        api=Api.SYNC,
        key=(KeyColumn("message_id", "message_id", KeyType(Kind.UUID)),),
        consumer_type=KeyType(Kind.STRING, 200),
        table=Table(
            name=table,
            id="id",
            consumer="consumer",
            received_at="received_at",
            processed_at="processed_at",
            primary_key=f"pk_{table}",
            dedup_key=dedup_key,
            schema=schema,
            per_tenant=per_tenant,
        ),
        consumers=(Consumer("credit", "credit", "credit"),),
        messages=(),
        package=PurePosixPath("orders_inbox"),
        python=(3, 11),
        migrations=Migrations(),
        retention=Retention(timedelta(days=14), "14d"),
    )


def wiring(inbox: Inbox) -> str:
    """Return the generated classifier.py."""
    return render("package/classifier.py.j2", ClassifierContext(inbox), **shared_context(inbox))


def classifier_of(inbox: Inbox) -> Classifier:
    """Run the generated classifier.py against inboxgen's own runtime, instead of a copy."""
    names: dict[str, Any] = {}
    exec(wiring(inbox).replace("from ._core", "from inboxgen.runtime"), names)
    return names["CLASSIFIER"]


def sources(inbox: Inbox) -> dict[str, str]:
    """Return classifier.py and the runtime modules that it imports, by path inside the package."""
    files = {"classifier.py": wiring(inbox)}
    return files | core_files(files)


def write(folder: Path, files: dict[str, str]) -> Path:
    """Write a package, including its __init__.py, and return `folder`."""
    for path, text in {"__init__.py": "", **files}.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text, encoding="utf-8")
    return folder
