"""`service_session` with and without the runtime, in both transaction modes."""

from contextlib import nullcontext, suppress
from copy import copy

import pytest
import sqlalchemy as sa
from flask import Flask
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy import exc
from sqlalchemy.ext.asyncio import async_session

from tests.runtime.caller import test_service_scopes as scopes
from tests.runtime.caller import test_services_that_commit as services
from tests.runtime.caller import test_shared_scope as shared_scope
from tests.runtime.caller.application import Entry, Rejected
from tests.runtime.caller.conftest import on
from tests.runtime.caller.modes import Claiming
from tests.runtime.caller.scoped_sessions import current, remove, scoped_like
from tests.runtime.claims.standalone.specs import ALL_EXTRAS

test_commits_and_rollbacks_stay_inside = services.test_a_service_commits_and_rolls_back_inside_the_markers_transaction
test_a_failure_stores_nothing = services.test_a_failure_after_the_services_commit_leaves_neither_effect_nor_marker
test_a_factory_keeps_its_options_but_not_its_binds = services.test_a_factory_keeps_its_options_but_not_its_binds
test_a_factory_must_return_a_new_session = services.test_a_factory_must_return_a_new_session
test_a_plain_session_needs_a_factory = services.test_a_plain_session_needs_a_factory
test_a_change_to_an_outer_object_is_kept = services.test_a_change_to_an_outer_object_is_kept
test_other_threads_and_tasks_keep_their_own_sessions = scopes.test_other_threads_and_tasks_keep_their_own_sessions
test_a_returned_object_keeps_its_loaded_attributes = scopes.test_a_returned_object_keeps_its_loaded_attributes
test_a_change_to_another_database_raises = scopes.test_a_change_to_another_database_raises
test_services_write_in_their_own_transactions = shared_scope.test_services_write_in_their_own_transactions


@pytest.fixture
def extras():
    return ALL_EXTRAS


@pytest.mark.parametrize("fails_in", ["statement", "flush"])
def test_a_swallowed_error_stores_nothing(app, mode, fails_in):
    def handle(session):
        with mode.service_session(session) as inner:
            app.add(inner, "effect")
            inner.commit()
            with suppress(exc.IntegrityError):
                if fails_in == "flush":
                    inner.add(Entry(message=app.message, name="twice"))
                    app.insert(inner.connection(), "twice")
                    inner.flush()
                app.insert(inner, "effect")

    with pytest.raises((mode.package.AtomicityError, exc.SQLAlchemyError)):
        mode.deliver(handle)
    assert app.committed() == set()


@on("sqlite")
def test_a_service_that_gives_up_quietly_keeps_the_marker(app, mode):
    def handle(session):
        with mode.service_session(session) as inner:
            app.insert(inner, "undone")
            inner.rollback()

    assert mode.deliver(handle)
    assert app.committed() == {"credit"}


@pytest.mark.parametrize("app", ["aiosqlite"], indirect=True)
def test_an_async_service_can_read_its_objects_after_a_commit(app, mode):
    def handle(session):
        with mode.service_session(session) as inner:
            entry = app.add(inner, "effect")
            inner.commit()
            assert not sa.inspect(entry).expired  # These tests run in a greenlet, where a lazy load would work.

    assert mode.deliver(handle)


@on("sqlite")
def test_a_service_before_the_claim_commits_nothing(app, mode):
    with app.session() as session, mode.service_session(session) as inner:
        app.add(inner, "effect")
    assert app.committed() == set()


@on("sqlite")
def test_a_service_writes_to_the_primary_if_reads_go_to_a_replica(app, tmp_path):
    replica = copy(app)
    replica.url = app.url.set(database=str(tmp_path / "replica.db"))
    with replica.session() as reader, app.session() as session:
        Entry.metadata.create_all(reader.bind)

        def get_bind(mapper=None, *, clause=None, **_):
            return session.bind if isinstance(clause, sa.UpdateBase) else reader.bind

        session.get_bind = get_bind
        assert app.claim(session)
        with Claiming(app).service_session(session) as inner:
            app.insert(inner, "effect")
            inner.commit()
        session.commit()
    assert app.committed() == {"credit", "effect"}


@on("sqlite", "postgresql")
@pytest.mark.parametrize("is_in_use", [False, True])
def test_a_scoped_session_refers_to_the_service_and_is_restored(app, mode, is_in_use):
    def handle(session):
        scoped = scoped_like(app, session)
        before = scoped() if is_in_use else None
        with mode.service_session(session, scoped) as inner:
            assert current(scoped) is inner
            app.add(current(scoped), "effect")
            current(scoped).commit()
            remove(app, scoped)
        assert (scoped() if scoped.registry.has() else None) is before

    def fail(session):
        handle(session)
        raise Rejected

    with pytest.raises(Rejected):
        mode.deliver(fail)
    assert app.committed() == set()
    assert [mode.deliver(handle) for _ in range(2)] == [True, False]
    assert app.committed() == {"credit", "effect"}


@on("sqlite")
def test_a_scoped_session_is_its_own_factory(app):
    key = app.package.MessageKey(message_id=app.message)
    with app.session() as unused:
        scoped = scoped_like(app, unused)
        assert app.awaited(app.package.claim_credit(scoped, key))
        outer = current(scoped)
        with suppress(Rejected), app.entered(app.package.service_session(scoped)) as inner:
            assert inner is (async_session(current(scoped)) or current(scoped))
            app.add(current(scoped), "effect")
            current(scoped).commit()
            raise Rejected
        assert current(scoped) is outer
        remove(app, scoped)
    assert app.committed() == set()


