"""SQLite replaces no function after a claim, so the error names the remedy, and the manual's listeners work."""

import shutil
import sqlite3
import subprocess
from contextlib import closing

import pytest
from sqlalchemy.ext.asyncio import AsyncEngine

from tests.runtime.claims.hold.application import BLOCK, EXPLICIT, GUARDED_FORMS, awaited, driver_of, sql, write
from tests.runtime.claims.hold.drivers import SQLITE, on
from tests.support.pages import snippets

REMEDY = "in a listener for the engine's `connect` event. See `inboxgen explain docs/databases.md`"
EXTENSION = """
#include <sqlite3ext.h>
SQLITE_EXTENSION_INIT1

static void letter(sqlite3_context *context, int count, sqlite3_value **values) {
    sqlite3_result_text(context, "X", -1, SQLITE_STATIC);
}

int sqlite3_extension_init(sqlite3 *db, char **error, const sqlite3_api_routines *api) {
    SQLITE_EXTENSION_INIT2(api);
    return sqlite3_create_function(db, "letter", 0, SQLITE_UTF8, 0, letter, 0, 0);
}
"""


@pytest.fixture(scope="module")
def extension(tmp_path_factory):
    if not (hasattr(sqlite3.Connection, "load_extension") and shutil.which("cc")):
        pytest.skip("needs a C compiler, and a Python that loads extensions")
    path = tmp_path_factory.mktemp("extension") / "letter.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", path, "-"], input=EXTENSION, text=True, check=True)
    return str(path)


def function(db):
    db.connection().connection.create_function("slug", 1, str.lower)


def function_on_the_driver(db):
    awaited(driver_of(db).create_function("slug", 1, str.lower))


def aggregate(db):
    driver_of(db).create_aggregate("nothing", 1, object)


def window_function(db):
    driver_of(db).create_window_function("nothing", 1, object)


def collation(db):
    driver_of(db).create_collation("equal", lambda left, right: 0)


def check_second_message_is_explained(app, form, register):
    def work(db):
        write(db)
        register(db)

    app.connect()
    app.deliver(form, work, "first")
    inbox = app.package_of(form)
    with pytest.raises(inbox.AtomicityError, match=REMEDY) as raised:
        app.deliver(form, work, "second")
    assert inbox.classify(raised.value) is not inbox.Verdict.TRANSIENT
    assert app.stored() == ("a", 1)


@on(*SQLITE)
@pytest.mark.parametrize("form", GUARDED_FORMS)
@pytest.mark.parametrize("register", [function, function_on_the_driver])
def test_function(app, form, register):
    check_second_message_is_explained(app, form, register)


@on("sqlite3")  # aiosqlite lacks these methods.
@pytest.mark.parametrize("form", GUARDED_FORMS)
@pytest.mark.parametrize("register", [aggregate, window_function, collation])
def test_other_definitions(app, form, register):
    check_second_message_is_explained(app, form, register)


@on(*SQLITE)
@pytest.mark.parametrize("form", GUARDED_FORMS)
def test_extension(app, form, extension):
    def load(db):
        awaited(driver_of(db).enable_load_extension(True))
        awaited(driver_of(db).load_extension(extension))

    check_second_message_is_explained(app, form, load)


@on("sqlite3")
def test_before_an_explicit_commit_the_remedy_is_a_note(app):
    app.connect()
    app.deliver(EXPLICIT, function, "first")
    with pytest.raises(sqlite3.OperationalError, match="Error creating function") as raised:
        app.deliver(EXPLICIT, function, "second")
    (note,) = raised.value.__notes__
    assert REMEDY in note
    assert app.stored().markers == 1


@on("sqlite3")
def test_a_real_lock_keeps_its_error(app):
    def write_elsewhere(db):
        with closing(sqlite3.connect(app.engine.url.database, timeout=0)) as other:
            other.execute("BEGIN IMMEDIATE")

    with pytest.raises(sqlite3.OperationalError, match=r"^database is locked$"):
        app.deliver(BLOCK, write_elsewhere)


@on(*SQLITE)
def test_the_manuals_listener(app, extension):
    for_sync, for_async = (text for text in snippets("databases.md", "python") if "EXTENSION_PATH" in text)
    engine = AsyncEngine(app.connect()) if app.is_async else app.connect()
    exec(for_async if app.is_async else for_sync, {"engine": engine, "EXTENSION_PATH": extension})
    for form in (*GUARDED_FORMS, EXPLICIT):
        app.deliver(form, lambda db: sql(db, "INSERT INTO work VALUES (slug(letter()))"), form)
    assert app.stored() == ("xxxx", 4)
