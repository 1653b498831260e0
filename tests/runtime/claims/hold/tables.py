"""Create and read the tables, on connections that no delivery uses."""

import time
from contextlib import contextmanager
from typing import NamedTuple

import sqlalchemy as sa
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from tests.databases.topology.waiting import TIMEOUT
from tests.runtime.claims.hold.packages import package
from tests.support.databases import database
from tests.support.servers import MYSQL_DIALECTS


class Base(DeclarativeBase):
    pass


class Customer(Base):
    """Customer 1 always exists, so adding it is an error."""

    __tablename__ = "customer"
    id: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)


WORK = sa.Table("work", Base.metadata, sa.Column("part", sa.String(20)))
SCRATCH = sa.Table("scratch", Base.metadata, sa.Column("id", sa.Integer))
_MYSQL_PROCEDURES = ("CREATE PROCEDURE settle() COMMIT", "CREATE PROCEDURE give_up() BEGIN ROLLBACK; SELECT 1; END")


class Part(Base):
    """A part of the work, as an ORM object."""

    __table__ = WORK
    __mapper_args__ = {"primary_key": [WORK.c.part]}  # noqa: RUF012


class Stored(NamedTuple):
    """The committed parts of the work, sorted and joined, and the number of committed markers."""

    work: str
    markers: int


NOTHING = Stored("", 0)


class Tables:
    def __init__(self, engine):
        self.engine = engine
        self.url = engine.url
        self.may_be_locked = False  # by a failed test, so the next one gets another database

    def stored(self):
        # One statement sees one moment, even if an abandoned COMMIT is still running.
        with self.engine.connect() as connection:
            rows = connection.exec_driver_sql("SELECT part FROM work UNION ALL SELECT NULL FROM inbox").scalars().all()
        return Stored("".join(sorted(filter(None, rows))), rows.count(None))

    def execute(self, *statements):
        with self.engine.begin() as connection:
            for statement in statements:
                connection.exec_driver_sql(statement)

    def clear(self):
        self.execute("DELETE FROM work", "DELETE FROM inbox")

    def kill(self, connection):
        """End a connection on the server, and wait until it is gone."""
        if self.engine.name == "postgresql":
            own_id, kill = "pg_backend_pid()", "SELECT pg_terminate_backend({})"
            find = "SELECT 1 FROM pg_stat_activity WHERE pid = {}"
        else:
            own_id, kill = "connection_id()", "KILL {}"
            find = "SELECT 1 FROM information_schema.processlist WHERE id = {}"
        number = connection.exec_driver_sql(f"SELECT {own_id}").scalar()
        deadline = time.monotonic() + TIMEOUT
        with self.engine.connect() as killer:
            killer.exec_driver_sql(kill.format(number))
            while killer.exec_driver_sql(find.format(number)).all():
                assert time.monotonic() < deadline, "the connection is still there"
                killer.rollback()  # PostgreSQL keeps its statistics for a transaction.
                time.sleep(0.002)


def create_tables(engine):
    package("none", "caller").Marker.metadata.create_all(engine)
    Base.metadata.create_all(engine)
    tables = Tables(engine)
    tables.execute("INSERT INTO customer VALUES (1)", *(_MYSQL_PROCEDURES if engine.name in MYSQL_DIALECTS else ()))
    return tables


@contextmanager
def new_tables(server, folder, journal_mode="delete"):
    with database(server, package("none", "caller"), folder, journal_mode) as engine:
        yield create_tables(engine)


@contextmanager
def stand_in_tables(stand_in):
    """Yield the tables on the stand-in for SQL Server. Their `database` has the batches that it received."""
    markers = package("none", "caller").Marker.__table__
    files = stand_in.create_database([markers])
    (key,) = (index for index in markers.indexes if index.unique)
    files.configure(key_name=key.name)
    files.query("CREATE TABLE work (part)")
    files.query("CREATE TABLE customer (id UNIQUE)")
    files.query("INSERT INTO customer VALUES (1)")
    engine = sa.create_engine(f"sqlite:///{files.folder}/rows.db")
    tables = Tables(engine)
    tables.database = files
    yield tables
    engine.dispose()
