"""After a claim, the session's other engines only read, and its connection takes no new options."""

from contextlib import suppress

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import BLOCK, CONSUME, EXPLICIT, GUARDED_FORMS, new_engine, write
from tests.runtime.claims.hold.drivers import on, on_sync
from tests.runtime.claims.hold.tables import NOTHING, Base, Customer

EVERY_FORM = pytest.mark.parametrize("form", [*GUARDED_FORMS, EXPLICIT])
BOTH_MODES = pytest.mark.parametrize("form", [BLOCK, CONSUME])
SQLITE = on("sqlite3", "aiosqlite")


@pytest.fixture
def customers(app, tmp_path):
    """Bind `Customer` to a second database, and provide a function that lists its committed rows."""
    reader = sa.create_engine(f"sqlite:///{tmp_path}/second.db", poolclass=sa.NullPool)
    Base.metadata.create_all(reader)
    scheme = "sqlite+aiosqlite" if app.is_async else "sqlite"
    second = new_engine(reader.url.set(drivername=scheme), app.is_async, poolclass=sa.NullPool)
    app.sessions.configure(binds={Customer: second})

    def customers():
        with reader.connect() as connection:
            return connection.scalars(sa.select(Customer.id)).all()

    return customers


def add(db):
    db.add(Customer(id=7))


def insert(db):
    db.execute(sa.insert(Customer).values(id=7))


def read(db):
    assert db.get(Customer, 7) is None


def insert_in_a_savepoint(db):
    with db.begin_nested():
        insert(db)


def catch_the_error(db):
    with suppress(Exception):
        insert(db)


def execute_an_unknown_statement(db):
    db.execute(sa.text("CREATE TABLE invoice (id INTEGER)"), bind_arguments={"mapper": Customer})


@SQLITE
@EVERY_FORM
@pytest.mark.parametrize("work", [add, insert, insert_in_a_savepoint, catch_the_error, execute_an_unknown_statement])
def test_a_write_is_rejected(app, customers, form, work):
    with pytest.raises(app.package_of(form).AtomicityError, match="second engine"):
        app.deliver(form, lambda db: (write(db), work(db)))
    assert (app.stored(), customers()) == (NOTHING, [])


@on("psycopg", "asyncpg", "pymysql")
@BOTH_MODES
def test_a_write_is_rejected_on_a_server(app, customers, form):
    with pytest.raises(app.package_of(form).AtomicityError, match="second engine"):
        app.deliver(form, lambda db: (write(db), read(db), add(db)))
    assert (app.stored(), customers()) == (NOTHING, [])


@SQLITE
def test_a_connection_from_before_the_claim_is_watched(app, customers):
    with pytest.raises(app.caller.AtomicityError, match="second engine"), app.begin() as db:
        read(db)
        assert app.claim(db)
        add(db)
    assert (app.stored(), customers()) == (NOTHING, [])


@SQLITE
@EVERY_FORM
def test_a_read_is_allowed(app, customers, form):
    def work(db):
        read(db)
        with db.begin_nested():
            assert db.scalars(sa.select(Customer)).all() == []
        write(db)

    app.deliver(form, work)
    assert app.stored() == ("a", 1)


@SQLITE
@BOTH_MODES
def test_a_write_can_be_committed_in_another_session(app, customers, form):
    def work(db):
        with app.begin() as other:
            add(other)
        write(db)

    app.deliver(form, work)
    assert (app.stored(), customers()) == (("a", 1), [7])


@SQLITE
@pytest.mark.parametrize("when", ["before the claim", "after a duplicate", "after an undone claim", "after the commit"])
def test_a_write_outside_the_work_is_allowed(app, customers, when):
    if when == "after a duplicate":
        app.deliver()
    with app.session() as db:
        if when == "before the claim":
            insert(db)
        with suppress(LookupError), db.begin_nested():
            app.claim(db)
            if when == "after an undone claim":
                raise LookupError
        if when == "after the commit":
            db.commit()
        if when != "before the claim":
            insert(db)
        db.commit()
    assert customers() == [7]


@on_sync("sqlite3")
@pytest.mark.parametrize("runtime", ["copy"])
def test_the_rule_applies_in_and_after_a_deduplicate_block(app, customers):
    with pytest.raises(sa.exc.PendingRollbackError), app.begin() as db:
        rejected = pytest.raises(app.caller.AtomicityError, match="second engine")
        with rejected, app.caller.deduplicate_credit(db, app.key()):
            catch_the_error(db)
    with pytest.raises(app.caller.AtomicityError, match="second engine"), app.begin() as db:
        with app.caller.deduplicate_credit(db, app.key()):
            write(db)
        insert(db)
    assert (app.stored(), customers()) == (("", 0), [])


IGNORED = [{"isolation_level": "READ UNCOMMITTED"}, {"schema_translate_map": {None: "north"}}, {"tenant": "north"}]


@SQLITE
@EVERY_FORM
@pytest.mark.parametrize("options", IGNORED, ids=lambda options: next(iter(options)))
def test_ignored_options_are_rejected(app, form, options):
    def work(db):
        with db.begin_nested():
            write(db)
            with suppress(Exception):
                db.connection(execution_options=options)

    with pytest.raises(app.package_of(form).AtomicityError, match=f"cannot set {next(iter(options))} after the claim"):
        app.deliver(form, work)
    assert app.stored() == NOTHING


@on("psycopg", "aiosqlite")
@BOTH_MODES
@pytest.mark.parametrize("is_default", [True, False])
def test_options_that_are_in_effect_are_allowed(app, form, is_default):
    options = {"isolation_level": "READ COMMITTED" if app.driver == "psycopg" else "SERIALIZABLE"}
    if not is_default:
        options = {"isolation_level": "SERIALIZABLE", "tenant": "north"}
        app.sessions.configure(bind=app.sessions.kw["bind"].execution_options(**options))
    app.deliver(form, lambda db: write(db.connection(execution_options=options)))
    assert app.stored() == ("a", 1)


FOR_STATEMENTS = [
    {"stream_results": True, "max_row_buffer": 2},
    {"yield_per": 2},
    {"logging_token": "orders", "compiled_cache": None, "no_parameters": True, "insertmanyvalues_page_size": 2},
]


@on("psycopg", "psycopg2", "pymysql", "sqlite3")
@EVERY_FORM
@pytest.mark.parametrize("options", FOR_STATEMENTS, ids=lambda options: next(iter(options)))
def test_options_for_later_statements_apply_after_the_claim(app, form, options):
    def work(db):
        write(db)
        connection = db.connection(execution_options=options)
        assert options.items() <= connection.get_execution_options().items()
        assert connection.scalars(sa.select(Customer.id)).all() == [1]

    app.deliver(form, work)
    assert app.stored() == ("a", 1)


@SQLITE
def test_options_apply_before_the_claim_and_after_the_commit(app):
    with app.session() as db:
        for message in ("1", "2"):
            with db.begin():
                assert db.connection(execution_options={"tenant": message}).get_execution_options()["tenant"] == message
                assert app.claim(db, message)
    assert app.stored() == ("", 2)
