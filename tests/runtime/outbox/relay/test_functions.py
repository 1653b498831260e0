"""The application's own `send`, and `relay_once`."""

import asyncio
from threading import Event

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session

from tests.runtime.outbox.relay.conftest import on
from tests.runtime.outbox.relay.table import FUTURE, PAST, Broker, Table, module


def test_send_gets_what_was_published(table):
    account = "\U0001f600 %s :x"
    with Session(table.engine) as session, session.begin():
        credited = module("messages").Credited(account=account, amount=5)
        id = str(module("outbox").publish(session, credited, headers={"tenant": "7"}))
    sent = []
    assert table.relay_once(sent.append) == 1
    (message,) = sent
    assert isinstance(message, module("outbox").OutgoingMessage)
    assert (message.id, message.to, message.key, message.type) == (id, "credits", account, "Credited")
    assert message.fields() == {"account": account, "amount": 5}
    assert message.headers == {"tenant": "7", "message_id": id, "id": id, "type": "Credited"}


def test_relay_once_stays_in_the_transaction_of_a_test(table):
    table.add("a1")
    sent = []
    with Session(table.engine) as session:
        sessions = module("testing").sessions_in(session)
        module("outbox").publish(session, module("messages").Credited(account="b", amount=1))
        assert [module("outbox").relay_once(sessions, sent.append) for _ in range(2)] == [2, 0]
    assert [message.key for message in sent] == ["a", "b"]
    assert table.waiting() == ["a1"]


def test_the_pool_gets_its_connection_back_with_transactions(table):
    table.add("a1", claimed_until=FUTURE)
    table.engine.dispose()
    table.relay_once(print)
    with table.engine.connect() as connection:
        connection.execute(table.table.delete())
    assert table.waiting() == ["a1"]


@on("sqlite")
def test_an_engine_that_sends_begin_itself_commits(table):
    engine = sa.create_engine(table.engine.url, connect_args={"isolation_level": None}, poolclass=sa.NullPool)
    sa.event.listen(engine, "begin", lambda connection: connection.exec_driver_sql("BEGIN"))
    table.add("a1")
    assert Table(engine).relay_once(lambda _: None) == 1
    assert not table.waiting()


@on("sqlite")
def test_an_error_is_logged_and_stored(table, caplog):
    def send(_message):
        raise ValueError("no such mailbox")

    table.add("a1")
    assert table.relay_once(send) == 0
    (stored,) = table.rows()
    assert stored.error == "ValueError: no such mailbox"
    assert caplog.messages == [
        f"relay: cannot send {stored.id} to credits: {stored.error}; will be retried in 1 s (attempt 1)"
    ]


@on("sqlite")
def test_a_coroutine_is_not_a_confirmation_in_a_sync_package(table):
    async def send(_message):
        pass

    table.add("a1")
    assert table.relay_once(send) == 0
    assert "`api: sync`" in table.rows()[0].error


def test_a_session_is_not_a_factory():
    with pytest.raises(TypeError, match=r"cannot use a session of yours\. Pass your sessionmaker"):
        module("outbox").relay_once(Session(), print)


@pytest.mark.parametrize(
    ("table", "driver"),
    [
        ("postgresql", "psycopg2"),
        ("postgresql", "pg8000"),
        ("mysql", "mysqldb"),
        ("mysql", "mysqlconnector"),
        ("mariadb", "mariadbconnector"),
    ],
    indirect=["table"],
)
def test_other_drivers(table, driver):
    engine = sa.create_engine(table.engine.url.set(drivername=f"{table.engine.name}+{driver}"), poolclass=sa.NullPool)
    table.add("a1", "b1", "a2")
    table.add("b2", padding=9000)
    assert Table(engine).drain(Broker(rejects=["a1"])).received == ["b1", "b2"]
    table.retry_at(PAST)
    assert Table(engine).drain(Broker()).received == ["a1", "a2"]


@pytest.fixture
def slow_publisher(tune):
    """Provide the publisher's class, for which every call of `send` counts as slow."""
    tune(_TURN_SECONDS=0)
    return module("_core.outbox.own_sync").FunctionPublisher


@on("sqlite")
def test_a_slow_send_delays_shutdown_by_one_message(table, slow_publisher):
    table.add("a1", "b1", "c1")
    stop = Event()
    table.drain(slow_publisher(lambda _: stop.set()), stop=stop)
    assert table.waiting() == ["b1", "c1"]
    assert not any(stored.failed for stored in table.rows())


@on("sqlite")
def test_the_rest_of_a_slow_wave_precedes_the_next_wave(table, slow_publisher):
    table.add("a1", "b1", "b2")
    sent = []
    table.drain(slow_publisher(sent.append))
    assert [message.fields()["name"] for message in sent] == ["a1", "b1", "b2"]


@on("sqlite")
def test_a_slow_wave_is_settled_and_claimed_in_parts(table, slow_publisher, tune):
    tune(_BATCH_SECONDS=0)
    table.add("a1", "b1")
    claims = []
    table.drain(slow_publisher(lambda _: claims.append([bool(stored.claimed_until) for stored in table.rows()])))
    assert claims == [[True, False], [True]]


@pytest.mark.parametrize("is_in_test", [False, True], ids=["engine", "sessions_in"])
@pytest.mark.parametrize("driver", ["sqlite+aiosqlite", "postgresql+asyncpg", "postgresql+psycopg"])
def test_async(request, driver, is_in_test):
    outbox, messages, testing = (module(name, "outbox_async") for name in ("outbox", "messages", "testing"))
    url = request.getfixturevalue(f"{driver.partition('+')[0]}_url").set(drivername=driver)
    engine = create_async_engine(url, poolclass=sa.NullPool)
    sent = []

    async def send(message):
        if message.key == "a":
            raise asyncio.CancelledError  # as from awaiting a cancelled task
        sent.append(message.fields()["amount"])

    async def relay():
        async with engine.begin() as connection:
            await connection.run_sync(outbox.OUTBOX.table.create)
        async with AsyncSession(engine) as session:
            for amount, account in enumerate("abab"):
                await outbox.publish(session, messages.Credited(account=account, amount=amount))
            if is_in_test:
                sessions = await testing.sessions_in(session)
            else:
                await session.commit()
                sessions = async_sessionmaker(engine)
            return [await outbox.relay_once(sessions, send) for _ in range(2)]

    assert asyncio.run(relay()) == [2, 0]
    assert sent == [1, 3]
