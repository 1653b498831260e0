"""Database users that have only the privileges that a test grants."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from types import ModuleType
from uuid import uuid4

from sqlalchemy import Engine, create_engine

from tests.runtime.guards.delivery import Counter
from tests.support.servers import MYSQL_DIALECTS

# Creates the user with privileges on the business tables only.
_MAKE = {
    "postgresql": (
        "CREATE ROLE {role} LOGIN",
        "GRANT INSERT, SELECT ON credits TO {role}",
        "GRANT USAGE ON SEQUENCE credits_id_seq TO {role}",
    ),
    **dict.fromkeys(MYSQL_DIALECTS, ("CREATE USER {role}", "GRANT INSERT, SELECT ON credits TO {role}")),
}
_DROP = {
    "postgresql": ("DROP OWNED BY {role}", "DROP ROLE {role}"),
    **dict.fromkeys(MYSQL_DIALECTS, ("DROP USER {role}",)),
}
SERVERS = tuple(_MAKE)


@contextmanager
def role(counter: Counter) -> Iterator[Engine]:
    """Yield an engine for a role without privileges on the inbox."""
    name = f"inboxgen_{uuid4().hex[:8]}"
    run(counter.engine, _MAKE[counter.on], name)
    engine = create_engine(counter.engine.url.set(username=name, password=None))
    yield engine
    engine.dispose()
    run(counter.engine, _DROP[counter.on], name)


def grants(package: ModuleType, on: str) -> list[str]:
    """Return the GRANT statements that the package documents."""
    needed: str = package.runtime.INBOX.backends[on].database.grants
    return needed.split("; ")


def give(counter: Counter, engine: Engine, granted: Iterable[str]) -> None:
    """Grant privileges to the engine's role."""
    run(counter.engine, (f"{grant} TO {{role}}" for grant in granted), str(engine.url.username))


def run_printed_grants(owner: Engine, user: Engine, message: str) -> None:
    """Run the GRANT statements at the end of a message, for the role of `user`."""
    statements = message[message.index("GRANT ") :].replace("<user>", str(user.url.username))
    run(owner, statements.split("; "))


def run(engine: Engine, statements: Iterable[str], name: str = "") -> None:
    """Run statements, with `{role}` replaced by the role's name."""
    with engine.begin() as connection:
        for statement in statements:
            connection.exec_driver_sql(statement.replace("{role}", name))
