"""Run the manual's advice against lost updates on real servers."""

import re
from types import SimpleNamespace
from unittest.mock import Mock
from uuid import uuid4

import pytest
from sqlalchemy import ForeignKey, create_engine, insert, inspect, select, update
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, relationship, selectinload

from tests.support.generated import generated
from tests.support.pages import DOCS, ROOT, prose, snippets
from tests.support.servers import MYSQL_DRIVER, POSTGRESQL_DRIVER

SPEC = "inbox: orders\ndialects: [postgresql, mysql]\ntransaction: caller\nconsumers: [credit]\n"
RUNTIME_SPEC = SPEC + "key: {message_id: string(255)}\n"
STANDALONE_SPEC = SPEC + "key: {event_id: string(255)}\nruntime: none\n"
LINT_WARNINGS = "../inboxgen/diagnostics/explanations/codes/w1-lint-warnings.md"
PAGES = ("frameworks.md", "existing-code.md", "transactions.md", LINT_WARNINGS)
ADVICE = re.compile(r"with_for_update|\.values\(paid=")
EXAMPLES = [
    pytest.param(code, id=f"{page}-{number}")
    for page in PAGES
    for number, code in enumerate(filter(ADVICE.search, snippets(page, "python")))
]
(LOCKING_READ,) = (code for code in snippets("transactions.md", "python") if "with_for_update" in code)
(LOCKING_QUERY,) = re.findall(r"`(select\(Order\)\.with_for_update.*?)`", prose("transactions.md"))
EXAMPLES.append(pytest.param(f"session.flush()\nsession.scalar({LOCKING_QUERY}).paid += amount", id="query"))


class Base(DeclarativeBase):
    pass


class Line(Base):
    __tablename__ = "line"
    id: Mapped[int] = mapped_column(primary_key=True)
    order_id: Mapped[int] = mapped_column(ForeignKey("orders.id"))


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)
    paid: Mapped[int]
    lines: Mapped[list[Line]] = relationship()


@pytest.fixture(params=["postgresql", "mysql"])
def engine(request):
    driver = {"postgresql": POSTGRESQL_DRIVER, "mysql": MYSQL_DRIVER}[request.param]
    engine = create_engine(request.getfixturevalue(f"{request.param}_url").set(drivername=driver))
    with engine.begin() as connection:
        Base.metadata.create_all(connection)
        connection.execute(insert(Order).values(id=1, paid=0))
    yield engine
    engine.dispose()


def payment_function(code, engine):
    """Return a function that pays an amount into order 1 by running an example: a route, a handler or statements."""
    package = generated(STANDALONE_SPEC if "claim_credit" in code else RUNTIME_SPEC)
    package.Marker.metadata.create_all(engine)
    routes = SimpleNamespace(post=lambda path: lambda function: function)
    unused = dict.fromkeys(("Depends", "get_session", "Event", "SendReceipt", "publish"), Mock())
    names = vars(package) | unused | {"app": routes, "Session": Session, "select": select, "update": update}
    code = re.sub("^from orders_inbox import .*", "", code)
    # These tests load or change the row first, as a route would inside its `with begin(session):` block.
    code = code.replace("with begin(session):", "if True:")

    def pay(session, amount):
        scope = names | {"Order": Order, "Account": Order, "session": session, "order_id": 1, "amount": amount}
        event = SimpleNamespace(id=str(uuid4()), order_id=1, account_id=1, account="a-7", amount=amount)
        exec(code, scope)
        if "def receive_payment" in code:
            scope["receive_payment"](event, session)
        elif "def handle" in code:
            scope["handle"](session, event)

    return pay


def total(engine):
    with engine.connect() as connection:
        return connection.scalar(select(Order.paid))


def total_with_a_loaded_row(code, engine):
    """Commit a payment of 7 after a payment of 10 has loaded the order to validate its request."""
    pay = payment_function(code, engine)
    with Session(engine) as first, Session(engine) as second:
        validated = first.get_one(Order, 1)  # The session keeps an object only while it is referenced.
        pay(second, 7)
        second.commit()
        assert validated.paid == 0
        pay(first, 10)
        first.commit()
    return total(engine)


def total_without_autoflush(code, engine):
    """Pay 10 and 7 in one transaction."""
    pay = payment_function(code, engine)
    with Session(engine, autoflush=False) as session:
        pay(session, 10)
        pay(session, 7)
        session.commit()
    return total(engine)


@pytest.mark.tier("slow")
@pytest.mark.parametrize("code", EXAMPLES)
def test_a_row_that_is_already_loaded_gets_both_payments(code, engine):
    assert total_with_a_loaded_row(code, engine) == 17


@pytest.mark.tier("slow")
@pytest.mark.parametrize("code", [example for example in EXAMPLES if "commit()" not in example.values[0]])
def test_two_updates_without_autoflush_are_both_stored(code, engine):
    assert total_without_autoflush(code, engine) == 17


@pytest.mark.tier("slow")
@pytest.mark.parametrize("code", EXAMPLES)
def test_a_pending_change_is_stored_without_autoflush(code, engine):
    pay = payment_function(code, engine)
    with Session(engine, autoflush=False) as session:
        session.get_one(Order, 1).paid = 7
        pay(session, 10)
        session.commit()
    assert total(engine) == 17


@pytest.mark.tier("slow")
def test_the_reload_is_needed(engine):
    assert total_with_a_loaded_row(LOCKING_READ.replace(", populate_existing=True", ""), engine) == 10


@pytest.mark.tier("slow")
def test_the_flush_is_needed(engine):
    assert total_without_autoflush(LOCKING_READ.replace("session.flush()", ""), engine) == 7


@pytest.mark.tier("slow")
def test_the_reload_resets_a_relationship_unless_it_loads_it(engine):
    with Session(engine) as session:
        order = session.get_one(Order, 1, options=[selectinload(Order.lines)])
        session.get_one(Order, 1, with_for_update=True, populate_existing=True)
        assert "lines" in inspect(order).unloaded
        session.get_one(Order, 1, with_for_update=True, populate_existing=True, options=[selectinload(Order.lines)])
        assert "lines" not in inspect(order).unloaded


def test_all_advice_to_lock_a_row_flushes_first_and_reloads():
    sources = [
        ROOT / "README.md",
        ROOT / "inboxgen/lint/rules.py",
        ROOT / "inboxgen/testing.py",
        *ROOT.glob("templates/package/handlers/*.j2"),
        *ROOT.glob("examples/**/*.py"),
        *DOCS.rglob("*.md"),
        *ROOT.glob("inboxgen/diagnostics/explanations/**/*.md"),
    ]
    complete = re.compile(r"session\.flush\(\).*with_for_update.*populate_existing=True", re.DOTALL)
    advice = [
        (source.name, section)
        for source in sources
        for section in re.split(r"^(?:#+|def) ", source.read_text(encoding="utf-8"), flags=re.MULTILINE)
        if "with_for_update" in section
    ]
    assert {"rules.py", "transactions.md", "w1-lint-warnings.md"} <= {name for name, _ in advice}
    assert [name for name, section in advice if not complete.search(section)] == []
