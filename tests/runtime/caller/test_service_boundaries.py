"""What crosses the edge of a service's block: its session, its objects, its listeners and its queued events.

tests/product/comparison has the correct programs that are nearest to these.
"""

import gc
import weakref
from contextlib import contextmanager, suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker
from sqlalchemy.orm import sessionmaker

from tests.runtime.caller.conftest import on
from tests.runtime.caller.service_modes import MODES, assert_fails, mode_named, read

pytestmark = on("sqlite")
with_own_commit = pytest.mark.parametrize("mode", ["claim", "standalone claim"], indirect=True)


@pytest.fixture(params=MODES)
def mode(request, app):
    return mode_named(request.param, app)


@contextmanager
def service(mode, session, **options):
    factory = (async_sessionmaker if mode.app.is_async else sessionmaker)(**options)
    with mode.service_session(session, factory) as inner:
        yield inner


def test_a_late_statement_fails_the_delivery_even_if_its_error_is_caught(app, mode):
    def handle(session):
        with service(mode, session) as inner:
            app.add(inner, "effect")
        with pytest.raises(mode.package.AtomicityError, match="used after its service_session block"):
            app.insert(inner, "late")

    assert_fails(mode, handle, "used after its service_session block")


def test_an_ended_service_can_be_committed_and_closed(app, mode):
    def handle(session):
        with service(mode, session) as inner:
            app.add(inner, "effect")
        app.insert(session, "after")
        inner.commit()
        inner.close()

    assert mode.deliver(handle)
    assert app.committed() == {"credit", "effect", "after"}


def test_a_service_cannot_undo_a_write_of_the_outer_session(app, mode):
    def handle(session):
        with service(mode, session) as inner:
            read(inner)
            app.insert(session, "effect")
            inner.rollback()

    assert_fails(mode, handle)


def create(mode, session):
    with service(mode, session) as inner:
        return mode.app.add(inner, "old")


def test_a_change_to_a_returned_object_fails_the_commit(app, mode):
    def handle(session):
        create(mode, session).name = "new"

    assert_fails(mode, handle, "Entry.name was changed after the service_session block")


@with_own_commit
def test_a_change_after_the_real_commit_fails_the_next_one(app, mode):
    with app.session() as session:
        assert mode.app.claim(session)
        entry = create(mode, session)
        session.commit()
        entry.name = "new"
        with pytest.raises(mode.package.AtomicityError, match=r"outer session's merge\(\)"):
            session.commit()
        session.merge(entry)
        session.commit()
    assert app.committed() == {"credit", "new"}


@with_own_commit
def test_a_returned_object_is_forgotten_with_its_transaction(app, mode):
    with app.session() as session:
        entry = create(mode, session)
        entry.name = "rolled back"
        session.rollback()
        assert mode.app.claim(session)
        reference = weakref.ref(create(mode, session))
        session.commit()
        gc.collect()
        assert reference() is None
    assert app.committed() == {"credit", "old"}


@pytest.mark.parametrize("is_added_by_the_flush", [False, True])
def test_a_commit_listener_never_runs_before_the_real_commit(app, mode, is_added_by_the_flush):
    sent = []

    def send(session):
        sent.append("receipt")

    def add_listener(session, *_):
        sa.event.listen(session, "after_commit", send, once=True)

    def handle(session):
        with service(mode, session) as inner:
            if is_added_by_the_flush:
                sa.event.listen(inner, "after_flush", add_listener)
            else:
                add_listener(inner)
            app.add(inner, "effect")
            try:
                inner.commit()
            except mode.package.AtomicityError:
                inner.rollback()

    assert_fails(mode, handle, r"\.send\.allowed_in_services = True")
    assert sent == []
    send.allowed_in_services = True
    assert mode.deliver(handle)
    assert sent == ["receipt"]


def test_events_that_a_service_leaves_in_its_info_fail_the_delivery(app, mode):
    def handle(session):
        with suppress(mode.package.AtomicityError), service(mode, session) as inner:
            inner.info["events"] = ["paid"]

    assert_fails(mode, handle, r"left items in info\['events'\]")


def test_a_list_from_the_factory_or_the_outer_session_is_not_a_queue(app, mode):
    def handle(session):
        session.info["roles"] = ["admin"]
        with service(mode, session, info={"regions": ["north"]}) as inner:
            inner.info.update(roles=["admin"], events=[], cache={"plan": "basic"})
            app.add(inner, "effect")

    assert mode.deliver(handle)
    assert app.committed() == {"credit", "effect"}


def test_events_are_handed_only_to_an_outer_session_that_has_a_listener(app, mode):
    sent = []

    def send_events(session):
        if session.in_nested_transaction():
            return  # A deduplicate block has ended.
        events = session.info.pop("events", [])
        if outer := session.info.get("inboxgen_outer"):
            outer.info.setdefault("events", []).extend(events)
        else:
            sent.extend(events)

    send_events.allowed_in_services = True

    def handle(session):
        with service(mode, session) as inner:
            sa.event.listen(inner, "after_commit", send_events)
            app.add(inner, "effect")
            inner.info["events"] = ["paid"]

    def handle_with_listener(session):
        sa.event.listen(session, "after_commit", send_events)
        handle(session)

    assert_fails(mode, handle, "has no after_commit listener")
    assert mode.deliver(handle_with_listener)
    assert sent == ["paid"]
