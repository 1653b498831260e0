"""With `--schema`, a handler's textual SQL reaches that tenant, and the application's other connections do not."""

from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, sessionmaker

from tests.generator.changes.databases import url_of
from tests.support.command_line import one_line
from tests.support.generated import generated
from tests.support.repositories import execute

SPEC = """
inbox: orders
dialects: [postgresql, mysql, mariadb, mssql]
table: {schema: per-tenant}
key: {message_id: string(100)}
consumers: [credit]
broker: {kind: rabbitmq, client: pika}
dead_letters: {max_failures: 1}
"""
ASYNC_SPEC = SPEC.replace("pika", "faststream") + "api: async\n"
ASYNC_DRIVERS = {"postgresql": "asyncpg", "mysql": "asyncmy", "mariadb": "asyncmy"}
PAY = sa.text("INSERT INTO payment VALUES (:cents)")
each_database = pytest.mark.parametrize("tenants", list(ASYNC_DRIVERS), indirect=True)


class Tenants:
    """A default schema and a tenant's. Each has the table `payment`, and the tenant has dead letter 1."""

    def __init__(self, url):
        self.url = url
        self.engine = sa.create_engine(url, poolclass=sa.NullPool)
        self.name = f"100% :acme-{uuid4().hex[:8]}"
        self.quoted = self.engine.dialect.identifier_preparer.quote_identifier(self.name)
        self.payment = sa.Table("payment", sa.MetaData(), sa.Column("cents", sa.Integer))
        self.tenant = self.engine.execution_options(schema_translate_map={None: self.name})

    def fill(self):
        package = generated(SPEC)
        self.payment.create(self.engine)
        with self.tenant.begin() as connection:
            for table in (self.payment, package.Marker.__table__, package.models.DeadLetter.__table__):
                table.create(connection)
        key = package.MessageKey(message_id="dead")
        package.record_failure(sessionmaker(self.tenant), "credit", key, b'{"cents": 2}', {}, KeyError())

    def payments(self):
        """Return the payments of the default schema and of the tenant."""
        with self.engine.connect() as default, self.tenant.connect() as tenant:
            return [connection.scalars(self.payment.select()).all() for connection in (default, tenant)]


@pytest.fixture
def tenants(request):
    tenants = Tenants(url_of(request, request.param))
    with tenants.engine.begin() as connection:
        connection.exec_driver_sql(f"CREATE SCHEMA {tenants.quoted}")
    try:
        tenants.fill()
        yield tenants
    finally:
        if request.param != "postgresql":  # There, it is dropped with the test's database.
            with tenants.engine.begin() as connection:
                connection.exec_driver_sql(f"DROP SCHEMA {tenants.quoted}")


@pytest.fixture
def replay(tenants, call, monkeypatch):
    """Provide a function that replays the tenant's dead letter, with the application's sessions if it gets any."""

    def run(package, handle, sessions=None):
        monkeypatch.setattr(f"{package.__name__}.handlers.credit.handle", handle)
        monkeypatch.setattr(package, "sessions", sessions, raising=False)
        options = ["--sessions", f"{package.__name__}:sessions"] if sessions else []
        result = call(package, tenants.url, "dead-letters", "replay", "1", "--schema", tenants.name, *options)
        assert result.code == 0, result

    return run


def pay(session, message):
    session.execute(PAY, message)


@each_database
def test_textual_sql_reaches_the_tenant(tenants, replay):
    replay(generated(SPEC), pay)
    assert tenants.payments() == [[], [2]]


@each_database
def test_the_pool_gets_its_connections_back_unchanged(tenants, replay):
    execute(tenants.url, "INSERT INTO payment VALUES (1)")
    engine = sa.create_engine(tenants.url, pool_size=2, max_overflow=0)
    with engine.connect(), engine.connect():  # The command's transactions take turns on both.
        pass
    reconnections = []
    sa.event.listen(engine, "connect", lambda *_: reconnections.append(True))

    def pay_the_shared_amount(session, message):
        with engine.connect() as other:
            session.execute(PAY, {"cents": 10 * other.scalar(sa.text("SELECT cents FROM payment"))})

    replay(generated(SPEC), pay_the_shared_amount, sessionmaker(engine))
    assert (tenants.payments(), reconnections) == ([[1], [10]], [])


@each_database
def test_an_async_pool_gets_its_connections_back_unchanged(tenants, replay):
    execute(tenants.url, "INSERT INTO payment VALUES (1)")
    dialect = tenants.url.get_backend_name()
    engine = create_async_engine(tenants.url.set(drivername=f"{dialect}+{ASYNC_DRIVERS[dialect]}"))

    async def pay_the_shared_amount(session, message):
        async with async_factory.begin() as earlier:  # It leaves an idle connection that the tenant has used.
            await earlier.connection()
        async with engine.connect() as other:
            await session.execute(PAY, {"cents": 10 * await other.scalar(sa.text("SELECT cents FROM payment"))})

    async_factory = async_sessionmaker(engine)
    replay(generated(ASYNC_SPEC), pay_the_shared_amount, async_factory)
    assert tenants.payments() == [[1], [10]]


@pytest.mark.parametrize("tenants", ["postgresql"], indirect=True)
def test_a_shared_table_and_a_listeners_isolation_level_still_work(tenants, replay):
    execute(tenants.url, "CREATE TABLE price AS SELECT 3 AS cents")

    class SerializableSession(Session):
        pass

    @sa.event.listens_for(SerializableSession, "after_begin")
    def set_level(session, transaction, connection):
        if not transaction.nested:
            connection.exec_driver_sql("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")

    def pay_the_price(session, message):
        session.execute(sa.text("INSERT INTO payment SELECT cents FROM price"))

    replay(generated(SPEC), pay_the_price, sessionmaker(sa.create_engine(tenants.url), class_=SerializableSession))
    assert tenants.payments() == [[], [3]]


@pytest.mark.parametrize(
    "command", ["run credit --broker amqp://127.0.0.1:1", "dead-letters replay 1", "dead-letters replay 1 --dry-run"]
)
def test_no_handler_runs_with_the_option_on_sql_server(call, command):
    pytest.importorskip("pymssql")
    url = "mssql+pymssql://app@127.0.0.1:1/shop"  # The command must not connect.
    result = call(generated(SPEC), url, *command.split(), "--schema", "acme")
    assert "Omit --schema, and use a connection whose default schema" in one_line(result, 2)
