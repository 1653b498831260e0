"""The guides' examples and remedies store each row for its own tenant, on a pool that another tenant has used.

Each tenant has a schema or database with its own inbox. The async variants run in a greenlet, so that one test body
drives both APIs.
"""

import asyncio
import importlib
import re
from contextlib import ExitStack
from inspect import isawaitable
from itertools import count
from textwrap import indent
from types import SimpleNamespace

import pytest
import sqlalchemy as sa
from flask import Flask, g
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import await_only, greenlet_spawn

from tests.product.route_test.harness import new_id
from tests.product.route_test.recipe import (
    INJECTED_ROUTE,
    PRINTED_FLASK_ROUTE,
    PRINTED_INJECTED_ROUTE,
    RECIPE,
    Work,
    add_credit,
    load,
)
from tests.support.generated import SYNC, generated
from tests.support.pages import blocks, read_page, section


def examples(page, heading):
    return [block.text for block in blocks(section(page, heading))]


(PLAIN,) = examples("standalone.md", "A transaction is already begun")
(FACTORY,) = examples("tenants.md", "Give each session its tenant")
(LISTENER,) = examples("tenants.md", "Select the tenant in each transaction")
SERVICE, OUTER, CONSUME = re.findall(r"\| `(.*?)`", read_page("tenants.md"))
PRINTED_SCOPED_ROUTE, SCOPED_CONSUME = examples("new-code.md", "Handlers that use a scoped session")
REMEDIES = {
    "plain": PLAIN.replace("        ...\n", RECIPE.split("\n", 2)[2]),
    "injected": examples("fastapi.md", "After an earlier query")[0],
    "flask": examples("flask.md", "After an earlier query")[0],
    "plain factory": 'db.info["tenant"] = tenant\ndb.commit()\n' + re.sub(r"service_session\(.*\)", SERVICE, RECIPE),
    "injected factory": INJECTED_ROUTE.partition("-> None:\n")[2].replace("Session(engine)", OUTER),
    "consume": CONSUME,
    "flask consume": SCOPED_CONSUME,
}
# Each is the end of an example, from the first line that uses a session.
PRINTED = {
    "plain": RECIPE,
    "injected": PRINTED_INJECTED_ROUTE.partition("-> None:\n")[2],
    "flask": PRINTED_FLASK_ROUTE.partition("request.get_json()\n")[2],
    "flask consume": PRINTED_SCOPED_ROUTE.partition("request.get_json()\n")[2],
}
ERRORS = {
    "plain": "A transaction is already begun",
    "injected": "factory must return a new (Async)?Session",
    "flask": "A transaction is already begun",
    "flask consume": "already in a transaction",
}
SELECTIONS = {
    "SET": lambda connection, tenant: connection.exec_driver_sql(f"SET search_path = {tenant}"),
    "SET LOCAL": lambda connection, tenant: connection.exec_driver_sql(f"SET LOCAL search_path = {tenant}"),
    "USE": lambda connection, tenant: connection.exec_driver_sql(f"USE {tenant}"),
    "map": lambda connection, tenant: connection.execution_options(schema_translate_map={None: tenant}),
}
DRIVERS = {
    "psycopg": ("SET", "SET LOCAL", "map"),
    "asyncpg": ("SET", "SET LOCAL", "map"),
    "pymysql-on-mysql": ("USE", "map"),
    "asyncmy": ("USE", "map"),
}
ROWS_PER_MESSAGE = 2


def cases(forms):
    """Run a test for each driver, way to select a tenant, form and kind of package. Flask has only sync sessions."""
    rows = [
        (driver, selection, form, runtime)
        for driver, selections in DRIVERS.items()
        for selection in selections
        for form in forms
        for runtime in ("none", "copy")
        if not ("flask" in form and "async" in driver)
    ]
    return pytest.mark.parametrize(("shop", "selection", "form", "runtime"), rows, indirect=["shop"])


def finish(result):
    return await_only(result) if isawaitable(result) else result


