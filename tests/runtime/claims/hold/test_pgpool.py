"""Behind Pgpool-II, a transaction and its settings must end on the standby too, where the next request reads."""

from contextlib import suppress

import pytest
import sqlalchemy as sa

from tests.databases.topology.private_servers import Pgpool, PostgreSQL
from tests.runtime.claims.hold.application import BLOCK, CONSUME, GUARDED_FORMS, RETURNED, Result, fail, sql, write
from tests.runtime.claims.hold.drivers import on
from tests.runtime.claims.hold.limits import REJECTED
from tests.runtime.claims.hold.mistakes import send_with_mistake

pytestmark = on("psycopg", "psycopg-async", "psycopg2", "asyncpg")
PAST_PREPARING = 7  # psycopg prepares a statement at its sixth execution.


@pytest.fixture(scope="module")
def pooler(private_postgresql):
    primary = private_postgresql[0]
    with PostgreSQL() as standby, Pgpool(primary, standby) as pooler:
        standby.copy_from(primary)
        standby.start("-c", "max_prepared_transactions=5", "-c", "fsync=off")
        pooler.start()
        yield pooler


@pytest.fixture
def tables(private_postgresql):
    return private_postgresql[1]


@pytest.fixture
def url(pooler, url):
    return pooler.url(url.get_driver_name())


@pytest.fixture
def runtime():
    return "none"


@pytest.fixture
def app(app):
    """Use an engine that is disposed of after the test, because Pgpool-II has a process for each connection."""
    app.connect()
    return app


def tenant_of_next_request(app):
    with app.session() as db:
        query = sa.text("SELECT current_setting('app.tenant', true), current_setting('transaction_read_only')")
        tenant, read_only = db.execute(query).one()
    assert read_only == "on", "the standby did not answer"
    return tenant or None


def open_transactions(server):
    return server.sql("SELECT query FROM pg_stat_activity WHERE state LIKE 'idle in transaction%%'")


def test_a_tenant_that_is_set_before_the_claim_ends_with_the_delivery(app, pooler):
    for message in range(PAST_PREPARING):
        with app.begin() as db:
            sql(db, "SET LOCAL app.tenant = 'acme'")
            assert app.claim(db, str(message))
            write(db)
        assert open_transactions(pooler.standby) == []
        assert tenant_of_next_request(app) is None
    assert app.stored() == ("a" * PAST_PREPARING, PAST_PREPARING)


def test_a_failure_undoes_a_setting_of_the_work(app):
    for form in GUARDED_FORMS:
        with pytest.raises(TimeoutError):
            app.deliver(form, lambda db: (sql(db, "SET app.tenant = 'acme'"), fail()))
        assert tenant_of_next_request(app) is None, form


def test_the_work_can_reset_a_setting(app):
    for form in GUARDED_FORMS:
        with app.begin() as db:
            sql(db, "SET app.tenant = 'acme'")
        assert tenant_of_next_request(app) == "acme"
        app.deliver(form, lambda db: sql(db, "RESET app.tenant"), form)
        assert tenant_of_next_request(app) is None, form


def test_the_work_can_use_a_savepoint(app):
    def work(db):
        with suppress(TimeoutError), db.begin_nested():
            write(db, "b")
            fail()
        write(db)

    for form in (BLOCK, CONSUME):
        app.tables.clear()
        assert [app.send(form, work) for _copy in range(2)] == 2 * [Result((RETURNED,), "a", 1)]


def test_mistakes_are_rejected(app):
    names = ("session.commit()", "driver's rollback()", "caught error")
    assert {name: send_with_mistake(app, BLOCK, name) for name in names} == dict.fromkeys(names, REJECTED)
