"""A `handle_error` listener that replaces every exception must not hide a commit on the driver's cursor."""

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import CONSUME, RETURNED, write
from tests.runtime.claims.hold.drivers import EVERY_DRIVER, REAL_DRIVERS, drivers_of, on
from tests.runtime.guards.raw_driver import execute_raw

FAILING_QUERY = "SELECT nothing FROM no_such_table"
pytestmark = [
    pytest.mark.tier("local"),
    pytest.mark.parametrize("query", [None, "SELECT 1", FAILING_QUERY], ids=["returns", "continues", "fails"]),
]


@pytest.fixture(autouse=True)
def translating():
    def translate(context):
        raise LookupError from context.original_exception

    sa.event.listen(sa.Engine, "handle_error", translate)
    yield
    sa.event.remove(sa.Engine, "handle_error", translate)


def commit_and_run(db, query):
    write(db)
    execute_raw(db, "COMMIT")
    if query:
        db.execute(sa.text(query))


def expected(app, query, success):
    if app.driver not in drivers_of("mariadb", "mysql"):
        return "AtomicityError", "", 0
    # These cannot refuse the commit. After a failure, the marker is deleted.
    return ("AtomicityError", "a", 0) if query == FAILING_QUERY else (success, "a", 1)


@on(*REAL_DRIVERS)
def test_commit_in_a_handler_loses_nothing(app, query):
    try:
        status = app.deliver(CONSUME, lambda db: commit_and_run(db, query)).outcome.name
    except app.managed.AtomicityError:
        status = "AtomicityError"
    assert (status, *app.stored()) == expected(app, query, "PROCESSED")


@on(*EVERY_DRIVER)
@pytest.mark.parametrize("runtime", ["copy"])
def test_commit_in_a_deduplicate_block_loses_nothing(app, query):
    status = RETURNED
    try:
        with app.begin() as db, app.deduplicate(db):
            commit_and_run(db, query)
    except app.caller.AtomicityError:
        status = "AtomicityError"
    assert (status, *app.stored()) == expected(app, query, RETURNED)
