"""Several inboxes in one transaction share its hold, whatever their specs."""

from contextlib import suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from tests.runtime.claims.hold.application import CONSUME, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, POSTGRESQL, on_sync
from tests.runtime.claims.hold.packages import package
from tests.runtime.claims.hold.tables import NOTHING


def claim(inbox, db, message):
    assert inbox.claim_credit(db, inbox.MessageKey(message_id=message))


def undo_a_claim(inbox, db):
    with suppress(LookupError), db.begin_nested():
        claim(inbox, db, "undone")
        raise LookupError


@pytest.fixture
def other(runtime):
    """Provide an inbox with the other value of `runtime`."""
    return package("copy" if runtime == "none" else "none", "caller")


@on_sync(*MAIN_DRIVERS)
def test_handler_claims_in_two_more_inboxes(app, other):
    def work(db):
        claim(app.caller, db, "2")
        claim(other, db, "3")
        write(db)

    for _ in range(2):
        app.deliver(CONSUME, work)
    assert app.stored() == ("a", 3)


@on_sync(*MAIN_DRIVERS)
def test_second_inbox_after_an_undone_claim(app, other):
    with app.begin() as db:
        write(db)
        undo_a_claim(app.caller, db)
        claim(other, db, "2")
        claim(app.caller, db, "1")
    assert app.stored() == ("a", 2)


@on_sync(*MAIN_DRIVERS)
def test_early_commit_stores_neither_marker(app, other):
    with pytest.raises((app.caller.AtomicityError, other.AtomicityError), match="service_session"), app.begin() as db:
        claim(app.caller, db, "1")
        claim(other, db, "2")
        db.commit()
    assert app.stored() == NOTHING


@on_sync(*POSTGRESQL)
def test_inboxes_with_different_dialects(app):
    narrow = package("none", "caller", dialects="postgresql")
    with app.begin() as db:
        undo_a_claim(narrow, db)
        claim(app.caller, db, "1")
        claim(narrow, db, "2")
        write(db)
    assert app.stored() == ("a", 2)


@on_sync(*POSTGRESQL)
def test_inboxes_on_two_engines(app, other):
    second = sa.create_engine(app.engine.url, poolclass=sa.NullPool)
    with sessionmaker(app.engine, binds={other.Marker: second}).begin() as db:
        claim(app.caller, db, "1")
        claim(other, db, "2")
        write(db)
    assert app.stored() == ("a", 2)


@on_sync(*POSTGRESQL)
def test_handler_claims_and_writes_on_a_second_engine(app, other):
    second = sa.create_engine(app.engine.url, poolclass=sa.NullPool)

    def work(db):
        write(db)
        claim(other, db, "2")
        write(db.connection(bind_arguments={"mapper": other.Marker}), "b")

    app.deliver(CONSUME, work, sessions=sessionmaker(app.engine, binds={other.Marker: second}))
    assert app.stored() == ("ab", 2)
