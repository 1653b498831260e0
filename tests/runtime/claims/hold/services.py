"""Correct application code that handles an expected error."""

from contextlib import suppress

import sqlalchemy as sa

from tests.runtime.claims.hold.application import write
from tests.runtime.claims.hold.tables import Customer


def pay(db):
    """Write "a" as a service does that commits twice, and rolls back after an error."""
    write(db, "a")
    db.commit()
    try:
        db.add(Customer(id=1))
        db.commit()
    except sa.exc.IntegrityError:
        db.rollback()


def write_after_optional_insert(db):
    with suppress(sa.exc.IntegrityError), db.begin_nested():
        db.add(Customer(id=1))
    write(db, "a")
