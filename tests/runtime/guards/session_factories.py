"""Sessions on other drivers, on autocommit engines and on several databases."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from sqlalchemy import Engine, Select, create_engine, event
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.pool import NullPool
from sqlalchemy.schema import CreateTable

from tests.runtime.guards.conftest import DriverCase
from tests.runtime.guards.delivery import Counter, DeliveryResult
from tests.support import shop

AUTOCOMMIT: dict[str, Callable[[Engine], Engine]] = {
    "of the engine": lambda engine: create_engine(engine.url, isolation_level="AUTOCOMMIT"),
    "of the options": lambda engine: create_engine(engine.url).execution_options(isolation_level="AUTOCOMMIT"),
    "of the driver": lambda engine: create_engine(
        engine.url,
        connect_args={"isolation_level": None} if engine.dialect.name == "sqlite" else {"autocommit": True},
    ),
}


def sessions(driver_case: DriverCase, **options: object) -> sessionmaker[Session]:
    counter, drivername = driver_case
    return sessionmaker(create_engine(counter.engine.url.set(drivername=drivername), **options))


@contextmanager
def other_database(tmp_path: Path, counter: Counter) -> Iterator[Engine]:
    """Create a second database with the same tables."""
    other = create_engine(f"sqlite:///{tmp_path / 'other.sqlite'}")

    @event.listens_for(other, "connect")
    def add_collations(driver_connection: Any, _record: object) -> None:
        # The model of a package without SQLite names the collations of its own database.
        definition = str(CreateTable(counter.package.Marker.__table__).compile(other))
        for collation in re.findall(r'COLLATE "?(\w+)', definition):
            driver_connection.create_collation(collation, lambda left, right: (left > right) - (left < right))

    with other.begin() as connection:
        shop.create_tables(connection, counter.package)
    yield other
    other.dispose()


def bound_to_two(counter: Counter, other: Engine) -> DeliveryResult:
    """Deliver with a session that writes the effect and the marker to different databases."""
    sessions = sessionmaker(counter.engine, binds={shop.credits: other})
    result = counter.deliver(sessions=sessions)
    return DeliveryResult(result.status, shop.count_credits(other, counter.message), result.markers, result.error)


def with_replica(counter: Counter, replica: Engine) -> sessionmaker[Session]:
    """Return a session factory that sends reads to a lagging replica."""

    class Routed(Session):
        def get_bind(self, mapper: Any = None, *, clause: Any = None, **options: Any) -> Engine:
            return replica if isinstance(clause, Select) else counter.engine

    return sessionmaker(class_=Routed)


def with_attached_file(counter: Counter, file: Path, main: str, other: str) -> sessionmaker[Session]:
    """Return a session factory that attaches a second SQLite file, and sets the journal mode of both files."""
    counter.engine.dispose()  # an open connection would prevent changing the journal mode
    engine = create_engine(counter.engine.url, poolclass=NullPool)

    @event.listens_for(engine, "connect")
    def attach(driver: Any, _: object) -> None:
        driver.execute("ATTACH ? AS 'other one'", (str(file),))
        driver.execute(f"PRAGMA main.journal_mode = {main}")
        driver.execute(f'PRAGMA "other one".journal_mode = {other}')

    return sessionmaker(engine)
