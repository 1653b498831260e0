"""`service_session` with a scoped session whose scope is cleared or changed."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context

import pytest
import sqlalchemy as sa
from sqlalchemy.util import await_only

from tests.runtime.caller.application import Rejected
from tests.runtime.caller.conftest import on
from tests.runtime.caller.scoped_sessions import current, remove, scoped_like


@on("sqlite", "postgresql")
@pytest.mark.parametrize("change", ["remove", "options", "scope"])
@pytest.mark.combine("mode", "change")
def test_later_sessions_stay_in_the_transaction(app, mode, change):
    def handle(session):
        scope = ["used before"]
        scoped = scoped_like(app, session, (lambda: scope[-1]) if change == "scope" else None)
        before = scoped()
        scope.append("first")
        with mode.service_session(session, scoped):
            for name in ("new", "used before"):
                if change == "scope":
                    scope.append(name)
                else:
                    remove(app, scoped)
                inner = current(scoped, autoflush=False) if change == "options" else current(scoped)
                app.add(inner, name)
                mode.send(inner, name)
                inner.commit()
            app.add(inner, "left uncommitted")
        assert scoped() is before

    def fail(session):
        handle(session)
        raise Rejected

    with pytest.raises(Rejected):
        mode.deliver(fail)
    assert (mode.sent, app.committed()) == ([], set())
    assert mode.deliver(handle)
    assert mode.sent == ["new", "used before"]
    assert app.committed() == {"credit", "new", "used before", "left uncommitted"}


@on("sqlite")
def test_other_threads_and_tasks_keep_their_own_sessions(app, mode):
    async def in_task():
        return current(scoped)

    with app.session() as session, ThreadPoolExecutor(1) as pool:
        scoped = scoped_like(app, session)
        with mode.service_session(session, scoped):
            if app.is_async:
                other = await_only(asyncio.create_task(in_task()))
            else:
                other = pool.submit(copy_context().run, scoped).result()
            assert other.get_bind() is session.bind


@pytest.mark.parametrize("app", ["sqlite3"], indirect=True)
def test_a_change_to_another_database_raises(app, mode):
    with app.session() as session:
        scoped = scoped_like(app, session)
        with mode.service_session(session, scoped):
            scoped.remove()
            with pytest.raises(mode.package.AtomicityError, match="another database"):
                scoped(bind=sa.create_engine("sqlite://"))


@on("sqlite")
def test_a_returned_object_keeps_its_loaded_attributes(app, mode):
    def handle(session):
        with mode.service_session(session, scoped_like(app, session)) as inner:
            refreshed = app.add(inner, "refreshed")
            inner.commit()
            inner.refresh(refreshed)
            uncommitted = app.add(inner, "uncommitted")
        assert (refreshed.name, uncommitted.name) == ("refreshed", "uncommitted")

    assert mode.deliver(handle)
