"""Measure the claim's row count on each driver. Also runs as a subprocess under another SQLAlchemy version."""

import asyncio
import importlib
import json
import sys
from typing import Any
from uuid import UUID, uuid4

import sqlalchemy
from sqlalchemy import Connection, create_engine
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

# For each driver: the database, the URL scheme, and whether it is async.
DRIVERS = {
    "psycopg": ("postgresql", "postgresql+psycopg", False),
    "psycopg2": ("postgresql", "postgresql+psycopg2", False),
    "pg8000": ("postgresql", "postgresql+pg8000", False),
    "psycopg-async": ("postgresql", "postgresql+psycopg_async", True),
    "asyncpg": ("postgresql", "postgresql+asyncpg", True),
    "sqlite3": ("sqlite", "sqlite+pysqlite", False),
    "aiosqlite": ("sqlite", "sqlite+aiosqlite", True),
    "pymysql": ("mariadb", "mariadb+pymysql", False),
    "pymysql-as-mysql": ("mariadb", "mysql+pymysql", False),
    "mysqlclient": ("mariadb", "mariadb+mysqldb", False),
    "mysql-connector": ("mariadb", "mariadb+mysqlconnector", False),
    "mariadb": ("mariadb", "mariadb+mariadbconnector", False),
    "aiomysql": ("mariadb", "mariadb+aiomysql", True),
    "asyncmy": ("mariadb", "mariadb+asyncmy", True),
    "pymysql-on-mysql": ("mysql", "mysql+pymysql", False),
    "mysqlclient-on-mysql": ("mysql", "mysql+mysqldb", False),
    "mysql-connector-on-mysql": ("mysql", "mysql+mysqlconnector", False),
    "aiomysql-on-mysql": ("mysql", "mysql+aiomysql", True),
    "asyncmy-on-mysql": ("mysql", "mysql+asyncmy", True),
}
MODULES = {
    "psycopg-async": "psycopg",
    "mysqlclient": "MySQLdb",
    "mysql-connector": "mysql.connector",
    "pymysql-as-mysql": "pymysql",
    "pymysql-on-mysql": "pymysql",
    "mysqlclient-on-mysql": "MySQLdb",
    "mysql-connector-on-mysql": "mysql.connector",
    "aiomysql-on-mysql": "aiomysql",
    "asyncmy-on-mysql": "asyncmy",
}
NEW_THEN_AGAIN = [True, False]
NEW_THEN_VIOLATION = [True, "UNIQUE_OURS"]


def expected(on: str) -> list[object]:
    """Return whether each of two claims should count a row, and the outcomes of two deliveries."""
    return [*(NEW_THEN_VIOLATION if on in ("mariadb", "mysql") else NEW_THEN_AGAIN), "PROCESSED", "DUPLICATE"]


def measured(url: str, package: str, is_async: bool) -> list[object]:
    """Claim one message twice, and deliver another one twice."""
    made = importlib.import_module(package)
    make = uuid4 if made.MessageKey.__annotations__["message_id"] is UUID else lambda: str(uuid4())
    keys = [made.MessageKey(message_id=make()) for _ in range(2)]
    return asyncio.run(_await(url, made, *keys)) if is_async else _call(url, made, *keys)


def _claim(connection: Connection, package: Any, marker: dict[str, object]) -> bool:
    inbox = package.runtime.INBOX
    hold = importlib.import_module(f"{package.__name__}._core.claims.hold").hold_on(inbox, connection)
    return hold.claim(inbox, inbox.backend(connection.dialect).claim, marker)


def _call(url: str, package: Any, claimed: Any, delivered: Any) -> list[object]:
    engine = create_engine(url)
    found: list[object] = []
    marker = {**claimed.columns(), "consumer": "credit"}
    for _ in range(2):
        with engine.connect() as connection:
            try:
                found.append(_claim(connection, package, marker))
                connection.commit()
            except IntegrityError as error:
                found.append(package.classifier.CLASSIFIER.diagnose(error).name)
    for _ in range(2):
        handled = package.runtime.consume(sessionmaker(engine), "credit", delivered, None, lambda *_: None)
        found.append(handled.outcome.name)
    engine.dispose()
    return found


async def _await(url: str, package: Any, claimed: Any, delivered: Any) -> list[object]:
    engine = create_async_engine(url)
    found: list[object] = []
    marker = {**claimed.columns(), "consumer": "credit"}

    async def handle(*_: object) -> None:
        pass

    for _ in range(2):
        async with engine.connect() as connection:
            try:
                found.append(await connection.run_sync(_claim, package, marker))
                await connection.commit()
            except IntegrityError as error:
                found.append(package.classifier.CLASSIFIER.diagnose(error).name)
    for _ in range(2):
        handled = await package.runtime.consume(async_sessionmaker(engine), "credit", delivered, None, handle)
        found.append(handled.outcome.name)
    await engine.dispose()
    return found


if __name__ == "__main__":
    counts = {name: measured(*arguments) for name, arguments in json.load(sys.stdin).items()}
    print(json.dumps({"sqlalchemy": sqlalchemy.__version__, "counts": counts}))
