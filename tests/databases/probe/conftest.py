"""Fixtures that provide an inbox to damage and repair, and a database user with only the consumer grants."""

from argparse import Namespace
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cache, cached_property
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
from sqlalchemy import Engine
from sqlalchemy.orm import sessionmaker

from tests.conftest import missing
from tests.runtime.external_effects.harness import SPEC
from tests.runtime.guards.delivery import Counter
from tests.runtime.guards.roles import give, grants, role
from tests.support.command_line import Call, caller, command_line_of
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer

# Each waits for another one for a limited time, as docs/databases.md recommends.
WAITING = {"postgresql": "ALTER ROLE CURRENT_USER SET lock_timeout = '5s'"}


def is_healthy(data: Any) -> bool:
    """Return whether probe found no faults, ignoring the relaxed durability of the test MySQL server."""
    found = {finding["found"] for finding in data["findings"]}
    return found <= {"innodb_flush_log_at_trx_commit is 0"} and data["unseen"].keys() <= {"sequence"}


def sql_of(fix: str) -> str:
    """Return the SQL of a fix, without the words that introduce it."""
    return fix.rpartition(" run ")[2]


@pytest.fixture
def call(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Call:
    """Provide a function that runs a package's command line."""
    return caller(monkeypatch, capsys)


@dataclass
class Probed:
    """An inbox, with engines for its owner and for the consumers' database user."""

    package: ModuleType
    owner: Engine
    account: Engine

    def ask(self, engine: Engine | None = None, *, live: bool = False) -> Any:
        """Run `probe` as the consumers' user, or as the user of `engine`."""
        (engine or self.account).dispose()  # role and database settings apply only to new connections
        run = command_line_of(self.package).commands["probe"].run
        return run(sessionmaker(engine or self.account), Namespace(live=live))

    @cached_property
    def baseline(self) -> Any:
        """Return the probe result from before any damage."""
        answer = self.ask()
        assert is_healthy(answer.data)
        return answer

    def run(self, *statements: str, engine: Engine | None = None) -> None:
        """Run each statement separately as the owner."""
        with (engine or self.owner).connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            for statement in statements:
                connection.exec_driver_sql(statement)

    def apply(self, *fixes: str) -> None:
        """Run the SQL of each fix as the owner."""
        for fix in fixes:
            self.run(*sql_of(fix).split("; "))


@contextmanager
def probed(on: str, package: ModuleType, folder: Path) -> Iterator[Probed]:
    """Create a package's inbox in a new database, with a user for its consumers."""
    with ExitStack() as stack:
        try:
            owner = stack.enter_context(database(on, package, folder))
        except NoServer as error:
            missing(str(error))
        if on == "sqlite":
            yield Probed(package, owner, owner)
            return
        counter = Counter(package, owner)
        found = Probed(package, owner, stack.enter_context(role(counter)))
        give(counter, found.account, grants(package, on))
        if on in WAITING:
            found.run(WAITING[on], engine=found.account)
        yield found


@pytest.fixture(scope="session")
def probed_on(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Probed]]:
    """Provide one inbox per database. Tests share it, and must repair what they damage."""
    with ExitStack() as stack:
        yield cache(lambda on: stack.enter_context(probed(on, generated(SPEC), tmp_path_factory.mktemp("probe"))))
