"""The hold behind PgBouncer in transaction mode, where each transaction can get another server connection."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
import sqlalchemy as sa

from tests.databases.topology.private_servers import PgBouncer
from tests.runtime.claims.hold.application import BLOCK, CONSUME, GUARDED_FORMS, RETURNED, Result, fail, write
from tests.runtime.claims.hold.drivers import POSTGRESQL, on, on_sync
from tests.runtime.claims.hold.limits import REJECTED
from tests.runtime.claims.hold.mistakes import commit_on_driver, send_with_mistake

SERVER_CONNECTIONS = 3
# This PgBouncer does not track prepared statements. The drivers' manuals give these settings for that.
CONNECT_ARGUMENTS = {
    "psycopg": {"prepare_threshold": None},
    "psycopg-async": {"prepare_threshold": None},
    "asyncpg": {"statement_cache_size": 0, "prepared_statement_cache_size": 0, "prepared_statement_name_func": str},
}
DRIVERS = tuple(driver for driver in POSTGRESQL if driver != "pg8000")


@pytest.fixture(scope="module")
def pooler(private_postgresql):
    with PgBouncer(private_postgresql[0]) as pooler:
        pooler.start()
        yield pooler


@pytest.fixture
def tables(private_postgresql):
    return private_postgresql[1]


@pytest.fixture
def url(pooler, url):
    return pooler.url(url.get_driver_name())


@pytest.fixture
def app(app, driver, pooler):
    app.connect(connect_args=CONNECT_ARGUMENTS.get(driver, {}), pool_size=4)
    assert cursors_left(pooler) == []  # This also opens all server connections.
    yield app
    assert cursors_left(pooler) == []


def cursors_left(pooler):
    """Return the cursors of all server connections."""
    engine = sa.create_engine(pooler.url(), poolclass=sa.NullPool)
    with ExitStack() as stack:
        connections = [stack.enter_context(engine.begin()) for _ in range(SERVER_CONNECTIONS)]
        query = sa.text("SELECT name FROM pg_cursors WHERE name <> ''")
        return [name for connection in connections for name in connection.scalars(query)]


@on(*DRIVERS)
def test_failures_and_redeliveries(app):
    for form in GUARDED_FORMS:
        app.tables.clear()
        assert app.send(form, fail, fail, write) == Result(("TimeoutError", "TimeoutError", RETURNED), "a", 1)
        assert app.send(form, write) == Result((RETURNED,), "a", 1)


@on(*DRIVERS)
def test_mistakes_are_rejected(app):
    names = ("session.commit()", "driver's commit()", "driver's rollback()", "caught error")
    results = {(form, name): send_with_mistake(app, form, name) for form in (BLOCK, CONSUME) for name in names}
    assert results == dict.fromkeys(results, REJECTED)


@on_sync(*DRIVERS)
def test_concurrent_copies_of_which_one_commits_early(app):
    messages = "abcdefghijkl"

    def deliver(number):
        message = messages[number // 3]
        form = GUARDED_FORMS[number % 3]
        commits_early = number % 4 == 0

        def work(db):
            write(db, message)
            if commits_early:
                commit_on_driver(db)

        try:
            app.deliver(form, work, message)
        except app.package_of(form).AtomicityError:
            assert commits_early

    for form in GUARDED_FORMS:
        app.package_of(form)  # Threads must not generate it concurrently.
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(deliver, range(3 * len(messages))))
    assert app.stored() == (messages, len(messages))
