"""A connection that streams its results can claim, although PostgreSQL's server-side cursors accept only queries."""

from contextlib import contextmanager

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import BLOCK, EXPLICIT, GUARDED_FORMS, Result, fail
from tests.runtime.claims.hold.drivers import POSTGRESQL, on
from tests.runtime.claims.hold.mistakes import commit_on_driver
from tests.runtime.claims.hold.packages import WITHOUT_CURSOR
from tests.runtime.claims.hold.tables import WORK, Customer

streaming = pytest.mark.parametrize("options", [{"stream_results": True}, {"yield_per": 1}], ids=["stream", "yield"])
without_cursor = pytest.mark.parametrize("spec", [WITHOUT_CURSOR], ids=["without cursor"])


def read_and_write(db):
    """The application's own write has to turn streaming off too. Its query must still be streamed."""
    rows = db.connection().execute(sa.select(Customer.id))
    assert rows.context._is_server_side
    assert rows.all() == [(1,)]
    unstreamed = {"stream_results": False, "yield_per": None}
    db.connection().execute(WORK.insert().values(part="a"), execution_options=unstreamed)


@contextmanager
def streamed(app, options):
    """Use a streaming engine, but not for the ordinary write that follows each test."""
    app.connect(execution_options=options)
    yield
    app.connect()


def check_every_form(app):
    for form in (*GUARDED_FORMS, EXPLICIT):
        app.tables.clear()
        app.deliver(form, read_and_write)
        app.deliver(form, read_and_write)
        assert app.stored() == ("a", 1), form


@on(*POSTGRESQL, "pymysql", "aiomysql")
@streaming
def test_new_messages_and_duplicates(app, options):
    with streamed(app, options):
        check_every_form(app)


@on("psycopg", "asyncpg")
@streaming
@without_cursor
def test_without_the_cursor(app, options):
    with streamed(app, options):
        check_every_form(app)


@on("psycopg")
@without_cursor
def test_an_escaped_marker_is_deleted(app):
    with streamed(app, {"stream_results": True}):
        result = app.send(BLOCK, lambda db: (read_and_write(db), commit_on_driver(db), fail()))
    assert result == Result(("AtomicityError",), "a", 0)
