"""A handle_error listener, such as oslo.db's, replaces the error by which MySQL reports a duplicate."""

import pytest
from sqlalchemy import Engine, event

from tests.runtime.caller.application import Rejected
from tests.runtime.caller.conftest import on

pytestmark = on("mariadb", "mysql")


@pytest.fixture
def runtime():
    return "none"


def reject(*_):
    raise Rejected


@pytest.fixture
def translated():
    event.listen(Engine, "handle_error", reject)
    yield
    event.remove(Engine, "handle_error", reject)


def test_duplicate_is_recognized(app, mode, translated):
    assert mode.deliver(lambda session: app.insert(session, "first"))
    assert not mode.deliver(lambda session: app.insert(session, "second"))
    assert app.committed() == {"credit", "first"}


def test_caught_database_error_of_a_claim_prevents_the_commit(app, translated):
    with app.session() as session:
        session.connection().exec_driver_sql("START TRANSACTION READ ONLY")
        with pytest.raises(Rejected):
            app.claim(session)
        with pytest.raises(app.package.AtomicityError):
            session.commit()


@pytest.mark.parametrize("hook", ["before_execute", "before_cursor_execute"])
def test_caught_error_of_the_applications_hook_allows_the_commit(app, hook):
    with app.session() as session:
        app.insert(session, "other work")
        event.listen(session.connection(), hook, reject, once=True)
        with pytest.raises(Rejected):
            app.claim(session)
        session.commit()
    assert app.committed() == {"other work"}
