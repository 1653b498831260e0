"""`consume_*` runs in the request's own session, continues its transaction, and leaves it open.

The invariant: if the call returns, the route's earlier writes are committed. A later call in that session never runs
silently without the writes or the settings of a transaction that an earlier call ended.
"""

import asyncio
import random
from contextlib import contextmanager, nullcontext
from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from tests.runtime.claims.hold.application import CONSUME, awaited, fail, sql, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, MYSQL, SQL_SERVER_DRIVERS, SQLITE, on
from tests.runtime.claims.hold.requests import request
from tests.runtime.claims.hold.tables import NOTHING, Stored


class Base(DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "given_account"
    id: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    balance: Mapped[int] = mapped_column(default=0)


@pytest.fixture
def balances(tables):
    """Store account 1, and provide a function that reads the committed balances."""
    Base.metadata.create_all(tables.engine)
    tables.execute("DELETE FROM given_account", "INSERT INTO given_account VALUES (1, 0)")

    def balances():
        with tables.engine.connect() as connection:
            return connection.scalars(sa.select(Account.balance).order_by(Account.id)).all()

    return balances


def add_pending(db):
    db.add(Account(id=2, balance=7))


def add_flushed(db):
    add_pending(db)
    db.flush()


def add_raw(db):
    sql(db, "INSERT INTO given_account VALUES (2, 7)")


each_form = pytest.mark.parametrize("form", ["session", "scoped"])
each_write = pytest.mark.parametrize("earlier_write", [add_pending, add_flushed, add_raw])


@on(*MAIN_DRIVERS)
@each_write
@pytest.mark.parametrize("outcome", ["PROCESSED", "DUPLICATE"])
def test_earlier_writes_are_committed(app, balances, earlier_write, outcome):
    if outcome == "DUPLICATE":
        app.deliver(CONSUME)
    with request(app, autoflush=False) as route:
        earlier_write(route.db)
        assert route.consume() == outcome
        assert not route.db.in_transaction()
    assert (app.stored(), balances()) == (Stored("a", 1), [0, 7])


@on("psycopg", *SQLITE)
def test_a_duplicate_raises_if_the_commit_of_the_earlier_writes_is_skipped(app, monkeypatch):
    app.deliver(CONSUME)
    with monkeypatch.context() as patch, request(app) as route:
        patch.setattr(app.engine.dialect, "do_commit", lambda pooled: None)
        write(route.db, "r")
        with pytest.raises(app.managed.AtomicityError, match="did not commit the transaction"):
            route.consume()
    assert app.stored() == Stored("a", 1)


@on(*SQLITE)
def test_a_pending_change_is_committed(app, balances):
    with request(app, autoflush=False) as route:
        account = route.db.get(Account, 1)
        account.balance = 7
        route.consume()
    assert balances() == [7]


@on(SQL_SERVER_DRIVERS[0])
def test_earlier_writes_are_committed_for_a_duplicate_on_sql_server(app):
    for _ in range(2):
        with request(app) as route:
            write(route.db, "r")
            route.consume()
    assert app.stored() == Stored("arr", 1)


@on(*SQLITE)
@each_form
@each_write
def test_a_retry_without_the_rolled_back_writes_raises(app, balances, form, earlier_write):
    with request(app, form) as route:
        earlier_write(route.db)
        with pytest.raises(TimeoutError, match="a temporary failure"):
            route.consume(fail)
        with pytest.raises(app.managed.AtomicityError, match="rolled back the writes"):
            route.consume()
        assert (app.stored(), balances()) == (NOTHING, [0])
        earlier_write(route.db)
        assert route.consume() == "PROCESSED"
        assert route.consume() == "DUPLICATE"
    assert (app.stored(), balances()) == (Stored("a", 1), [0, 7])


@on(*SQLITE)
@each_form
def test_a_retry_after_only_a_query_works(app, balances, form):
    with request(app, form) as route:
        route.db.get(Account, 1)
        with pytest.raises(TimeoutError, match="a temporary failure"):
            route.consume(fail)
        assert [route.consume(message=message) for message in "12"] == ["PROCESSED"] * 2


@on("psycopg", "asyncpg", "pymysql")
def test_a_lock_timeout_raises_and_stores_nothing(app, rival, balances):
    app.connect()
    is_postgresql = app.engine.name == "postgresql"
    with rival.begin() as other, request(app) as route:
        assert rival.claim(other)
        sql(route.db, "SET LOCAL lock_timeout = 1" if is_postgresql else "SET innodb_lock_wait_timeout = 0")
        add_raw(route.db)
        with pytest.raises(sa.exc.DBAPIError) as error:
            route.consume()
        assert app.managed.classify(error.value).name == "TRANSIENT"
        assert not route.db.in_transaction()
    assert balances() == [0]


@on("psycopg", "pymysql")
@pytest.mark.parametrize("runtime", ["copy"])
def test_a_lost_connection_raises_although_a_restart_is_allowed(app, balances):
    restart = import_module(f"{app.managed.__name__}._core.consume.restart_sync")
    with request(app, "scoped") as route, restart.allowing_restart():
        add_raw(route.db)
        app.tables.kill(route.db.connection())
        with pytest.raises(sa.exc.DBAPIError):
            route.consume()
    assert (app.stored(), balances()) == (NOTHING, [0])


@on(*SQLITE)
@each_form
@pytest.mark.parametrize("outcome", ["PROCESSED", "DUPLICATE"])
@pytest.mark.parametrize("commits_first", [False, True])
def test_the_routes_objects_stay_attached(app, balances, form, outcome, commits_first):
    if outcome == "DUPLICATE":
        app.deliver(CONSUME)
    with request(app, form, expire_on_commit=False) as route:
        account = route.db.get(Account, 1)
        if commits_first:
            route.db.commit()
        assert route.consume() == outcome
        assert not sa.inspect(account).expired  # Async code could not read it.
        account.balance = 7
        route.db.commit()
    assert balances() == [7]


@on(*SQLITE)
@each_form
def test_the_handler_gets_the_session_itself(app, form):
    seen = []
    with request(app, form) as route:
        route.consume(seen.append)
        assert seen == [route.db]


@on(*(driver for driver in MAIN_DRIVERS if driver in MYSQL))
def test_the_routes_lock_lasts_until_the_commit(app, balances):
    def try_lock(_db):
        with pytest.raises(sa.exc.OperationalError):
            app.tables.execute("SELECT * FROM given_account FOR UPDATE NOWAIT")

    with request(app) as route:
        sql(route.db, "SELECT * FROM given_account FOR UPDATE").all()
        assert route.consume(try_lock) == "PROCESSED"


SETTINGS = {
    "SET LOCAL SEARCH_PATH": lambda db: sql(db, "SET LOCAL search_path = public"),
    "SELECT SET_CONFIG": lambda db: sql(db, "SELECT set_config('app.tenant', 'north', true) FROM customer"),
    "SELECT PG_ADVISORY_XACT_LOCK": lambda db: sql(db, "/* north */ SELECT pg_advisory_xact_lock(1)"),
    "schema_translate_map": lambda db: db.connection(execution_options={"schema_translate_map": {None: "public"}}),
}


@on("psycopg", "asyncpg")
@each_form
@pytest.mark.parametrize("setting", SETTINGS)
def test_a_second_call_raises_until_it_has_the_setting_again(app, balances, form, setting):
    with request(app, form) as route:
        SETTINGS[setting](route.db)
        account = route.db.get(Account, 1)
        route.consume()
        for _ in range(2):
            with pytest.raises(app.managed.AtomicityError, match=f"ran `.*{setting}"):
                route.consume(message="2")
            assert account.balance == 0  # This begins a transaction, but selects no tenant.
        route.db.rollback()
        SETTINGS[setting](route.db)
        route.consume(message="2")
        route.db.close()
        route.consume(message="3")
    assert app.stored() == Stored("aaa", 3)


NO_SETTINGS = {
    "reflection": lambda db: sa.Table("customer", sa.MetaData(), autoload_with=db.connection()),
    "logging_token": lambda db: db.connection(execution_options={"logging_token": "orders"}),
}


@on("pymysql", "asyncmy-on-mysql")
@pytest.mark.parametrize("use", NO_SETTINGS)
def test_a_second_call_needs_no_option_that_cannot_select_a_tenant(app, use):
    with request(app) as route:
        NO_SETTINGS[use](route.db)
        assert [route.consume(message=message) for message in "12"] == ["PROCESSED"] * 2


@on("psycopg", "asyncpg")
def test_a_second_call_gets_the_setting_from_a_listener(app):
    with request(app) as route:
        sa.event.listen(route.db, "after_begin", lambda _db, _, c: c.exec_driver_sql("SET LOCAL search_path = public"))
        sql(route.db, "SELECT now()")
        assert [route.consume(message=message) for message in "121"] == ["PROCESSED", "PROCESSED", "DUPLICATE"]


@on(*SQLITE)
@each_form
@pytest.mark.parametrize("owner", ["begin", "begin_nested", "begin_nested after a query", "claim"])
def test_a_transaction_that_other_code_ends_is_left_alone(app, form, owner):
    with request(app, form) as route:
        if owner == "claim":
            app.claim(route.db, "outer")
        elif owner == "begin_nested after a query":
            write(route.db, "")  # On SQLite, only a write begins the transaction.
            route.db.begin_nested()
        else:
            getattr(route.db, owner)()
        write(route.db, "r")
        with pytest.raises(app.managed.AtomicityError, match="must not commit"):
            route.consume()
        route.db.commit()
    assert app.stored() == Stored("r", owner == "claim")


@on(*SQLITE)
@pytest.mark.parametrize("is_continued", [False, True])
def test_a_handler_cannot_deliver_in_its_own_session(app, is_continued):
    with request(app) as route:
        if is_continued:
            sql(route.db, "SELECT 1")
        with pytest.raises(app.managed.AtomicityError, match="must not commit"):
            route.consume(lambda _db: route.consume(message="2"))
    assert app.stored() == NOTHING


@on("aiosqlite", "asyncpg")
def test_the_second_of_two_concurrent_calls_raises(app, balances):
    async def both():
        calls = [app.delivery(CONSUME, write, message, route.given) for message in "12"]
        return await asyncio.gather(*calls, return_exceptions=True)

    with request(app) as route:
        add_pending(route.db)  # The first call awaits its flush, before it has claimed anything.
        first, second = awaited(both())
    assert (first.outcome.name, type(second)) == ("PROCESSED", app.managed.AtomicityError)
    assert (app.stored(), balances()) == (Stored("a", 1), [0, 7])


@on("psycopg", *SQLITE)
@pytest.mark.parametrize("ending", ["commit", "rollback", "close"])
def test_the_handler_cannot_end_a_continued_transaction(app, ending):
    with request(app) as route:
        write(route.db, "r")
        with pytest.raises(app.managed.AtomicityError):
            route.consume(lambda db: getattr(db, ending)())
    assert app.stored() == NOTHING


@contextmanager
def connected(app):
    with app.entered(app.sessions.kw["bind"].connect()) as connection:
        yield connection


@on(*SQLITE)
@pytest.mark.parametrize("is_ours", [True, False])
def test_a_session_on_a_connection_must_be_the_one_that_commits_it(app, is_ours):
    with connected(app) as connection, request(app, bind=connection) as route:
        if not is_ours:
            awaited(connection.exec_driver_sql("SELECT 1"))
        write(route.db, "r")
        rejected = pytest.raises(app.managed.AtomicityError, match="already in a transaction")
        with nullcontext() if is_ours else rejected:
            route.consume()
    assert app.stored() == (Stored("ar", 1) if is_ours else NOTHING)


@pytest.mark.combine("runtime", "mode", "form", "driver")
@on("psycopg", "pymysql", *SQLITE)
@each_form
@pytest.mark.parametrize("mode", ["create_savepoint", "conditional_savepoint"])
def test_under_a_rollback_fixture(app, balances, form, mode):
    testing = import_module(f"{app.managed.__name__}.testing")
    with connected(app) as connection:
        with (
            app.entered(testing.simulate_commits(connection)),
            request(app, form, bind=connection, join_transaction_mode=mode) as route,
        ):
            account = route.db.get(Account, 1)
            add_pending(route.db)
            with pytest.raises(TimeoutError, match="a temporary failure"):
                route.consume(lambda db: (write(db), fail()))
            outcomes = [route.consume(lambda _db: setattr(account, "balance", 5)) for _ in range(2)]
            assert outcomes == ["PROCESSED", "DUPLICATE"]
            assert route.db.join_transaction_mode == mode
            assert route.db.scalars(sa.select(Account.balance).order_by(Account.id)).all() == [5, 7]
            assert not sql(route.db, "SELECT * FROM work").all()
        awaited(connection.rollback())
    assert (app.stored(), balances()) == (NOTHING, [0])


@on("psycopg", "asyncpg", "pymysql", *SQLITE)
def test_random_routes_lose_no_write_silently(app):
    """Each write is stored, unless the next call raised."""
    choose = random.Random(184).choice
    expected, markers, numbers = [], set(), iter(range(10**6))
    for _ in range(12):
        with request(app, choose(["session", "scoped"])) as route:
            uncommitted, has_lost_writes = [], False
            for _ in range(8):
                step, message = choose(["read", "write", "call", "call", "fail"]), choose("123456789")
                if step == "read":
                    sql(route.db, "SELECT * FROM work").all()
                elif step == "write":
                    uncommitted.append(f"{next(numbers)},")
                    write(route.db, uncommitted[-1])
                elif has_lost_writes and not uncommitted:
                    with pytest.raises(app.managed.AtomicityError, match="rolled back the writes"):
                        route.consume(write, message)
                    has_lost_writes = False
                elif step == "fail":
                    with pytest.raises(TimeoutError):
                        route.consume(fail, "fails")
                    uncommitted, has_lost_writes = [], bool(uncommitted)
                else:
                    assert route.consume(write, message) == ("DUPLICATE" if message in markers else "PROCESSED")
                    expected += uncommitted + ["a"] * (message not in markers)
                    markers.add(message)
                    uncommitted, has_lost_writes = [], False
        assert app.stored() == Stored("".join(sorted(expected)), len(markers))
