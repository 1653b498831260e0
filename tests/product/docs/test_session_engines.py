"""Run the manual's advice on sessions, engines and out-of-order messages on PostgreSQL."""

import asyncio
import re
from functools import partial
from inspect import isawaitable
from unittest.mock import patch

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, sessionmaker

from tests.support.generated import generated
from tests.support.pages import blocks, read_page, section
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

pytestmark = pytest.mark.tier("slow")

SPEC = "inbox: orders\ndialects: [postgresql]\nkey: {message_id: string(100)}\nconsumers: [credit]\n"
SERIALIZABLE = {"isolation_level": "SERIALIZABLE"}
NORTH = {"schema_translate_map": {None: "north"}}
CALLER_FORMS = ["none-claim", "copy-claim", "copy-deduplicate"]


class Base(DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "account"
    id: Mapped[int] = mapped_column(primary_key=True)
    paid: Mapped[int]
    version: Mapped[int] = mapped_column(default=0)


async def resolved(result):
    return await result if isawaitable(result) else result


class Application:
    """Delivers one message through `consume_*`, `claim_*` or `deduplicate_*`. Its handlers take a sync session."""

    def __init__(self, observer, form, api):
        runtime, self.function = form.split("-")
        mode = "" if self.function == "consume" else "transaction: caller\n"
        self.package = generated(f"{SPEC}{mode}runtime: {runtime}\napi: {api}\n")
        self.observer = observer
        self.is_async = api == "async"
        self.sessionmaker = async_sessionmaker if self.is_async else sessionmaker
        self.engine = (create_async_engine if self.is_async else sa.create_engine)(observer.url)
        self.runner = asyncio.Runner()

    def documented(self, name):
        """Return what the manual's examples define under this name."""
        names = {"engine": self.engine, "sessionmaker": self.sessionmaker}
        for block in blocks(section("transactions.md", "Isolation level and connection options")):
            exec(block.text, names)
        advice = section("tenants.md", "Give each session its tenant")
        (bind,), (factory,) = re.findall("`(bind=.*?)`", advice), blocks(advice)
        exec(factory.text.replace("info=", f"{bind}, info="), names)
        return names[name]

    def deliver(self, sessions, handler, options_before_claim=None, message_id="m-1"):
        def handle(session, message=None):
            return session.run_sync(handler) if self.is_async else handler(session)

        key = self.package.MessageKey(message_id=message_id)
        if self.function == "consume":
            with patch(f"{self.package.__name__}.handlers.credit.handle", handle):
                self.runner.run(resolved(self.package.consume_credit(sessions, key, {})))
        else:
            self.runner.run(self._route(sessions(), key, handle, options_before_claim))

    async def _route(self, session, key, handle, options):
        try:
            if options:
                await resolved(session.connection(execution_options=options))
            if self.function == "claim":
                if await resolved(self.package.claim_credit(session, key)):
                    await resolved(handle(session))
            elif self.is_async:
                async with self.package.deduplicate_credit(session, key) as is_new:
                    if is_new:
                        await handle(session)
            else:
                with self.package.deduplicate_credit(session, key) as is_new:
                    if is_new:
                        handle(session)
            await resolved(session.commit())
        finally:
            await resolved(session.close())

    def pay_during_another_payment(self, session):
        account = session.get_one(Account, 1)
        with self.observer.begin() as connection:
            connection.execute(sa.update(Account).values(paid=Account.paid + 7))
        account.paid += 10

    def stored(self, schema="public"):
        """Return the amount paid and the number of markers in a schema."""
        with self.observer.execution_options(schema_translate_map={None: schema}).connect() as connection:
            markers = connection.scalar(sa.select(sa.func.count()).select_from(self.package.Marker))
            return connection.scalar(sa.select(Account.paid)), markers

    def pay_and_count_markers(self, sessions):
        """Return how many markers the payment's transaction sees. Only the claim's own sees an uncommitted one."""
        markers = []

        def handle(session):
            pay(session)
            markers.extend(session.connection({"mapper": Account}).execute(sa.select(self.package.Marker)))

        self.deliver(sessions, handle)
        return len(markers)


def pay(session):
    session.get_one(Account, 1).paid += 10


@pytest.fixture(scope="module")
def observer():
    with postgresql_database() as url:
        engine = sa.create_engine(url.set(drivername=POSTGRESQL_DRIVER))
        yield engine
        engine.dispose()


@pytest.fixture(params=["copy-consume", "none-consume", *CALLER_FORMS])
def form(request):
    return request.param


@pytest.fixture(params=["sync", "async"])
def app(request, observer, form):
    app = Application(observer, form, request.param)
    for schema in ("public", "north"):
        with observer.execution_options(schema_translate_map={None: schema}).begin() as connection:
            connection.exec_driver_sql(f"DROP SCHEMA IF EXISTS {schema} CASCADE; CREATE SCHEMA {schema}")
            Base.metadata.create_all(connection, checkfirst=False)
            app.package.Marker.metadata.create_all(connection, checkfirst=False)
            connection.execute(sa.insert(Account).values(id=1, paid=0))
    with app.runner:
        yield app
        app.runner.run(resolved(app.engine.dispose()))


def test_options_after_the_claim_raise(app):
    def handle(session):
        session.connection(execution_options=SERIALIZABLE | NORTH)
        app.pay_during_another_payment(session)

    with pytest.raises(app.package.AtomicityError, match="options"):
        app.deliver(app.sessionmaker(app.engine), handle)
    assert app.stored() == app.stored("north") == (0, 0)


@pytest.mark.parametrize("form", ["copy-consume"])
def test_options_raise_in_a_handler_without_a_marker_too(app):
    def handle(session):
        session.connection(execution_options=NORTH)
        pay(session)

    spec = SPEC.replace("[credit]", "{credit: {effect: natural}, email: {}}")
    app.package = generated(spec + ("api: async\n" if app.is_async else ""))
    with pytest.raises(app.package.AtomicityError, match="options"):
        app.deliver(app.sessionmaker(app.engine), handle)
    assert app.stored() == app.stored("north") == (0, 0)


def test_the_engines_isolation_level_prevents_a_lost_update(app):
    sessions = app.documented("SessionLocal")
    with pytest.raises(sa.exc.OperationalError, match="could not serialize"):
        app.deliver(sessions, app.pay_during_another_payment)
    app.deliver(sessions, pay)
    app.deliver(sessions, pay)
    assert app.stored() == (17, 1)


def test_the_engines_schema_map_applies_to_the_row_and_the_marker(app):
    north, public = (partial(app.documented("tenant_session"), tenant) for tenant in ("north", "public"))
    app.deliver(north, pay)
    app.deliver(north, pay)
    assert app.stored() == (0, 0)
    app.deliver(public, pay)
    assert app.stored("north") == app.stored() == (10, 1)


def test_the_schema_map_does_not_apply_to_text(app):
    def handle(session):
        session.execute(sa.text("UPDATE account SET paid = 10"))

    app.deliver(partial(app.documented("tenant_session"), "north"), handle)
    assert (app.stored("north"), app.stored()) == ((0, 1), (10, 0))


def test_only_the_version_check_keeps_the_newer_state(app):
    (check,) = re.findall("`(WHERE account.version.*?)`", read_page("guarantees.md"))

    def deliver(version, condition):
        def handle(session):
            upsert = sa.text(
                "INSERT INTO account VALUES (1, :paid, :version) "
                f"ON CONFLICT (id) DO UPDATE SET paid = :paid, version = :version {condition}"
            )
            session.execute(upsert, {"paid": 10 * version, "version": version})

        app.deliver(app.sessionmaker(app.engine), handle, message_id=f"m-{version}")
        return app.stored()

    with app.observer.begin() as connection:
        connection.execute(sa.delete(Account))
    assert [deliver(version, check) for version in (2, 4, 3)] == [(20, 1), (40, 2), (40, 3)]
    assert deliver(1, "") == (10, 4)


@pytest.mark.parametrize("form", ["none-consume", "copy-consume"])
def test_a_factory_passes_the_key_to_the_handler(app):
    advice = section("transactions.md", "Passing a session or a factory")
    factory, lookup = re.search(r"`(lambda: SessionLocal.*?)`.* read `(.*?)`", advice).groups()
    sessions = app.sessionmaker(app.engine)
    seen = []

    def handle(session):
        seen.append(eval(lookup, {"session": session}).message_id)
        pay(session)

    for message_id in ("m-1", "m-2", "m-1"):
        names = {"SessionLocal": sessions, "key": app.package.MessageKey(message_id=message_id)}
        app.deliver(eval(factory, names), handle, message_id=message_id)
    assert (seen, app.stored()) == (["m-1", "m-2"], (20, 2))


def test_a_placeholder_schema_keeps_one_inbox_table(app):
    accounts = Account.__table__.to_metadata(sa.MetaData(), schema="tenant")

    def handle(session):
        session.execute(accounts.update().values(paid=10))

    for schema in ("north", "public"):
        app.deliver(app.sessionmaker(app.engine.execution_options(schema_translate_map={"tenant": schema})), handle)
    assert app.stored("north") == (10, 0)
    assert app.stored() == (0, 1)


@pytest.mark.parametrize("form", CALLER_FORMS)
def test_options_before_the_claim_apply(app):
    deliver = partial(app.deliver, app.sessionmaker(app.engine))
    with pytest.raises(sa.exc.OperationalError, match="could not serialize"):
        deliver(app.pay_during_another_payment, options_before_claim=SERIALIZABLE)
    deliver(pay, options_before_claim=NORTH)
    assert app.stored() == (7, 0)
    assert app.stored("north") == (10, 1)


def test_a_second_engine_can_read_but_not_write(app):
    sessions = app.sessionmaker(app.engine, binds={Base: app.engine.execution_options()})
    with pytest.raises(app.package.AtomicityError, match="second engine"):
        app.deliver(sessions, pay)
    assert app.stored() == (0, 0)
    app.deliver(sessions, lambda session: session.get_one(Account, 1) and None)
    assert app.stored() == (0, 1)


def test_a_marker_that_is_bound_to_the_same_engine_shares_the_transaction(app):
    second = app.engine.execution_options()
    sessions = app.sessionmaker(app.engine, binds={Base: second, app.package.Marker: second})
    assert app.pay_and_count_markers(sessions) == 1
    assert app.stored() == (10, 1)


def test_a_delivery_fails_if_the_marker_has_no_engine(app):
    with pytest.raises((app.package.AtomicityError, sa.exc.UnboundExecutionError)):
        app.deliver(app.sessionmaker(binds={Base: app.engine}), pay)
    assert app.stored() == (0, 0)
