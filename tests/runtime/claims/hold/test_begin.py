"""`with begin(db):` acts like `with db.begin():`, but continues a transaction that the route has begun.

The invariant: if the block ends normally, the route's earlier writes are committed. A later block in that session never
claims silently without the writes or the settings of a transaction that an earlier block ended.
"""

from contextlib import contextmanager, suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_scoped_session, async_session
from sqlalchemy.orm import Session, scoped_session

from tests.runtime.claims.hold.application import awaited, fail, sql, write
from tests.runtime.claims.hold.drivers import MYSQL, SQL_SERVER_DRIVERS, SQLITE, on
from tests.runtime.claims.hold.tables import NOTHING, Stored
from tests.runtime.claims.hold.tenant_ways import LOST_AT_COMMIT, WAYS, Order, Shop, pay

each_database = on("psycopg", "asyncpg", "pymysql", *SQLITE)


def begin(app, db):
    return app.entered(app.caller.begin(async_session(db) or db))


def receive(app, db, work=write, message="1"):
    with begin(app, db):
        if app.claim(db, message):
            work(db)


@contextmanager
def authenticated(app):
    """Open a request's session, which has run a query."""
    assert app.caller  # Applications import the package before a request begins.
    with app.session() as db:
        sql(db, "SELECT 1").all()
        yield db


@on("psycopg", "asyncpg", "pymysql", SQL_SERVER_DRIVERS[0], *SQLITE)
def test_earlier_writes_commit_with_a_new_message_and_with_a_duplicate(app):
    for _ in range(2):
        with authenticated(app) as db:
            write(db, "r")
            receive(app, db)
            assert not db.in_transaction()
    assert app.stored() == Stored("arr", 1)


@each_database
def test_a_failure_undoes_the_earlier_writes_and_a_retry_without_them_raises_once(app):
    with authenticated(app) as db:
        write(db, "r")
        with pytest.raises(TimeoutError, match="a temporary failure"):
            receive(app, db, fail)
        with pytest.raises(app.caller.AtomicityError, match="rolled back the writes"):
            receive(app, db)
        assert app.stored() == NOTHING
        receive(app, db)
    assert app.stored() == Stored("a", 1)


@each_database
@pytest.mark.parametrize("end", [Session.commit, Session.rollback, Session.close], ids=lambda end: end.__name__)
def test_the_work_cannot_end_the_continued_transaction(app, end):
    def work(db):
        write(db)
        with suppress(app.caller.AtomicityError):
            end(db)

    with authenticated(app) as db, pytest.raises(app.caller.AtomicityError):
        receive(app, db, work)
    assert app.stored() == NOTHING


@on(*SQLITE)
@pytest.mark.parametrize("owner", ["begin", "own begin", "savepoint", "claim"])
def test_a_transaction_that_other_code_will_end_is_left_untouched(app, owner):
    with app.session() as db:
        if owner == "claim":
            app.claim(db, "other")
        block = {"begin": lambda: begin(app, db), "own begin": db.begin, "savepoint": db.begin_nested}.get(
            owner, suppress
        )
        with block():
            write(db, "r")
            with pytest.raises(app.caller.AtomicityError, match="the inbox must not commit"):
                receive(app, db)
        db.commit()
    assert app.stored() == Stored("r", int(owner == "claim"))


@each_database
def test_a_batch_and_a_service_that_commits(app):
    for messages in ("12", "23"):
        with authenticated(app) as db, begin(app, db), app.batch(db, messages) as new, app.service(db) as inner:
            for message in new:
                write(inner, message)
                inner.commit()
    assert app.stored() == Stored("123", 3)


@on(*SQLITE)
def test_a_service_that_commits_the_continued_session_is_told_so_before_any_claim(app):
    is_rejected = pytest.raises(app.caller.AtomicityError, match="committed inside service_session")
    with authenticated(app) as db, is_rejected, begin(app, db), app.service(db):
        write(db)
        db.commit()
    assert app.stored() == NOTHING


@on(*SQLITE)
def test_a_scoped_session(app):
    scoped = async_scoped_session(app.sessions, lambda: 1) if app.is_async else scoped_session(app.sessions)
    inbox = app.caller
    for _ in range(2):
        awaited(scoped.execute(sa.select(1)))
        with app.entered(inbox.begin(scoped)):
            if awaited(inbox.claim_credit(scoped, app.key())):
                with app.entered(inbox.service_session(scoped)):
                    awaited(scoped.execute(sa.text("INSERT INTO work VALUES ('a')")))
                    awaited(scoped.commit())
        awaited(scoped.remove())
    assert app.stored() == Stored("a", 1)


