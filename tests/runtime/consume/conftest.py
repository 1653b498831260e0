"""Fixtures that provide consumer processes and shared databases. Each test uses its own message ids."""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import cache, partial
from types import ModuleType
from typing import Any
from uuid import uuid4

import pytest
from sqlalchemy import URL, Connection, Engine, text

from tests.conftest import missing
from tests.runtime.consume.instance_pool import TIMEOUT_SECONDS, Instance, InstancePool
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import SYNC, generated
from tests.support.servers import MYSQL_DIALECTS, NoServer

# The isolation levels of each server, and the journal modes of SQLite.
LEVELS = {
    "postgresql": ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"),
    "mariadb": ("READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"),
    "mysql": ("READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"),
    "sqlite": ("delete", "wal"),
    "mssql": ("READ COMMITTED",),
}
EVERY_LEVEL = [(on, level) for on, levels in LEVELS.items() for level in levels]
DEFAULT_LEVELS = {
    "postgresql": "READ COMMITTED",
    **dict.fromkeys(MYSQL_DIALECTS, "REPEATABLE READ"),
    "sqlite": "delete",
    "mssql": "READ COMMITTED",
}
# SQL Server has a separate spec, so that other tests do not pay for generating its code.
_SPECS = {"mssql": SYNC.replace("mariadb]", "mariadb, mssql]")}
_WAITING = {
    "postgresql": "SELECT count(*) FROM pg_stat_activity"
    " WHERE datname = current_database() AND wait_event_type = 'Lock'",
    "mariadb": "SELECT count(*) FROM information_schema.innodb_trx AS t JOIN information_schema.processlist AS p"
    " ON p.id = t.trx_mysql_thread_id WHERE p.db = database() AND t.trx_state = 'LOCK WAIT'",
    "mysql": "SELECT count(*) FROM information_schema.innodb_trx AS t JOIN performance_schema.threads AS p"
    " ON p.processlist_id = t.trx_mysql_thread_id WHERE p.processlist_db = database() AND t.trx_state = 'LOCK WAIT'",
}
# InnoDB refreshes its lock tables only after they have not been read for 0.1 seconds.
_POLL_SECONDS = 0.12


def package_with_runtime(on: str) -> ModuleType:
    return generated(_SPECS.get(on, SYNC))


@dataclass(frozen=True)
class Race:
    """One message that instances compete for."""

    instance_pool: InstancePool
    engine: Engine
    url: URL
    options: dict[str, Any]
    message: str = field(default_factory=lambda: uuid4().hex)

    package: ModuleType = field(default_factory=generated)

    @property
    def on(self) -> str:
        return self.url.get_backend_name()

    def job(self, **changes: Any) -> dict[str, Any]:
        plain = {"consumer": "credit", "order": "", "hold": False, "naive": False, "settings": "", "change": None}
        return {
            "package": self.package.__name__,
            "url": self.url.render_as_string(hide_password=False),
            "message": self.message,
            "options": self.options,
        } | (plain | changes)

    def deliver(self, instance: Instance, **changes: Any) -> str:
        """Deliver the message, and wait for the outcome."""
        instance.deliver(self.job(**changes))
        return instance.end()

    def start(self, losers: int, **changes: Any) -> tuple[Instance, list[Instance]]:
        """Start a winner that pauses between claim and commit, and losers that block on it."""
        winner, *others = self.instance_pool.take(1 + losers)
        winner.deliver(self.job(hold=True, **changes))
        winner.receive("holding")
        for other in others:
            other.deliver(self.job(**changes))
            other.receive("claiming")
        self.await_blocked(others)
        assert not any(other.has("ended") for other in others)
        return winner, others

    def await_blocked(self, instances: list[Instance]) -> None:
        """Wait until the instances are blocked or one has finished. Two databases cannot report lock waits."""
        if self.on not in _WAITING:
            time.sleep(0.2)
            return
        until = time.monotonic() + TIMEOUT_SECONDS
        with self.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            while not any(instance.has("ended") for instance in instances):
                waiting = self._count_waiting(connection)
                if waiting == len(instances):
                    return
                assert time.monotonic() < until, f"{waiting} of {len(instances)} wait"

    def _count_waiting(self, connection: Connection) -> int:
        """Count the lock waits, taking turns with other test processes so that InnoDB refreshes its data."""
        if self.on in MYSQL_DIALECTS:
            connection.execute(text("SELECT GET_LOCK('look', 60)"))
        time.sleep(_POLL_SECONDS)
        count: int = connection.scalar(text(_WAITING[self.on]))
        if self.on in MYSQL_DIALECTS:
            connection.execute(text("SELECT RELEASE_LOCK('look')"))
        return count

    @property
    def credits(self) -> int:
        return shop.count_credits(self.engine, self.message)

    @property
    def markers(self) -> int:
        return shop.count_markers(self.engine, self.package, self.message)


@pytest.fixture(scope="session")
def instance_pool() -> Iterator[InstancePool]:
    instance_pool = InstancePool()
    yield instance_pool
    instance_pool.kill_all()


@pytest.fixture(scope="session")
def databases(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str, str], Engine]]:
    """Provide a database with the test tables for each server, and for each SQLite journal mode."""
    with ExitStack() as stack:

        @cache
        def opened(on: str, journal_mode: str) -> Engine:
            context = database(on, package_with_runtime(on), tmp_path_factory.mktemp("races"), journal_mode)
            return stack.enter_context(context)

        yield opened


def _race(instance_pool: InstancePool, databases: Callable[[str, str], Engine], on: str, level: str) -> Race:
    try:
        engine = databases(on, level if on == "sqlite" else "")
    except NoServer as error:
        missing(str(error))
    options = {"connect_args": {"timeout": TIMEOUT_SECONDS}} if on == "sqlite" else {"isolation_level": level}
    return Race(instance_pool, engine, engine.url, options, package=package_with_runtime(on))


def case_id(value: object) -> str | None:
    """Name a pair of a database and a level. pytest names any other value."""
    return "-".join(value).replace(" ", "-").lower() if isinstance(value, tuple) else None


@pytest.fixture(params=EVERY_LEVEL, ids=case_id)
def race(request: pytest.FixtureRequest, instance_pool: InstancePool, databases: Callable[[str, str], Engine]) -> Race:
    """Provide a race at each isolation level of each database."""
    return _race(instance_pool, databases, *request.param)


@pytest.fixture(params=LEVELS)
def default_race(
    request: pytest.FixtureRequest, instance_pool: InstancePool, databases: Callable[[str, str], Engine]
) -> Race:
    """Provide a race on each database at its default isolation level."""
    return _race(instance_pool, databases, request.param, DEFAULT_LEVELS[request.param])


@pytest.fixture
def make_race(instance_pool: InstancePool, databases: Callable[[str, str], Engine]) -> Callable[[str, str], Race]:
    """Provide a factory for a race on a given database and isolation level."""
    return partial(_race, instance_pool, databases)
