"""One service's rollback or close() never silently undoes another service's write."""

from contextlib import contextmanager, suppress

import pytest
import sqlalchemy as sa
from sqlalchemy import exc
from sqlalchemy.orm import Session

from inboxgen.runtime.claims.sql_text import may_write
from tests.runtime.caller.application import Entry, Rejected, Setting
from tests.runtime.caller.conftest import on
from tests.runtime.caller.modes import Managed
from tests.runtime.caller.scoped_sessions import current, scoped_like
from tests.runtime.caller.service_modes import MODES, NONE, UNDID, assert_fails, mode_named, read
from tests.runtime.caller.shared_scope import Overlap

INSERT = "INSERT INTO entry (message, name) VALUES (:message, 'effect')"


@pytest.fixture(params=MODES)
def mode(request, app):
    return mode_named(request.param, app)


def store_in_service(mode, session, name="effect"):
    with mode.service_session(session) as writer:
        mode.app.add(writer, name)
        writer.commit()


@pytest.mark.parametrize("ending", ["close", "rollback", "raise"])
@pytest.mark.parametrize("is_caught", [False, True])
@pytest.mark.combine("ending", "is_caught")
@pytest.mark.combine("mode", "is_caught")
def test_undoing_a_nested_services_commit_fails_the_delivery(app, mode, ending, is_caught):
    def handle(session):
        caught = (Rejected, mode.package.AtomicityError) if is_caught else Rejected
        with suppress(caught), mode.service_session(session) as reader:
            read(reader)
            store_in_service(mode, session)
            if ending == "raise":
                raise Rejected
            getattr(reader, ending)()

    assert_fails(mode, handle)
    assert mode.deliver(lambda session: store_in_service(mode, session))
    assert app.committed() == {"credit", "effect"}


@on("sqlite")
def test_an_unflushed_object_after_the_block_fails_the_delivery(app, mode):
    services = []

    def handle(session, uses_ended_service=True):
        with mode.service_session(session) as service:
            services.append(service)
        mode.app.add(service if uses_ended_service else session, "effect")

    with pytest.raises(mode.package.AtomicityError, match="used after its service_session block"):
        mode.deliver(handle)
    assert app.committed() == set()
    assert mode.deliver(lambda session: handle(session, uses_ended_service=False))
    assert app.committed() == {"credit", "effect"}


WRITES = {
    "flush": lambda app, session: (app.add(session, "effect"), session.flush()),
    "text": lambda app, session: session.execute(sa.text(f"/* SELECT */ {INSERT}"), {"message": app.message}),
    "connection": lambda app, session: app.insert(session.connection(), "effect"),
    "bulk": lambda app, session: session.bulk_insert_mappings(Entry, [{"message": app.message, "name": "effect"}]),
    "with": lambda app, session: session.execute(
        sa.text(f"WITH added AS ({INSERT} RETURNING name) SELECT name FROM added"), {"message": app.message}
    ),
}


@on("postgresql")
@pytest.mark.parametrize("write", WRITES)
def test_undoing_an_enclosing_services_write_fails_the_delivery(app, mode, write):
    def handle(session):
        with mode.service_session(session) as writer:
            read(writer)
            with mode.service_session(session) as reader:
                read(reader)
                WRITES[write](app, writer)
                reader.close()

    assert_fails(mode, handle)


@on("sqlite", "postgresql", "mysql", "mariadb")
def test_a_service_may_undo_its_own_write_after_a_reader_has_committed(app, mode):
    def handle(session):
        with mode.service_session(session) as writer, mode.service_session(session) as reader:
            read(writer)
            read(reader)
            app.insert(writer, "undone")
            read(reader)
            reader.commit()
            writer.rollback()

    assert mode.deliver(handle)
    assert app.committed() == {"credit"}


@on("sqlite", "postgresql", "mysql", "mariadb")
def test_undoing_a_write_on_the_drivers_connection_fails_the_delivery(app, mode):
    def handle(session, overlaps=True):
        with mode.service_session(session) as reader:
            read(reader)
            if not overlaps:
                reader.commit()
            with mode.service_session(session) as writer:
                writer.connection().connection.cursor().execute(INSERT.replace(":message", f"'{app.message}'"))
                writer.commit()
            reader.close()

    assert_fails(mode, handle)
    assert mode.deliver(lambda session: handle(session, overlaps=False))
    assert app.committed() == {"credit", "effect"}


