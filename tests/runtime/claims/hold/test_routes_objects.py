"""The handler gets the request's session as the route left it.

Each program runs without an inbox, and then with its work as the handler of `consume_*`. Both must give its result.
"""

import pytest
import sqlalchemy as sa
from sqlalchemy import orm
from sqlalchemy.ext.mutable import MutableDict
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, relationship
from sqlalchemy.orm.exc import StaleDataError

from tests.runtime.claims.hold.application import sql
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, MYSQL, on
from tests.runtime.claims.hold.requests import request


class Base(DeclarativeBase):
    pass


class Customer(Base):
    __tablename__ = "route_customer"
    id: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    balance: Mapped[int]
    version: Mapped[int] = mapped_column()
    features = mapped_column(MutableDict.as_mutable(sa.JSON))
    doubled = orm.query_expression()
    invoices: Mapped[list["Invoice"]] = relationship(lazy="raise")
    __mapper_args__ = {"version_id_col": version}  # noqa: RUF012


class Invoice(Base):
    __tablename__ = "route_invoice"
    id: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    customer_id: Mapped[int] = mapped_column(sa.ForeignKey(Customer.id))
    is_paid: Mapped[bool]


def reset(tables):
    Base.metadata.create_all(tables.engine)
    tables.execute(
        "DELETE FROM route_invoice",
        "DELETE FROM route_customer",
        "INSERT INTO route_customer VALUES (1, 100, 1, '{}')",
        "INSERT INTO route_invoice VALUES (1, 1, TRUE), (2, 1, FALSE)",
    )


def stored(tables, column):
    with tables.engine.connect() as connection:
        return connection.scalar(sa.select(column))


def joined_filter(db, run, _tables):
    query = sa.select(Customer).join(Customer.invoices).where(~Invoice.is_paid)
    customer = db.scalars(query.options(orm.contains_eager(Customer.invoices))).unique().one()
    return run(lambda: [invoice.id for invoice in customer.invoices])


def loader_filter(db, run, _tables):
    customer = db.get(Customer, 1, options=[orm.selectinload(Customer.invoices.and_(~Invoice.is_paid))])
    return run(lambda: [invoice.id for invoice in customer.invoices])


def expression(db, run, _tables):
    customer = db.get(Customer, 1, options=[orm.with_expression(Customer.doubled, Customer.balance * 2)])
    return run(lambda: customer.doubled)


def version_check(db, run, tables):
    customer = db.get(Customer, 1)
    tables.execute("UPDATE route_customer SET balance = 20, version = 2")
    with pytest.raises(StaleDataError):
        run(lambda: setattr(customer, "balance", customer.balance - 80))
    return stored(tables, Customer.balance)


def mutable_value(db, run, tables):
    customer = db.get(Customer, 1)
    features = customer.features
    run(lambda: features.update(pro=True))
    return stored(tables, Customer.features)


def other_source(db, run, _tables):
    """The row comes from elsewhere than the mapped table, as with a statement's `schema_translate_map`."""
    text = sa.text("SELECT 1 AS id, 5 AS balance, 1 AS version").columns(
        Customer.id, Customer.balance, Customer.version
    )
    customer = db.scalars(sa.select(Customer).from_statement(text)).one()
    return run(lambda: customer.balance)


def deleted_row(db, run, _tables):
    invoice = db.get(Invoice, 2)
    sql(db, "DELETE FROM route_invoice")
    return run(lambda: invoice.customer_id)


def locked_and_reloaded(db, run, tables):
    """This is the manual's way to compute with the route's object."""
    customer = db.get(Customer, 1)
    tables.execute("UPDATE route_customer SET balance = 5")

    def credit():
        db.flush()
        db.get_one(Customer, customer.id, with_for_update=True, populate_existing=True).balance += 10

    run(credit)
    return stored(tables, Customer.balance)


RESULTS = {
    joined_filter: [2],
    loader_filter: [2],
    expression: 200,
    version_check: 20,
    mutable_value: {"pro": True},
    other_source: 5,
    deleted_row: 1,
    locked_and_reloaded: 15,
}


def without_inbox(route, work):
    result = work()
    route.db.commit()
    return result


def with_inbox(route, work):
    results = []
    route.consume(lambda _db: results.append(work()))
    return results[0]


@on(*MAIN_DRIVERS)
@pytest.mark.parametrize("program", RESULTS)
@pytest.mark.parametrize("expires", [True, False])
def test_a_program_has_the_same_result(app, program, expires):
    for run in (without_inbox, with_inbox):
        reset(app.tables)
        with request(app, expire_on_commit=expires) as route:
            assert program(route.db, lambda work: run(route, work), app.tables) == RESULTS[program]  # noqa: B023


@on(*(driver for driver in MAIN_DRIVERS if driver in MYSQL))
@pytest.mark.parametrize("has_written", [False, True])
def test_mysql_keeps_the_snapshot_of_the_route(app, has_written):
    reset(app.tables)
    with request(app) as route:
        customer = route.db.get(Customer, 1)
        if has_written:
            sql(route.db, "INSERT INTO work VALUES ('r')")
        app.tables.execute("UPDATE route_customer SET balance = 5")
        seen = with_inbox(route, lambda: (customer.balance, route.db.scalar(sa.select(Customer.balance))))
    assert seen == (100, 100)
