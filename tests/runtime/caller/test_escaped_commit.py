"""A commit that the database cannot stop ends the savepoint of a `deduplicate_*` block."""

import pytest

from tests.runtime.caller.application import Rejected
from tests.runtime.caller.conftest import on


def write_around_a_commit(app, session):
    app.insert(session, "before")
    session.connection().connection.dbapi_connection.commit()
    app.insert(session, "after")


@on("mysql", "mariadb")
def test_block_that_succeeds_keeps_its_marker(app):
    with app.session() as session:
        with app.block(session):
            write_around_a_commit(app, session)
        session.commit()
    assert app.committed() == {"before", "after", "credit"}


@on("mysql", "mariadb")
def test_marker_of_a_block_that_fails_is_deleted(app):
    """The writes after the commit are rolled back, so a marker would hide their loss."""
    with app.session() as session:
        with pytest.raises(app.package.AtomicityError, match="deleted"), app.block(session):
            write_around_a_commit(app, session)
            raise Rejected
        session.rollback()
    assert app.committed() == {"before"}


@on("mysql", "mariadb")
def test_a_rollback_after_the_block_does_not_repeat_work_that_has_committed(app):
    with app.session() as session:
        with app.block(session):
            app.insert(session, "effect")
            session.connection().connection.dbapi_connection.commit()
        session.rollback()
    assert app.committed() == {"effect", "credit"}