READS = {
    "orm": sa.select(Setting),
    "locking": sa.select(Entry).where(Entry.message == "none").with_for_update(),
    "text": sa.text("-- a comment\n select 'DELETE' as word"),
    "with": sa.text("WITH one AS (SELECT 1 AS n) SELECT n FROM one"),
    "orm with": sa.select(sa.select(Setting).cte()),
}


@pytest.mark.parametrize("query", READS)
def test_nested_services_can_read_and_close(app, mode, query):
    def handle(session):
        with mode.service_session(session) as first:
            first.execute(READS[query]).all()
            for ending in ("commit", "close"):
                with mode.service_session(session) as second:
                    second.execute(READS[query]).all()
                    first.execute(READS[query]).all()
                    getattr(second, ending)()
            first.close()
        app.add(session, "effect")

    assert mode.deliver(handle)
    assert app.committed() == {"credit", "effect"}


@on("sqlite", "postgresql")
def test_services_can_undo_their_own_writes(app, mode):
    def handle(session):
        with mode.service_session(session) as first:
            read(first)
            with mode.service_session(session) as second:
                app.insert(second, "rolled back")
                second.rollback()
            store_in_service(mode, first, "opened on the first")
            first.close()
            read(first)
            store_in_service(mode, session)

    assert mode.deliver(handle)
    assert app.committed() == {"credit", "effect"}


@on("postgresql")
def test_a_rollback_after_a_failed_flush_undoes_no_later_write(app, mode):
    def handle(session):
        with mode.service_session(session) as first:
            first.add(Entry(message=app.message, name="too long" * 10))
            with pytest.raises(exc.DBAPIError):
                first.flush()
            store_in_service(mode, session)
            first.rollback()

    assert mode.deliver(handle)
    assert app.committed() == {"credit", "effect"}


@pytest.mark.parametrize("app", ["asyncpg"], indirect=True)
@pytest.mark.parametrize("mode", ["managed", "standalone claim"], indirect=True)
@pytest.mark.parametrize("reader_comes_first", [False, True])
@pytest.mark.combine("mode", "reader_comes_first")
def test_gathered_services_whose_statements_alternate(app, mode, reader_comes_first):
    """Both savepoints precede the write. The tasks take turns, because the hold rejects overlapping statements."""
    overlap = Overlap(app)
    first, second = ("reader", "writer") if reader_comes_first else ("writer", "reader")

    @contextmanager
    def service(name, session):
        if name == second:
            overlap.wait_for(f"{first} began")
        with suppress(mode.package.AtomicityError, exc.SQLAlchemyError), mode.service_session(session) as inner:
            read(inner)
            overlap.reach(f"{name} began")
            overlap.wait_for(f"{second} began")
            yield inner

    def look_up(session):
        with service("reader", session) as reader:
            overlap.wait_for("written")
            reader.close()
        overlap.reach("closed")

    def store(session):
        with service("writer", session) as writer:
            app.insert(writer, "effect")
            overlap.reach("written")
            overlap.wait_for("closed")

    def handle(session):
        overlap.run(lambda: look_up(session), lambda: store(session))

    # A reader that came first has also removed the writer's savepoint, whose end then fails.
    with pytest.raises(mode.package.AtomicityError, match=f"{UNDID}|a database error was caught"):
        mode.deliver(handle)
    assert app.committed() == set()


@on("postgresql")
@pytest.mark.parametrize("is_standalone_first", [False, True])
def test_a_standalone_service_and_one_of_the_runtime(app, is_standalone_first):
    first, second = Managed(app), Managed(app, NONE)
    if is_standalone_first:
        first, second = second, first

    def handle(session):
        with suppress(first.package.AtomicityError), first.service_session(session) as reader:
            read(reader)
            store_in_service(second, session)
            reader.close()

    assert_fails(first, handle)


def lose_a_write(mode, session):
    with pytest.raises(mode.package.AtomicityError, match=UNDID), mode.service_session(session) as reader:
        read(reader)
        store_in_service(mode, session, "lost")
        reader.close()


