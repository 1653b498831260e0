"""Sessions that come from a context manager or a scope, or that use another database than the spec's."""

from contextlib import contextmanager, suppress
from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from tests.runtime.batches.shop import Shop, apply, apply_unless_poison
from tests.runtime.batches.specs import SQLITE_SPEC
from tests.runtime.guards.delivery import DUPLICATE, PROCESSED
from tests.support.databases import database
from tests.support.generated import generated


@pytest.fixture
def shop(tmp_path):
    package = generated(SQLITE_SPEC)
    with database("sqlite", package, tmp_path) as engine:
        yield Shop(package, engine)


def deliver(package, sessions, message, handler=apply_unless_poison):
    key = package.MessageKey(message_id=message)
    return package.runtime.consume(sessions, "each", key, message, handler).outcome.name


@pytest.fixture(params=["propagates errors", "suppresses errors"])
def session_scope(request, shop):
    """Provide a helper that many applications have: it commits at the end of its block."""
    suppressed = [Exception] if request.param == "suppresses errors" else []

    @contextmanager
    def session_scope():
        with suppress(*suppressed), Session(shop.engine) as session:
            yield session
            session.commit()

    return session_scope


def test_a_context_manager_commits_only_what_succeeded(shop, session_scope):
    (message,) = shop.messages(1)
    assert [deliver(shop.package, session_scope, message) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
    with pytest.raises(LookupError):
        deliver(shop.package, session_scope, f"{message} poison")
    assert shop.processed_exactly([message])


def test_a_context_manager_does_not_hide_a_failure_in_a_batch(shop, session_scope):
    first, second, third = shop.messages(3)
    messages = [first, f"{second} poison", third]
    outcomes = shop.deliver(messages, apply_unless_poison, consumer="each", sessions=session_scope)
    assert [outcome.split()[0] for outcome in outcomes] == ["PROCESSED", "LookupError", "PROCESSED"]
    assert shop.processed_exactly([first, third])


def test_a_context_manager_does_not_hide_a_missing_table_from_the_generated_tests(shop, session_scope):
    from inboxgen.runtime.testing.trial_sync import Trial  # the other tests also run without the generator

    trial = Trial(shop.package.runtime.INBOX, session_scope, lambda uuid: shop.package.MessageKey(message_id=str(uuid)))
    assert trial.table_error() is None
    shop.package.Marker.__table__.drop(shop.engine)
    assert trial.table_error() == "no such table: inbox"


def test_a_scoped_session_is_the_tests_again_after_a_delivery(shop):
    scoped = scoped_session(sessionmaker(shop.engine))
    own = scoped()
    sessions = import_module(f"{shop.package.__name__}.testing").sessions_in(scoped)
    (message,) = shop.messages(1)
    assert deliver(shop.package, sessions, message, lambda _, message: apply(scoped(), message)) == "PROCESSED"
    assert scoped() is own
    scoped.remove()
    assert shop.processed_exactly([])


@pytest.fixture
def other_database(postgresql_url):
    engine = sa.create_engine(postgresql_url.set(drivername="postgresql+psycopg"))
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE notes (id integer)")
    yield engine
    engine.dispose()


def test_a_database_that_the_spec_lacks_is_rejected(shop, other_database):
    with pytest.raises(
        shop.package.AtomicityError, match=r"for postgresql. Use a URL for sqlite. .* `dialects`"
    ) as raised:
        deliver(shop.package, sessionmaker(other_database), "m")
    assert raised.value.misconfigured


def test_a_write_to_a_database_that_the_spec_lacks_must_be_committed(shop, other_database):
    def deliver_and_write(connection):
        def write(session, message):
            connection.exec_driver_sql("INSERT INTO notes VALUES (1)")

        return deliver(shop.package, sessionmaker(shop.engine), "m", write)

    with other_database.connect() as connection, pytest.raises(shop.package.AtomicityError, match="another session"):
        deliver_and_write(connection)
    with other_database.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        assert deliver_and_write(connection) == "PROCESSED"


def test_a_failed_innodb_check_stops_nothing_and_is_repeated(mariadb_url, caplog):
    caplog.set_level("DEBUG")
    package = generated()
    engine = sa.create_engine(mariadb_url.set(drivername="mariadb+pymysql"))
    package.Marker.metadata.create_all(engine)

    @sa.event.listens_for(engine, "before_cursor_execute", retval=True)
    def reject_show(connection, cursor, statement, parameters, context, executemany):
        """Act like a proxy that does not support the statement."""
        return statement.replace("SHOW CREATE TABLE", "SHOW UNSUPPORTED"), parameters

    outcomes = [deliver(package, sessionmaker(engine), message, lambda *_: None) for message in "aab"]
    engine.dispose()
    assert outcomes == ["PROCESSED", "DUPLICATE", "PROCESSED"]
    assert caplog.text.count("InnoDB check failed") == len(outcomes)


def test_duplicate_leaves_the_factorys_connection_open(counter):
    with counter.engine.connect() as connection:
        results = [counter.deliver(sessions=sessionmaker(connection)) for _ in range(3)]
        assert results == [PROCESSED, DUPLICATE, DUPLICATE]
        assert not connection.closed
