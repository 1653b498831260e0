"""A database with two users: the owner, who migrates, and the runtime user, who has minimal privileges."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from uuid import uuid4

from sqlalchemy import URL, inspect, text

from inboxgen.model import MYSQL_DIALECTS
from tests.support.servers import (
    MARIADB_DRIVER,
    MYSQL_DRIVER,
    POSTGRESQL_DRIVER,
    autocommit_engine,
    mariadb_database,
    mariadb_server,
    mysql_database,
    mysql_server,
    postgresql_database,
    postgresql_server,
)

EFFECT = "CREATE TABLE effect (message INTEGER NOT NULL, consumer VARCHAR(40) NOT NULL)"


@dataclass
class Database:
    """`owner` and `runtime` are URLs of the same database."""

    engine: str
    owner: URL
    runtime: URL
    options: dict[str, Any] = field(default_factory=dict)

    @property
    def url(self) -> str:
        """Return the owner's URL as a string."""
        return self.owner.render_as_string(hide_password=False)

    def run(self, *statements: str) -> None:
        """Run each statement as the owner, in a transaction of its own."""
        with autocommit_engine(self.owner).connect() as connection:
            for statement in statements:
                connection.execute(text(statement))

    def send(self, statements: Iterable[str]) -> None:
        """Run statements unchanged on one autocommit connection."""
        with autocommit_engine(self.owner).connect() as connection:
            cursor = connection.connection.cursor()
            for statement in statements:
                cursor.execute(statement)

    def rows(self, query: str) -> list[tuple[Any, ...]]:
        """Run a query as the owner, and return its rows."""
        with autocommit_engine(self.owner).connect() as connection:
            return [tuple(row) for row in connection.execute(text(query))]

    def grant(self, table: str, privileges: str) -> None:
        """Grant the runtime user only the privileges that it needs on the inbox."""
        name = self.runtime.username
        if self.engine == "postgresql":
            schema = table.rpartition(".")[0] or "public"
            self.run(
                f'GRANT USAGE ON SCHEMA {schema} TO "{name}"',
                f'GRANT {privileges} ON {table} TO "{name}"',
            )
        elif self.engine in MYSQL_DIALECTS:
            self.run(f"GRANT {privileges} ON {table} TO {name}@'%'")

    def grant_versions(self) -> None:
        """Grant the runtime user its privileges on the versions table, if there is one."""
        found = inspect(autocommit_engine(self.owner)).has_table("orders_versions")
        if found and self.engine != "sqlite":
            name = str(self.runtime.username) + ("@'%'" if self.engine in MYSQL_DIALECTS else "")
            self.run(f"GRANT SELECT, INSERT, UPDATE ON orders_versions TO {name}")

    def make_effect(self) -> None:
        """Create the table that the handlers write to."""
        self.run(EFFECT)
        if self.engine == "postgresql":
            self.run(f'GRANT INSERT ON effect TO "{self.runtime.username}"')
        elif self.engine in MYSQL_DIALECTS:
            self.run(f"GRANT INSERT ON effect TO {self.runtime.username}@'%'")


@contextmanager
def database(engine: str, folder: Path) -> Iterator[Database]:
    """Create an empty database, in `folder` for SQLite, or raise NoServer."""
    if engine == "sqlite":
        url = URL.create("sqlite", database=str(folder / "writers.sqlite"))
        yield Database(engine, url, url, {"connect_args": {"timeout": 20}})
        return
    role = f"inboxgen_{uuid4().hex[:8]}"
    if engine == "postgresql":
        server, make, create, drop = postgresql_server(), postgresql_database(), f"CREATE ROLE {role} LOGIN", "ROLE"
        driver = POSTGRESQL_DRIVER
    elif engine == "mysql":
        server, make, create, drop = mysql_server(), mysql_database(), f"CREATE USER {role}@'%'", "USER"
        driver = MYSQL_DRIVER
    else:
        server, make, create, drop = mariadb_server(), mariadb_database(), f"CREATE USER {role}@'%'", "USER"
        driver = MARIADB_DRIVER
    owner = Database(engine, server.set(drivername=driver), server)
    owner.run(create)
    try:
        with make as url:
            full = url.set(drivername=driver)
            yield Database(engine, full, full.set(username=role, password=None))
    finally:
        owner.run(f"DROP {drop} {role}" + ("@'%'" if drop == "USER" else ""))
