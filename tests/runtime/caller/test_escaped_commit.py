"""A commit that the database cannot stop ends the savepoint of a `deduplicate_*` block."""

import pytest

from tests.runtime.caller.conftest import on


@on("mysql", "mariadb")
def test_marker_is_deleted_if_the_block_cannot_release_its_savepoint(app):
    """The writes after the commit are rolled back, so a marker would hide their loss."""
    with app.session() as session:
        with pytest.raises(app.package.AtomicityError), app.block(session):
            app.insert(session, "before")
            session.connection().connection.dbapi_connection.commit()
            app.insert(session, "after")
        session.rollback()
    assert app.committed() == {"before"}
