"""A standalone inbox claims in the transaction of another. MySQL rejects its duplicates with an error."""

import pytest
from sqlalchemy import event, exc

from tests.runtime.caller.application import SPEC, Application
from tests.runtime.caller.conftest import on
from tests.runtime.claims.standalone.caller.conftest import Claimant
from tests.runtime.claims.standalone.specs import NO_EXTRAS


@pytest.fixture
def second(app):
    """The same table serves both, but this package has its own guards."""
    spec = SPEC.replace("inbox: orders", "inbox: other") + "runtime: none\n" + NO_EXTRAS
    return Claimant(app.observer, app.url.drivername, app.is_async, spec)


@on("mysql", "mariadb")
def test_a_duplicate_of_one_inbox_is_no_error_for_the_other(app, mode, second):
    with second.session() as session:
        assert second.claim(session)
        session.commit()

    def handle(session):
        assert not second.claim(session)
        assert second.claim(session, "email")
        app.add(session, "effect")

    assert mode.deliver(handle)
    assert (app.committed(), second.committed()) == ({"credit", "effect"}, {"credit", "email"})


@on("mysql", "mariadb")
@pytest.mark.parametrize("runtime", ["copy"])
def test_a_duplicate_is_no_error_for_a_block(app, second):
    with app.session() as session:
        assert second.claim(session)
        session.commit()
        with Application.block(app, session) as is_new:
            assert (is_new, second.claim(session)) == (True, False)
        session.commit()
    assert app.committed() == {"credit"}


@on("mysql", "mariadb")
def test_a_caught_failure_of_the_other_claim_prevents_the_commit(app, mode, second):
    def break_claim(statement, parameters, **_):
        return statement.replace("INSERT INTO", "INSERT INTO INTO"), parameters

    def handle(session):
        event.listen(session.connection(), "before_cursor_execute", break_claim, retval=True, named=True)
        with pytest.raises(exc.ProgrammingError):
            second.claim(session)

    with pytest.raises((mode.package.AtomicityError, second.package.AtomicityError)):
        mode.deliver(handle)
    assert app.committed() == set()