class Application:
    """Serves requests whose authentication selects a tenant and reads a row."""

    def __init__(self, shop, tenants, selection, form, runtime, monkeypatch):
        self.shop, self.tenants, self.form, self.select = shop, tenants, form, SELECTIONS[selection]
        self.is_managed = "consume" in form
        self.spec = f"{SYNC}runtime: {runtime}\n" + ("" if self.is_managed else "transaction: caller\n")
        self.work = Work()
        self.cleanup = ExitStack()
        if "flask" in form:
            self.flask = Flask(__name__)
            self.flask.config["SQLALCHEMY_DATABASE_URI"] = shop.url
            self.db = SQLAlchemy(self.flask)
            with self.flask.app_context():
                self.engine, self.sessions = self.db.engine, None
        elif shop.is_async:
            engine = create_async_engine(shop.url)
            self.engine, self.sessions = engine.sync_engine, async_sessionmaker(engine)
        else:
            self.engine = sa.create_engine(shop.url)
            self.sessions = sessionmaker(self.engine)
        self.cleanup.callback(self.engine.dispose)
        if self.is_managed:
            self.install_handler(monkeypatch)

    def install_handler(self, monkeypatch):
        def handle(session, message):
            for _ in range(ROWS_PER_MESSAGE):
                finish(add_credit(session, message["id"]))

        async def handle_async(session, message):
            await session.run_sync(handle, message)

        package = generated(self.spec + ("api: async\n" if self.shop.is_async else ""))
        handlers = importlib.import_module(f"{package.__name__}.handlers.credit")
        monkeypatch.setattr(handlers, "handle", handle_async if self.shop.is_async else handle)

    def add_listener(self):
        scope = {"sqlalchemy": sa, "select_tenant": self.select}
        exec(LISTENER, scope)
        self.cleanup.callback(sa.event.remove, Session, "after_begin", scope["select_tenant_again"])

    def run(self, test):
        def body():
            with self.cleanup:
                test()

        return asyncio.run(greenlet_spawn(body)) if self.shop.is_async else body()

    def select_tenant(self, session, tenant):
        if isinstance(session, AsyncSession):
            return session.run_sync(self.select_tenant, tenant)
        return self.select(session.connection(), tenant)

    def use_pool_for(self, tenant):
        """Leave two connections in the pool, as two simultaneous requests of `tenant` do."""
        with self.engine.begin() as first, self.engine.begin() as second:
            self.select(first, tenant)
            self.select(second, tenant)

    def deliver(self, code, tenant, message, after_authentication=lambda: None):
        (other,) = set(self.tenants) - {tenant}
        self.use_pool_for(other)
        user = SimpleNamespace(tenant=tenant)
        with ExitStack() as request:
            if "flask" in self.form:
                request.enter_context(self.flask.app_context())
                g.user = user
                db, session = self.db, self.db.session
                pay = lambda account: self.work(session, account)  # noqa: E731
            else:
                db = session = self.sessions()
                request.callback(lambda: finish(session.close()))
                pay = self.work
            finish(self.select_tenant(session, tenant))
            finish(session.execute(sa.select(1)))
            after_authentication()

            names = {"db": db, "g": g, "user": user, "tenant": tenant, "pay": pay, "order_id": message}
            names |= {"Session": Session, "SessionLocal": self.sessions, "select_tenant": self.select_tenant}
            names |= {"billing": SimpleNamespace(pay=lambda account: self.work(session, account))}
            exec(FACTORY, names)
            function = f"def route(event, key):\n{indent(code, '    ')}"
            loaded = load(self.shop, function, self.spec, **names)
            finish(loaded.route({"id": message, "account": message}, loaded.MessageKey(message)))

    def stored(self, message):
        """Return the numbers of rows and markers of each tenant, and then of the default schema."""
        queries = ("credits WHERE message", "inbox WHERE message_id")
        with self.shop.observer.connect() as connection:
            return [
                tuple(
                    connection.scalar(sa.text(f"SELECT count(*) FROM {prefix}{query} = :id"), {"id": message})
                    for query in queries
                )
                for prefix in (*(f"{tenant}." for tenant in self.tenants), "")
            ]


@pytest.fixture
def tenants(shop):
    names = [f"tenant_{new_id()}" for _ in range(2)]
    is_postgresql = shop.observer.name == "postgresql"
    with shop.observer.begin() as connection:
        for name in names:
            connection.exec_driver_sql(f"CREATE SCHEMA {name}")
            for table in ("inbox", "credits"):
                like = f"(LIKE {table} INCLUDING ALL)" if is_postgresql else f"LIKE {table}"
                connection.exec_driver_sql(f"CREATE TABLE {name}.{table} {like}")
    yield names
    with shop.observer.begin() as connection:
        for name in names:
            connection.exec_driver_sql(f"DROP SCHEMA {name}{' CASCADE' if is_postgresql else ''}")


@pytest.fixture
def application(shop, tenants, selection, form, runtime, monkeypatch):
    return Application(shop, tenants, selection, form, runtime, monkeypatch)


class InjectedFault(Exception):
    pass


class Faults:
    """Fails one statement or commit of an engine."""

    def __init__(self, engine):
        self.remaining = None
        self.has_fired = False
        for name in ("before_cursor_execute", "commit"):
            sa.event.listen(engine, name, self.step)

    def arm(self, position):
        self.remaining, self.has_fired = position, False

    def step(self, connection, *_):
        if self.remaining is None:
            return
        self.remaining -= 1
        if self.remaining < 0:
            self.remaining, self.has_fired = None, True
            connection.invalidate()
            raise InjectedFault


@cases(REMEDIES)
def test_a_remedy_stores_each_row_for_its_tenant_whichever_statement_fails(application, form):
    def test():
        if "select_tenant(" not in REMEDIES[form]:
            application.add_listener()
        faults = Faults(application.engine)
        first, second = application.tenants
        code, done, nothing = REMEDIES[form], (ROWS_PER_MESSAGE, 1), (0, 0)
        for position in count():
            message = new_id()
            try:
                application.deliver(code, first, message, lambda position=position: faults.arm(position))
            except Exception:
                assert faults.has_fired
                assert application.stored(message) == [nothing] * 3
            else:
                assert application.stored(message) == [done, nothing, nothing]
            faults.remaining = None
            application.deliver(code, first, message)
            assert application.stored(message) == [done, nothing, nothing]
            if not faults.has_fired:
                break
        assert position >= 4  # The claim, two writes and the commit.

        # For the other tenant, the same id is a new message.
        application.deliver(code, second, message)
        assert application.stored(message) == [done, done, nothing]

    application.run(test)


@cases(REMEDIES)
def test_a_remedy_needs_its_selection_of_the_tenant(application, form):
    code = "".join(line for line in REMEDIES[form].splitlines(keepends=True) if "select_tenant(" not in line)

    def test():
        message = new_id()
        application.deliver(code, application.tenants[0], message)
        own, *elsewhere = application.stored(message)
        assert (own, sorted(elsewhere)) == ((0, 0), [(0, 0), (ROWS_PER_MESSAGE, 1)])

    application.run(test)


@cases(PRINTED)
def test_a_copied_example_raises_after_a_query_and_stores_nothing(application, form):
    def test():
        message = new_id()
        with pytest.raises(Exception, match=ERRORS[form]):
            application.deliver(PRINTED[form], application.tenants[0], message)
        assert application.stored(message) == [(0, 0)] * 3

    application.run(test)