@on("postgresql")
def test_rolling_back_the_enclosing_savepoint_allows_a_retry(app, mode):
    def handle(session):
        with pytest.raises(mode.package.AtomicityError, match=UNDID), session.begin_nested():
            lose_a_write(mode, session)
        store_in_service(mode, session)

    assert mode.deliver(handle)
    assert app.committed() == {"credit", "effect"}


@pytest.mark.parametrize("app", ["psycopg"], indirect=True)
@pytest.mark.parametrize("mode", ["claim", "standalone claim"], indirect=True)
def test_the_connections_own_commit_fails_too(app, mode):
    with app.session() as unused, unused.bind.connect() as connection:
        with pytest.raises(mode.package.AtomicityError, match=UNDID), connection.begin():
            session = Session(connection)
            assert mode.app.claim(session)
            lose_a_write(mode, session)
        connection.commit()
    assert app.committed() == set()


@contextmanager
def in_scope(scopes, name):
    scopes.append(name)
    yield
    scopes.pop()


@on("postgresql")
@pytest.mark.parametrize("mode", ["managed", "claim"], indirect=True)
@pytest.mark.parametrize("fails", [False, True])
@pytest.mark.combine("mode", "fails")
def test_within_a_service_the_commit_of_a_select_counts(app, mode, fails):
    """A SELECT can write through a function."""

    def handle(session):
        scopes = ["first"]
        scoped = scoped_like(app, session, lambda: scopes[-1])
        with suppress(Rejected, mode.package.AtomicityError), mode.service_session(session, scoped):
            read(current(scoped))
            with in_scope(scopes, "nested"):
                read(current(scoped))
                current(scoped).commit()
            if fails:
                raise Rejected
            current(scoped).close()

    assert_fails(mode, handle)


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("(SELECT 1) UNION (SELECT 2)", False),
        ("SELECT * FROM t FOR\nNO KEY UPDATE", False),
        ('SELECT last_update, "delete" FROM t', False),
        ("SET LOCAL app.tenant = 'a'", False),
        ("IF @@TRANCOUNT = 0 BEGIN TRANSACTION", False),
        ("SAVE TRANSACTION sa_savepoint_1", False),
        ("SELECT t.update, t.`delete`, 1 AS into FROM t WHERE a = %(insert)s", False),
        ("SELECT $note$ update $$ $note$, $1, $2", False),
        ("SET NOCOUNT ON", False),
        ("EXPLAIN SELECT 1;", False),
        ("SET search_path = north; SET statement_timeout = 5;", False),
        ("SET ROLE north;SELECT 1", False),
        ("SET search_path = north; SET ROLE north; CALL pay()", True),
        ("SET search_path = north; SELECT 1 INTO copy", True),
        ("SET NOCOUNT ON EXEC pay", True),
        ("SET STATEMENT max_statement_time = 1 FOR CALL pay()", True),
        ("EXPLAIN ANALYZE EXECUTE pay", True),
        ("PRAGMA foreign_keys; DROP TABLE t", True),
        ("WITH one AS (SELECT $1) INSERT INTO t SELECT $1", True),
        ("SELECT * INTO copy FROM t", True),
        ("SELECT 1; delete FROM t", True),
        ("WITH old AS (SELECT 1) UPDATE t SET n = 1", True),
        ("WITH new AS (SELECT 1) REPLACE INTO t SELECT * FROM new", True),
        ("CALL credit(1)", True),
        ("selected_procedure 1", True),
    ],
)
def test_what_may_write(sql, expected):
    assert may_write(sql) is expected


@on("postgresql")
@pytest.mark.filterwarnings("ignore:nested transaction already deassociated")
@pytest.mark.parametrize("mode", ["claim", "standalone claim"], indirect=True)
@pytest.mark.parametrize("ending", ["commit", "rollback"])
@pytest.mark.combine("mode", "ending")
def test_ending_a_savepoint_that_is_gone_fails_a_commit_without_a_claim(app, mode, ending):
    """Such a transaction has no hold, and PostgreSQL would silently roll it back."""
    with app.session() as session:
        app.insert(session, "effect")
        with suppress(exc.DBAPIError), mode.service_session(session) as first, mode.service_session(session) as second:
            read(first)
            read(second)
            first.commit()
            getattr(second, ending)()
        with pytest.raises(mode.package.AtomicityError, match=UNDID):
            session.commit()
    assert app.committed() == set()
