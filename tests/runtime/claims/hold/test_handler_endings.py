"""A handler that ends its transaction through SQLAlchemy is rejected, and nothing of its delivery is committed.

test_mistakes.py has the common mistakes, in each form of delivery. These are their rarer spellings.
"""

from contextlib import suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_session, async_sessionmaker
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.claims.hold.application import CONSUME, GUARDED_FORMS, Result, awaited, fail, sql, write
from tests.runtime.claims.hold.drivers import (
    ALL_DRIVERS,
    EVERY_DRIVER,
    MYSQL,
    POSTGRESQL,
    SAFE_TO_REFUSE,
    SQLITE,
    on,
    on_async,
)
from tests.runtime.claims.hold.ending_sql import BY_SERVER, EVERYWHERE
from tests.runtime.claims.hold.mistakes import MISTAKES, after_a_write, caught, execute
from tests.runtime.claims.hold.tables import NOTHING

pytestmark = [pytest.mark.tier("local"), pytest.mark.filterwarnings("ignore:transaction already deassociated")]
# The code of a standalone package depends on whether its spec has other dialects, and on `extras`.
STANDALONE = [("none", "all extras"), ("none", "mixed"), ("none", "single")]
each_package = pytest.mark.parametrize(("runtime", "variant"), [("copy", "runtime"), *STANDALONE])

COMMON_CALLS = (
    "session.commit()",
    "connection.commit()",
    "session.rollback()",
    "connection.rollback()",
    "session.close()",
)
RARE_CALLS = {
    "commit of the session's transaction": lambda db: db.get_transaction().commit(),
    "commit of the connection's transaction": lambda db: db.connection().get_transaction().commit(),
    "commit in a savepoint": lambda db: db.begin_nested().session.commit(),
    "rollback of the session's transaction": lambda db: db.get_transaction().rollback(),
    "rollback of the connection's transaction": lambda db: db.connection().get_transaction().rollback(),
    "connection.close()": lambda db: db.connection().close(),
    "session.invalidate()": Session.invalidate,
    "session.reset()": Session.reset,
}
ASYNC_CALLS = {
    "session.commit()": lambda session: session.commit(),
    "connection.commit()": lambda session: awaited(session.connection()).commit(),
    "session.rollback()": lambda session: session.rollback(),
    "session.close()": lambda session: session.close(),
}


@pytest.fixture
def variant():
    return None


@pytest.fixture
def spec(driver, variant):
    return {"mixed": {"extras": ""}, "single": {"extras": "", "dialects": ALL_DRIVERS[driver][0]}}.get(variant, {})


def execute_text(statement):
    """Return a step that executes a statement through the session of the driver's own API."""
    return lambda db: awaited((async_session(db) or db).execute(sa.text(statement)))


def roll_back_and_write(db):
    db.rollback()
    write(db)


def check_each_is_rejected(app, steps):
    for name, step in steps.items():
        app.tables.clear()
        assert app.send(CONSUME, after_a_write(step)) == Result(("AtomicityError",), "", 0), name
        app.check_redelivery()


# Calls.


@on(*EVERY_DRIVER)
@each_package
def test_rare_calls(app):
    check_each_is_rejected(app, RARE_CALLS)


@on_async(*EVERY_DRIVER)
@pytest.mark.parametrize("name", ASYNC_CALLS)
def test_call_of_the_async_api(app, name):
    app.check_rejected(after_a_write(lambda db: awaited(ASYNC_CALLS[name](async_session(db)))))
    app.check_redelivery()


@on(*EVERY_DRIVER)
@each_package
def test_nothing_commits_if_the_handler_catches_every_error(app):
    commit = after_a_write(Session.commit)
    retries = (commit, roll_back_and_write, after_a_write(lambda db: db.connection().commit()), write)
    ends = {name: MISTAKES[name].make for name in (*COMMON_CALLS, "caught error")} | RARE_CALLS
    ends |= {"caught commit": caught(Session.commit), "COMMIT": execute_text("COMMIT")}
    check_each_is_rejected(app, {name: caught(end, *retries) for name, end in ends.items()})


@on(*EVERY_DRIVER)
@each_package
def test_no_retry_gets_a_second_transaction(app):
    """A session keeps a connection whose `after_begin` listener has raised, so the second attempt matters."""
    retries = {
        "session": (write, write, Session.commit),
        "connection": (Session.connection, lambda db: write(db.connection()), lambda db: db.connection().commit()),
        "begin()": (Session.begin, write, write, Session.commit),
        "savepoint": (Session.begin_nested, write, write, Session.commit, Session.commit),
    }
    ends = (Session.rollback, Session.close, Session.commit)
    steps = {f"{end.__name__}, {name}": caught(end, *retry) for end in ends for name, retry in retries.items()}
    check_each_is_rejected(app, steps)


@on(*EVERY_DRIVER)
@pytest.mark.parametrize("form", GUARDED_FORMS)
def test_nothing_commits_on_a_connection_that_reconnects(app, form):
    """After its rollback, an invalidated Connection gets another driver connection, which has no hold."""

    def retry(db):
        connection = db.connection()
        caught(sa.Connection.invalidate, sa.Connection.rollback, write, write, sa.Connection.commit)(connection)

    assert app.send(form, after_a_write(retry)) == Result(("AtomicityError",), "", 0)
    app.check_redelivery()


