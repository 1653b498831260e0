"""A route that imports the package after its session has begun. It runs alone, and prints each call's result.

The arguments are the package, the URL, the way to import it, and the route's name.
"""

import importlib
import sys

import sqlalchemy as sa
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, sessionmaker

name, url, way, route = sys.argv[1:]
sessions = sessionmaker(sa.create_engine(url))
if way == "at startup":
    importlib.import_module(name)
elif way == "lazily":
    # SQLAlchemy does not work in this mode, so only the package's own imports are lazy.
    sys.set_lazy_imports_filter(lambda importer, *_: importer.startswith(name))
    sys.set_lazy_imports("all")


class Base(DeclarativeBase):
    pass


class Customer(Base):
    __tablename__ = "customer"
    id: Mapped[int] = mapped_column(primary_key=True)


def write(db):
    db.execute(sa.text("INSERT INTO work VALUES ('a')"))


def consume(given, message, work=write):
    inbox = importlib.import_module(name)
    try:
        print(inbox.consume_credit(given, inbox.MessageKey(message_id=message), {"work": work}).outcome.name)
    except (inbox.AtomicityError, ZeroDivisionError) as error:
        print(error)


def two_events(db):
    db.execute(sa.text("SET LOCAL search_path = public"))
    consume(db, "1")
    consume(db, "2")
    db.close()
    consume(db, "3")


def failing_handler(db):
    write(db)
    consume(db, "1", lambda _db: 1 / 0)


def change_in_the_routes_session(db):
    customer = db.get(Customer, 1)
    consume(sessions, "1", lambda _db: setattr(customer, "id", 7))


def untouched_session(db):
    db.get(Customer, 1).id = 7
    consume(sessions, "1")


def lasting_setting(db):
    consume(db, "1", lambda db: db.execute(sa.text("SET search_path = public")))


with sessions() as session:
    globals()[route](session)
