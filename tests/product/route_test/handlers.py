"""Hand-written handlers. The unique order number serves as their marker."""

from contextlib import suppress

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError, IntegrityError, OperationalError

from tests.product.route_test.harness import new_id
from tests.support.shop import credits, orders


def mark(session, message):
    session.execute(sa.insert(orders).values(number=message))


def is_marked(session, message):
    return session.scalar(sa.select(orders.c.id).filter_by(number=message)) is not None


def claim(session, message):
    try:
        mark(session, message)
    except IntegrityError:
        session.rollback()
        return False
    return True


def credit(session, message):
    session.execute(sa.insert(credits).values(message=message))


def claim_first(session, message):
    if claim(session, message):
        credit(session, message)
    session.commit()


def claim_in_savepoint(session, message):
    if session.get_bind().name == "sqlite":  # Otherwise the driver's RELEASE commits.
        session.execute(sa.text("BEGIN IMMEDIATE"))
    try:
        with session.begin_nested():
            mark(session, message)
    except IntegrityError:
        return
    credit(session, message)
    session.commit()


def optional_write(session, message):
    if claim(session, message):
        with suppress(Exception), session.begin_nested():
            mark(session, new_id())
        credit(session, message)
    session.commit()


def own_retries(session, message):
    for _ in range(3):
        try:
            return claim_first(session, message)
        except OperationalError:
            session.rollback()
    return False


def marker_last(session, message):
    if not is_marked(session, message):
        credit(session, message)
        mark(session, message)
        session.commit()


def several_rows(session, message):
    if claim(session, message):
        session.execute(sa.insert(orders), [{"number": new_id()}, {"number": new_id()}])
        insert = sa.insert(credits)
        if session.get_bind().dialect.insert_returning:
            insert = insert.returning(credits.c.id)
        session.execute(insert, [{"message": message}, {"message": message}])
    session.commit()


def resumable(session, message):
    if not is_marked(session, f"customer of {message}"):
        mark(session, f"customer of {message}")
        session.commit()
    claim_first(session, message)


CORRECT = (claim_first, claim_in_savepoint, optional_write, own_retries, marker_last, several_rows, resumable)


def no_marker(session, message):
    credit(session, message)
    session.commit()


def marker_committed_first(session, message):
    if claim(session, message):
        session.commit()
        no_marker(session, message)


def marker_deleted_after_failure(session, message):
    if claim(session, message):
        session.commit()
        try:
            no_marker(session, message)
        except Exception:
            session.rollback()
            session.execute(sa.delete(orders).filter_by(number=message))
            session.commit()
            raise


def check_then_act(session, message):
    if not session.scalar(sa.select(credits.c.id).filter_by(message=message)):
        no_marker(session, message)


def swallows_errors(session, message):
    with suppress(DBAPIError):
        claim_first(session, message)


def rejects_duplicates(session, message):
    mark(session, message)
    no_marker(session, message)
