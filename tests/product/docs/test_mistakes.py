"""Produce each cell of the comparison's table of mistakes on PostgreSQL.

A faulty handler should write rows A and B. If its delivery raises, a correct handler gets the redelivery.
"""

import re
from contextlib import ExitStack, suppress
from uuid import uuid4

import pytest
from sqlalchemy import Column, MetaData, String, Table, create_engine, insert, select, text
from sqlalchemy.exc import DataError, InvalidRequestError
from sqlalchemy.orm import Session, sessionmaker

from tests.product.docs.small_specs import CALLER_SPEC, MANAGED_SPEC
from tests.support.generated import consume, generated
from tests.support.pages import read_page
from tests.support.servers import POSTGRESQL_DRIVER

EFFECT = Table("effect", MetaData(), Column("name", String))
CLAIM = text(
    "INSERT INTO inbox (message_id, consumer, received_at) VALUES (:id, 'credit', now()) "
    "ON CONFLICT DO NOTHING RETURNING id"
)
OPEN_SESSIONS = ExitStack()  # Closes the sessions that a handler has left open, after its delivery.


class HandlerFailed(Exception):
    pass


def write(session, name):
    session.execute(insert(EFFECT).values(name=name))


def correct(session):
    write(session, "A")
    write(session, "B")


def fails(session):
    write(session, "A")
    raise HandlerFailed


def catches_an_error(session):
    correct(session)
    with suppress(DataError):
        session.execute(text("SELECT 1 / 0"))


def commits_early(session):
    write(session, "A")
    session.commit()
    raise HandlerFailed


def rolls_back(session):
    write(session, "A")
    session.rollback()


def commits_on_the_driver(session):
    write(session, "A")
    session.connection().connection.driver_connection.commit()
    raise HandlerFailed


def leaves_another_session_open(session):
    other = Session(session.get_bind())
    OPEN_SESSIONS.callback(other.close)
    correct(other)


def closes_another_session(session):
    with Session(session.get_bind()) as other:
        correct(other)


def commits_another_session(session):
    with Session(session.get_bind()) as other, other.begin():
        write(other, "A")
    raise HandlerFailed


# Each row's handler, and the isolation level of its engine.
MISTAKES = {
    "Catches a database error, and returns": (catches_an_error, "READ COMMITTED"),
    "Fails on an `AUTOCOMMIT` engine": (fails, "AUTOCOMMIT"),
    "Calls `session.commit()`, and fails later": (commits_early, "READ COMMITTED"),
    "Calls `session.rollback()`, and returns": (rolls_back, "READ COMMITTED"),
    "Commits on the driver's connection, and fails later": (commits_on_the_driver, "READ COMMITTED"),
    "Writes in a second session, and leaves it open": (leaves_another_session_open, "READ COMMITTED"),
    "Writes in a second session, and closes it without a commit": (closes_another_session, "READ COMMITTED"),
    "Commits in a second session, and fails later": (commits_another_session, "READ COMMITTED"),
}


def claims_by_hand(session, message_id):
    return session.scalar(CLAIM, {"id": message_id}) is not None


def claims_with_the_package(session, message_id):
    package = generated(CALLER_SPEC)
    return package.claim_credit(session, package.MessageKey(message_id=message_id))


def route(claims):
    def deliver(sessions, message_id, handle):
        with sessions() as session, session.begin():
            if claims(session, message_id):
                handle(session)

    return deliver


def deliver_to_consume(sessions, message_id, handle):
    package = generated(MANAGED_SPEC)
    key = package.MessageKey(message_id=message_id)
    consume(package, sessions, "credit", key, None, lambda session, _: handle(session))


COLUMNS = {
    "Your own `ON CONFLICT`": route(claims_by_hand),
    "`claim_*`": route(claims_with_the_package),
    "`consume_*`": deliver_to_consume,
}


@pytest.fixture
def engine(postgresql_url):
    engine = create_engine(postgresql_url.set(drivername=POSTGRESQL_DRIVER))
    EFFECT.create(engine)
    generated(MANAGED_SPEC).Marker.metadata.create_all(engine)
    yield engine
    engine.dispose()


def result_of(deliver, handle, isolation_level, engine):
    """Deliver one message until it is acknowledged, and describe the result in the table's words."""
    message_id = uuid4()
    result = "Applied once"
    rejections = (generated(MANAGED_SPEC).AtomicityError, generated(CALLER_SPEC).AtomicityError)
    try:
        with OPEN_SESSIONS:
            deliver(sessionmaker(engine.execution_options(isolation_level=isolation_level)), message_id, handle)
    except (HandlerFailed, *rejections) as error:
        if isinstance(error, rejections):
            result = "Raises"
        deliver(sessionmaker(engine), message_id, correct)
    with engine.begin() as connection:
        names = connection.scalars(EFFECT.delete().returning(EFFECT.c.name)).all()
    if set(names) != {"A", "B"}:
        return "**Loses writes**"
    return "**Repeats writes**" if len(names) > 2 else result


def test_the_table_shows_what_happens(engine):
    rows = [["The handler", *COLUMNS]]
    for title, mistake in MISTAKES.items():
        rows.append([title, *(result_of(deliver, *mistake, engine) for deliver in COLUMNS.values())])
    (table,) = re.findall(r"^\| The handler \|.*\n(?:\|.*\n)+", read_page("comparison.md"), re.MULTILINE)
    assert [line.strip("| ").split(" | ") for line in table.splitlines() if "---" not in line] == rows


@pytest.mark.parametrize("handle", [correct, fails])
def test_each_column_is_right_without_a_mistake(handle, engine):
    results = {result_of(deliver, handle, "READ COMMITTED", engine) for deliver in COLUMNS.values()}
    assert results == {"Applied once"}


@pytest.mark.parametrize("claims", [claims_by_hand, claims_with_the_package])
def test_a_begin_block_rejects_a_write_after_a_rollback(claims, engine):
    with pytest.raises(InvalidRequestError, match="closed transaction"), Session(engine) as session, session.begin():
        assert claims(session, uuid4())
        rolls_back(session)
        write(session, "B")
    with engine.connect() as connection:
        assert connection.scalars(select(EFFECT.c.name)).all() == []
