"""The checks of WAL mode count only the files that a claim can write, and change none."""

import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import BLOCK, GUARDED_FORMS, sql, write
from tests.runtime.claims.hold.drivers import SQLITE, on
from tests.runtime.claims.hold.packages import package
from tests.support.generated import environment
from tests.support.warm_start import warm

# Its arguments are the package, and what the parent keeps open.
FORKING = """
import importlib, os, sys
import sqlalchemy as sa, sqlalchemy.orm

name, opened = sys.argv[1:]
inbox = importlib.import_module(name)
engine = sa.create_engine("sqlite:///shop.db")
with engine.begin() as connection:
    connection.exec_driver_sql("PRAGMA journal_mode = WAL")
    inbox.Marker.metadata.create_all(connection)
engine.dispose()

other = sa.create_engine("sqlite:///reports.db")
with other.begin() as connection:
    if opened == "attached":
        connection.exec_driver_sql("ATTACH 'shop.db' AS shop")
        connection.exec_driver_sql("SELECT * FROM shop.inbox").all()

if not os.fork():
    try:
        with sa.orm.Session(engine) as session, session.begin():
            inbox.claim_credit(session, inbox.MessageKey(message_id="m"))
    except inbox.AtomicityError as error:
        print(error, flush=True)
    os._exit(0)
os.wait()
print(engine.connect().scalar(sa.select(sa.func.count()).select_from(inbox.Marker)))
"""


@pytest.fixture
def tables(tables_on):
    return tables_on("sqlite", "wal")


@pytest.fixture
def reference(tmp_path):
    """Provide a second file, with free pages that a vacuum would remove."""
    path = tmp_path / "geo.db"
    with closing(sqlite3.connect(path)) as connection:
        connection.executescript("""
            PRAGMA auto_vacuum = INCREMENTAL;
            CREATE TABLE city AS SELECT zeroblob(20000) AS name;
            UPDATE city SET name = 'o';""")
    return path


def connect_with(app, file, options):
    engine = app.connect(connect_args={"uri": True})

    @sa.event.listens_for(engine, "connect")
    def attach(connection, _):
        connection.cursor().execute(f"ATTACH '{file.as_uri()}?{options}' AS geo")


@on(*SQLITE)
@pytest.mark.parametrize("options", ["mode=ro", "immutable=1"])
def test_read_only_file_is_allowed(app, reference, options):
    connect_with(app, reference, options)
    for form in GUARDED_FORMS:
        app.deliver(form, lambda db: sql(db, "INSERT INTO work SELECT name FROM geo.city"), form)
    assert app.stored() == ("ooo", 3)


@on(*SQLITE)
def test_writable_file_is_rejected_without_a_lock_or_a_change(app, reference):
    connect_with(app, reference, "mode=rw")
    content = reference.read_bytes()
    with pytest.raises(app.caller.AtomicityError, match="attach the others with mode=ro"), app.begin() as db:
        try:
            app.claim(db)
        finally:
            with closing(sqlite3.connect(reference, timeout=0)) as other:
                other.execute("BEGIN EXCLUSIVE")
    assert (reference.read_bytes(), app.stored()) == (content, ("", 0))
    connect_with(app, reference, "mode=ro")


@on(*SQLITE)
def test_files_are_attached_between_messages(app, reference):
    def change(*statements):
        with app.engine.connect() as connection:
            for statement in statements:
                connection.exec_driver_sql(statement)

    connect_with(app, reference, "mode=ro")
    app.deliver(BLOCK, write, "one file")
    change(f"ATTACH '{reference.as_uri()}?mode=ro' AS other")
    app.deliver(BLOCK, write, "two files")
    change("DETACH other", f"ATTACH '{reference.as_uri()}?mode=rw' AS other")
    with pytest.raises(app.caller.AtomicityError, match="ATTACHed files"):
        app.deliver(BLOCK, write, "a writable file")
    change("DETACH other")
    assert app.stored() == ("aa", 2)


def is_refused_after_a_fork(folder, *arguments):
    command = [sys.executable, "-c", FORKING, *arguments]
    *errors, markers = subprocess.check_output(command, env=warm(environment()), text=True, cwd=folder).splitlines()
    assert all("call engine.dispose()" in error for error in errors)
    assert len(errors) + int(markers) == 1
    return bool(errors)


@pytest.mark.skipif(sys.platform == "win32", reason="needs fork")
@pytest.mark.parametrize(("opened", "is_refused"), [("unrelated", False), ("attached", True)])
def test_child_refuses_only_a_file_that_the_parent_had_open(tmp_path, runtime, opened, is_refused):
    assert is_refused_after_a_fork(tmp_path, package(runtime, "caller").__name__, opened) == is_refused
