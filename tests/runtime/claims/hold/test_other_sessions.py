"""A handler of `consume_*` must leave no writes in another session. tests/runtime/application has more forms."""

from contextlib import suppress
from dataclasses import dataclass

import pytest
import sqlalchemy as sa
from sqlalchemy import orm

from tests.runtime.claims.hold.application import CONSUME, write
from tests.runtime.claims.hold.drivers import on
from tests.runtime.claims.hold.tables import NOTHING, WORK, Customer

pytestmark = on("psycopg", "asyncpg", "pymysql")

WRITES = {
    "add": lambda other, customer: other.add(Customer(id=7)),
    "assign": lambda other, customer: setattr(customer, "id", 7),
    "delete": lambda other, customer: other.delete(customer),
    "statement": lambda other, customer: write(other),
    "many rows": lambda other, customer: other.execute(WORK.insert(), [{"part": "a"}, {"part": "b"}]),
}
each_write = pytest.mark.parametrize("change", WRITES.values(), ids=WRITES)


@pytest.fixture(autouse=True)
def listening(app):
    """Give an idle package its listeners back before the other session begins."""
    assert app.managed.consume_credit


def rejected(app):
    return pytest.raises(app.managed.AtomicityError, match="uncommitted writes in another session")


@each_write
def test_a_write_in_the_routes_session_fails_every_attempt(app, rival, change):
    with rival.session() as other:
        customer = other.get(Customer, 1)
        for _ in range(2):
            with rejected(app):
                app.deliver(CONSUME, lambda _db: change(other, customer))
        assert other.in_transaction()
    assert app.stored() == NOTHING


def test_a_transaction_that_the_handler_began_is_rolled_back(app, rival):
    with rival.session() as other:
        with rejected(app):
            app.deliver(CONSUME, lambda _db: write(other))
        other.commit()
    assert app.stored() == NOTHING


def test_a_write_on_a_plain_connection_is_rejected(app):
    with app.tables.engine.connect() as connection, rejected(app):
        app.deliver(CONSUME, lambda _db: write(connection))
    assert app.stored() == NOTHING


@each_write
def test_the_routes_earlier_writes_are_allowed(app, rival, change):
    with rival.session() as other:
        change(other, other.get(Customer, 1))
        app.deliver(CONSUME, lambda db: (other.scalars(sa.select(Customer)).all(), write(db, "z")))
    assert app.stored() == ("z", 1)


@dataclass
class Point:
    x: int
    y: int


class Shapes(orm.DeclarativeBase):
    pass


class Vertex(Shapes):
    __tablename__ = "vertex"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    point: orm.Mapped[Point] = orm.composite(orm.mapped_column("x"), orm.mapped_column("y"))
    position = orm.synonym("point")


def test_a_composite_counts_only_if_the_handler_changes_it(app, rival):
    with rival.session() as other:
        other.add(vertex := Vertex(point=Point(1, 2)))
        app.deliver(CONSUME)
        with rejected(app):
            app.deliver(CONSUME, lambda _db: setattr(vertex, "position", Point(1, 3)), "2")
    assert app.stored() == ("a", 1)


def test_a_committed_write_and_a_service_are_allowed(app, rival):
    def work(db):
        with rival.begin() as other:
            write(other, "a")
        with app.service(db, CONSUME) as inner:
            write(inner, "b")

    app.deliver(CONSUME, work)
    assert app.stored() == ("ab", 1)


def test_a_write_in_the_session_of_an_enclosing_claim_fails_that_too(app, rival):
    with pytest.raises(app.caller.AtomicityError, match="nested delivery"), rival.begin() as outer:
        assert rival.claim(outer, "outer")
        with suppress(app.managed.AtomicityError):
            app.deliver(CONSUME, lambda _db: write(outer))
    assert app.stored() == NOTHING