@on("postgresql")
@pytest.mark.parametrize("commits", [False, True])
def test_a_write_after_remove_stays_in_the_transaction(app, mode, commits):
    def handle(session):
        scoped = scoped_like(app, session)
        with mode.service_session(session, scoped):
            remove(app, scoped)
            app.add(current(scoped), "late")
            if commits:
                current(scoped).commit()

    def fail(session):
        handle(session)
        raise Rejected

    with pytest.raises(Rejected):
        mode.deliver(fail)
    assert app.committed() == set()
    assert mode.deliver(handle)
    assert app.committed() == {"credit", "late"}


@on("postgresql")
def test_a_failing_service_closes_the_session_that_follows_remove(app):
    with app.session() as session:
        scoped = scoped_like(app, session)
        with suppress(Rejected), Claiming(app).service_session(session, scoped):
            remove(app, scoped)
            later = current(scoped)
            later.execute(sa.select(1))
            assert session.bind.pool.checkedout() == 1
            raise Rejected
        assert not later.in_transaction()
        session.close()
        assert session.bind.pool.checkedout() == 0


@pytest.mark.parametrize("app", ["psycopg"], indirect=True)
def test_a_nested_flask_context_stays_in_the_transaction(app, mode):
    web = Flask(__name__)
    web.config["SQLALCHEMY_DATABASE_URI"] = app.url
    db = SQLAlchemy(web, engine_options={"poolclass": sa.NullPool})

    def handle(session):
        with mode.service_session(session, db.session):
            app.add(db.session, "effect")
            db.session.commit()
            with web.app_context():
                app.add(db.session, "nested")
                db.session.commit()

    def fail(session):
        handle(session)
        raise Rejected

    with web.app_context(), pytest.raises(Rejected):
        mode.deliver(fail)
    assert app.committed() == set()
    with web.app_context():
        assert mode.deliver(handle)
    assert app.committed() == {"credit", "effect", "nested"}


@pytest.mark.parametrize("app", ["sqlite3"], indirect=True)
def test_a_decorated_service_gets_a_new_session_for_each_call(app):
    with app.session() as unused:
        scoped = scoped_like(app, unused)

        @app.package.service_session(scoped)
        def service(name):
            app.add(scoped, name)
            scoped.commit()
            return scoped()

        with scoped() as session, session.begin():
            assert app.claim(session)
            assert service("first") is not service("second")
    assert app.committed() == {"credit", "first", "second"}


@on("sqlite", "postgresql", "mysql")
@pytest.mark.parametrize("uses_inner", [False, True])
def test_after_begin_the_outer_session_cannot_commit_in_the_block(app, uses_inner):
    def deliver(session, commits_outer):
        with session.begin():
            assert app.claim(session)
            with Claiming(app).service_session(session) as inner:
                if uses_inner:
                    app.add(inner, "first")
                    inner.commit()
                injected = session if commits_outer else inner
                app.add(injected, "effect")
                injected.commit()

    with app.session() as session:
        with pytest.raises(app.package.AtomicityError, match="Pass your code `inner`"):
            deliver(session, commits_outer=True)
        assert app.committed() == set()
        deliver(session, commits_outer=False)
    assert app.committed() == {"credit", "effect"} | ({"first"} if uses_inner else set())


@on("sqlite", "postgresql")
@pytest.mark.parametrize("uses_with", [False, True])
def test_a_caught_refusal_stores_nothing_and_fails_the_block(app, uses_with):
    def deliver(session):
        transaction = session.begin()
        with transaction if uses_with else nullcontext():
            assert app.claim(session)
            with Claiming(app).service_session(session):
                for name in ("first", "second"):
                    try:
                        app.add(session, name)
                        session.commit()
                    except (app.package.AtomicityError, exc.InvalidRequestError):
                        session.rollback()

    # In a `with` statement, the hold has refused the commit, and fails that statement.
    message = "before the message's work was complete" if uses_with else "Pass your code `inner`"
    with app.session() as session:
        with pytest.raises(app.package.AtomicityError, match=message):
            deliver(session)
        session.rollback()
        app.add(session, "failure")
        session.commit()
    assert app.committed() == {"failure"}


@on("sqlite", "postgresql")
@pytest.mark.parametrize("starts_with_a_savepoint", [False, True])
def test_without_begin_the_outer_commit_can_end_the_block(app, starts_with_a_savepoint):
    with app.session() as session:
        if starts_with_a_savepoint:  # SQLAlchemy reports that transaction as one of begin().
            session.begin_nested().commit()
        assert app.claim(session)
        with Claiming(app).service_session(session):
            app.add(session, "effect")
            session.commit()
    assert app.committed() == {"credit", "effect"}


@on("sqlite", "postgresql")
def test_the_requests_session_can_be_the_services(app):
    def deliver(session, fails):
        db = scoped_like(app, session).session_factory()
        with session.begin():
            assert app.claim(session)
            with Claiming(app).service_session(session, lambda: db) as inner:
                assert inner is getattr(db, "sync_session", db)
                app.add(inner, "effect")
                inner.commit()
                if fails:
                    raise Rejected

    with app.session() as session:
        with pytest.raises(Rejected):
            deliver(session, fails=True)
        assert app.committed() == set()
        deliver(session, fails=False)
    assert app.committed() == {"credit", "effect"}