@on("psycopg", "asyncpg")
@pytest.mark.parametrize("runtime", ["copy"])
def test_deduplicate_has_the_setting_and_raises_in_a_block_that_lacks_it(app):
    def deduplicate(db, message):
        with begin(app, db), app.entered(app.caller.deduplicate_credit(async_session(db) or db, app.key(message))):
            write(db, sql(db, "SHOW app.tenant").scalar())

    with authenticated(app) as db:
        sql(db, "SET LOCAL app.tenant = 'n'")
        deduplicate(db, "1")
        with pytest.raises(app.caller.AtomicityError, match="could use another tenant's data"):
            deduplicate(db, "2")
    assert app.stored() == Stored("n", 1)


@on("psycopg", "pymysql")
@pytest.mark.parametrize("mode", ["create_savepoint", "conditional_savepoint"])
def test_requests_under_a_rollback_fixture(app, mode):
    assert app.caller
    with app.engine.connect() as connection, connection.begin() as outer:
        for message in "112":
            with Session(connection, join_transaction_mode=mode) as db:
                sql(db, "SELECT 1").all()
                receive(app, db, message=message)
        assert connection.scalar(sa.text("SELECT count(*) FROM work")) == 2
        outer.rollback()
    assert app.stored() == NOTHING


@on(*MYSQL[:2], MYSQL[3])
@pytest.mark.parametrize("runtime", ["none"])
def test_the_work_reads_the_snapshot_of_the_routes_query(app, rival):
    seen = []
    with authenticated(app) as db:
        sql(db, "SELECT * FROM work").all()
        rival.deliver(message="other")
        receive(app, db, lambda db: seen.extend(sql(db, "SELECT * FROM work").scalars()))
    assert (seen, app.stored()) == ([], Stored("a", 2))


@pytest.mark.parametrize("runtime", ["none"])
@pytest.mark.parametrize(("driver", "way"), [("pymysql" if way == "use_database" else "psycopg", way) for way in WAYS])
def test_a_block_has_the_tenant_and_a_second_one_has_it_or_raises(app, url, way):
    with Shop(url, app.caller.Marker) as shop, WAYS[way](shop) as db:
        db.execute(sa.select(1))  # as in authentication
        receive(app, db, pay)
        assert shop.paid() == ["north"]
        if way in LOST_AT_COMMIT:
            with pytest.raises(app.caller.AtomicityError, match="could use another tenant's data"):
                receive(app, db, pay, "2")
        else:
            receive(app, db, pay, "2")
        assert shop.paid() == ["north"] * (1 if way in LOST_AT_COMMIT else 2)


@on("psycopg")
@pytest.mark.parametrize("way", ["map", "set"])
def test_the_first_line_of_each_block_can_select_the_tenant(app, url, way):
    def select(db):
        if way == "map":
            db.connection(execution_options=shop.map)
        else:
            sql(db, f"SET LOCAL search_path = {shop.schema}")

    with Shop(url, app.caller.Marker) as shop, shop.sessions() as db:
        for message in "123":
            if message == "2":
                select(db)  # The last block needs it again.
            with begin(app, db):
                if message != "2":
                    select(db)
                if app.claim(db, message):
                    pay(db)
        assert shop.paid() == ["north"] * 3


@on("psycopg")
def test_each_claim_raises_until_the_tenant_is_selected_again(app):
    with authenticated(app) as db:
        sql(db, "SET LOCAL app.tenant = 'n'")
        receive(app, db)
        with begin(app, db):
            for message in "23":
                with pytest.raises(app.caller.AtomicityError, match=r"SET LOCAL APP\.TENANT"):
                    app.claim(db, message)
    assert app.stored() == Stored("a", 1)


@on("psycopg")
def test_the_routes_objects_are_not_reloaded(app, url):
    with Shop(url, app.caller.Marker) as shop, shop.sessions() as db:
        order = db.get(Order, 0)
        with shop.observer.begin() as connection:
            connection.execute(sa.update(Order).values(paid=5))
        seen = []
        receive(app, db, lambda _: seen.append(order.paid))
        assert seen == [0]
