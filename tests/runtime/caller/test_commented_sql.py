"""A tracer adds comments to every statement."""

import pytest
import sqlalchemy as sa
from sqlalchemy import exc

from inboxgen.runtime.claims.sql_text import is_savepoint_rollback, parse_savepoint
from tests.runtime.caller.application import SPEC, Application, Rejected
from tests.runtime.caller.conftest import on

COMMENTED = "-- traced\n/* app='shop' */ {}/* route='/pay' */"


def add_comments(target):
    @sa.event.listens_for(target, "before_cursor_execute", retval=True, named=True)
    def comment(statement, parameters, **_):
        # In a failed transaction, pg8000 itself raises unless the statement's first word is ROLLBACK.
        if target.dialect.driver == "pg8000" and statement.startswith("ROLLBACK"):
            return f"{statement}/* route='/pay' */", parameters
        return COMMENTED.format(statement), parameters


def with_runtime(app, runtime):
    return Application(app.observer, app.url.drivername, app.is_async, f"{SPEC}runtime: {runtime}\n")


def recover_from_an_error(app, session):
    app.insert(session, "effect")
    with pytest.raises(exc.IntegrityError), session.begin_nested():
        app.insert(session, "effect")


def test_blocks_recover(app):
    with app.session() as session:
        add_comments(session.bind)
        with app.block(session):
            recover_from_an_error(app, session)
        with pytest.raises(Rejected), app.block(session, "email"):
            raise Rejected
        assert not app.deliver(session, "duplicate")
        session.commit()
    assert app.committed() == {"credit", "effect"}


@on("sqlite", "mariadb")
@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_a_claim_recovers(app, runtime):
    app = with_runtime(app, runtime)
    with app.session() as session:
        add_comments(session.connection())  # an engine's listener would run after the inbox's
        assert app.claim(session)
        recover_from_an_error(app, session)
        session.commit()
    assert app.committed() == {"credit", "effect"}


@on("postgresql")
def test_a_missing_inbox_table_is_transient(app):
    with app.session() as session:
        add_comments(session.bind)
        session.execute(sa.text("SET LOCAL search_path = pg_catalog"))
        with pytest.raises(exc.ProgrammingError) as raised:
            app.claim(session)
    assert app.package.classify(raised.value).name == "TRANSIENT"


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("SAVEPOINT One", ("set", "one")),
        ('savepoint /* why */ "a b";', ("set", "a b")),
        ("SAVE TRAN [one]", ("set", "one")),
        ("RELEASE savepoint_1", ("release", "savepoint_1")),
        ("RELEASE SAVEPOINT `one`", ("release", "one")),
        ("ROLLBACK WORK TO work", ("rollback", "work")),
        ("ROLLBACK TRANSACTION TO SAVEPOINT one", ("rollback", "one")),
        ("ROLLBACK TRANSACTION total", ("rollback", "total")),
        ("ROLLBACK", ("rollback", "")),
        ("ROLLBACK TRANSACTION AND CHAIN", ("rollback", "")),
        ("save_order 1", None),
        ("-- ROLLBACK TO one\nSELECT 1", None),
    ],
)
def test_each_form_is_parsed(sql, expected):
    for form in ("{}", COMMENTED, "# traced\n{} -- traced"):
        assert parse_savepoint(form.format(sql)) == expected


def test_only_a_named_rollback_recovers():
    assert is_savepoint_rollback("ROLLBACK TRANSACTION one")
    assert not is_savepoint_rollback("ROLLBACK TRANSACTION /* one */")
    assert not is_savepoint_rollback("RELEASE one")