@on(*EVERY_DRIVER)
@each_package
def test_listener_cannot_write_in_a_second_transaction(app):
    """A listener for every session precedes those of the inbox if it was registered first."""

    def audit(db, _transaction, connection):
        if db.info.get("is_audited"):
            write(connection)

    step = caught(Session.rollback, lambda db: db.info.update(is_audited=True), Session.connection, Session.commit)
    sa.event.listen(Session, "after_begin", audit, insert=True)
    try:
        check_each_is_rejected(app, {"after_begin": step})
    finally:
        sa.event.remove(Session, "after_begin", audit)


@on(*EVERY_DRIVER)
@each_package
def test_write_after_a_rollback(app):
    """A standalone package leaves the error to SQLAlchemy."""
    error = "AtomicityError" if app.runtime == "copy" else "InvalidRequestError"
    assert app.send(CONSUME, roll_back_and_write) == Result((error,), "", 0)
    app.check_redelivery()


@on(*EVERY_DRIVER)
@pytest.mark.parametrize("runtime", ["copy"])
def test_rollback_while_the_caller_handles_an_error(app):
    """This happens when a worker retries from inside its `except` block."""
    try:
        raise LookupError
    except LookupError:
        app.check_rejected(roll_back_and_write)
    app.check_redelivery()


@on(*EVERY_DRIVER)
@pytest.mark.parametrize("reraises", [False, True])
def test_rollback_does_not_hide_the_handlers_own_error(app, reraises):
    def work(db):
        try:
            write(db)
            fail()
        except BaseException:
            awaited((async_session(db) or db).rollback())
            if reraises:
                raise

    assert app.send(CONSUME, work) == Result(("TimeoutError" if reraises else "AtomicityError",), "", 0)
    app.check_redelivery()


@on(*SQLITE)
@pytest.mark.parametrize("runtime", ["none"])
def test_invalid_transaction_on_a_live_connection_is_not_transient(app):
    """SQLAlchemy raises the same error, with the same code, as after a caught disconnect."""

    def work(db):
        connection = db.connection()
        with suppress(app.managed.AtomicityError):
            connection.commit()
        write(connection)

    with pytest.raises(sa.exc.PendingRollbackError, match="Can't reconnect") as raised:
        app.deliver(CONSUME, work)
    assert app.managed.classify(raised.value).name == "OTHER"


# Statements.


@on(*SAFE_TO_REFUSE)
@each_package
def test_statements_of_every_database(app):
    check_each_is_rejected(app, {statement: execute_text(statement) for statement in EVERYWHERE})


@on(*EVERY_DRIVER)
@each_package
def test_statements_that_reach_the_driver_unchanged(app):
    statements = (*EVERYWHERE, *BY_SERVER[ALL_DRIVERS[app.driver][0]])
    check_each_is_rejected(app, {statement: execute(statement) for statement in statements})


@on(*MYSQL)
def test_prepared_statement_is_rejected_on_execute(app):
    def prepare_and(statement):
        return after_a_write(execute("PREPARE prepared FROM 'COMMIT'"), execute(statement))

    app.check_rejected(prepare_and("EXECUTE prepared"))
    app.check_processed(prepare_and("DROP PREPARE prepared"))


@on(*POSTGRESQL)
def test_backslash_does_not_escape_a_quote_on_postgresql(app):
    app.check_rejected(after_a_write(execute(r"SELECT '\'; COMMIT; SELECT '\'")))


@on(*MYSQL)
def test_backslash_escapes_a_quote_on_mysql(app):
    app.check_processed(after_a_write(execute(r"""SELECT "\"; COMMIT; " """)))


# Listeners of the delivery's own commit.


@on(*EVERY_DRIVER)
def test_listener_sends_a_commit_and_catches_the_error(app):
    def work(db):
        write(db)
        sa.event.listen(db, "before_commit", caught(lambda db: db.execute(sa.text("COMMIT"))))

    app.check_rejected(work)
    app.check_redelivery()


@on(*EVERY_DRIVER)
@pytest.mark.parametrize("place", ["class", "factory", "session"])
def test_listener_commits_the_connection(app, place):
    def commit(db):
        if not db.in_nested_transaction():  # Releasing a savepoint also fires commit events.
            with db.begin_nested():
                sql(db, "SELECT 1")
            db.connection().commit()

    def work(db):
        write(db)
        if place == "session":
            sa.event.listen(db, "before_commit", commit)

    listened = type("Listened", (Session,), {})
    factory = sessionmaker(app.engine, class_=listened)
    if place != "session":
        sa.event.listen(factory if place == "factory" else listened, "before_commit", commit)
    if app.is_async:
        factory = async_sessionmaker(app.sessions.kw["bind"], sync_session_class=factory.class_)
    with pytest.raises(app.managed.AtomicityError):
        app.deliver(CONSUME, work, sessions=factory)
    assert app.stored() == NOTHING
    app.check_redelivery()
