"""Programs that call `check_wiring` themselves. Each runs in a process with a time limit, as it could deadlock."""

import os
import sys
from importlib import import_module

import pytest

from tests.support.forks import Child
from tests.support.generated import generated, packages_folder

TIME_LIMIT_SECONDS = 60

FLASK_FACTORY = "sessions: 'shop:db.session', flask: 'shop:create_app'"
FLASK_INSTANCE = "sessions: 'shop:db.session', flask: 'shop:app'"
FLASK = """
from flask import Flask, g
from flask_sqlalchemy import SQLAlchemy

db = SQLAlchemy()
created = []

def new_app():
    app = Flask(__name__)
    app.config["SQLALCHEMY_DATABASE_URI"] = "sqlite://"
    db.init_app(app)
    created.append(app)
    return app
"""
PLAIN_FACTORY = FLASK + "create_app = new_app\n"
CHECKING_FACTORY = f"""{FLASK}
def create_app():
    app = new_app()
    with app.app_context():
        check()
    return app
"""
FACTORY_WITHOUT_CONTEXT = f"""{FLASK}
def create_app():
    app = new_app()
    check()
    return app
"""
INSTANCE = "app = create_app()\n"

SESSIONS = "sessions: 'shop:sessions'"
DATABASE = """
from contextlib import nullcontext as context
from sqlalchemy import create_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker

sessions = scoped_session(sessionmaker(create_engine("sqlite://")))
"""


def import_program(pipe, folder, packages):
    os.chdir(folder)
    sys.path[:0] = [str(folder), str(packages)]
    try:
        import_module("program").main()
    except Exception as error:
        pipe.send(f"{type(error).__name__}: {error}")
    else:
        pipe.send("finished")


@pytest.fixture
def run(tmp_path):
    """Return a function that runs the lines of `main` next to the module `shop`, and returns how that ended."""

    def run_program(app, shop, *main, api="sync"):
        package = generated(f"inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\napi: {api}\napp: {{{app}}}\n")
        header = (
            "from functools import partial\n"
            "from sqlalchemy import text\n"
            f"from {package.__name__}.wiring import check_wiring\n"
            "check = partial(check_wiring, consumers=())\n"
        )
        (tmp_path / "shop.py").write_text(header + shop, encoding="utf-8")
        (tmp_path / "program.py").write_text(header + "\n    ".join(["def main():", *main]), encoding="utf-8")
        child = Child(import_program, tmp_path, packages_folder())
        try:
            return child.receive(TIME_LIMIT_SECONDS)
        finally:
            child.end()

    return run_program


@pytest.mark.parametrize(
    ("app", "shop", "start"),
    [
        pytest.param(FLASK_FACTORY, CHECKING_FACTORY, "shop.create_app()", id="factory called by the program"),
        pytest.param(FLASK_FACTORY, CHECKING_FACTORY, "check()", id="factory called by the inbox"),
        pytest.param(FLASK_FACTORY, CHECKING_FACTORY + "create_app = partial(create_app)", "check()", id="partial"),
        pytest.param(FLASK_FACTORY, CHECKING_FACTORY + INSTANCE, "", id="factory called on import"),
        pytest.param(FLASK_INSTANCE, CHECKING_FACTORY + INSTANCE, "", id="instance not yet assigned"),
        pytest.param(FLASK_INSTANCE, PLAIN_FACTORY + INSTANCE + "check()", "", id="end of the instance's module"),
        pytest.param(FLASK_INSTANCE, PLAIN_FACTORY + INSTANCE, "check()", id="instance after the import"),
        pytest.param(FLASK_FACTORY, PLAIN_FACTORY, "check()", id="factory after the import"),
    ],
)
def test_flask_starts_with_one_application(run, app, shop, start):
    assert run(app, shop, "import shop", start, "assert len(shop.created) == 1") == "finished"


def test_a_factory_without_a_context_gets_advice(run):
    ending = run(FLASK_FACTORY, FACTORY_WITHOUT_CONTEXT, "import shop", "shop.create_app()")
    assert ending.startswith("AtomicityError")
    assert "put that call inside `with app.app_context():`" in ending


@pytest.mark.parametrize(
    ("app", "call"),
    [
        (SESSIONS, "check()"),
        (SESSIONS, "check(sessions)"),
        ("context: 'shop:context'", "check(sessions)"),
        ("session_class: 'shop:Session'", "check(sessions)"),
    ],
)
def test_a_named_module_can_end_with_the_check(run, app, call):
    assert run(app, DATABASE + call, "import shop") == "finished"


def test_the_factory_can_import_the_module_that_is_checking(run):
    shop = DATABASE + "def new_session():\n    import shop\n    return shop.sessions.session_factory()\ncheck()"
    assert run("sessions: 'shop:new_session'", shop, "import shop") == "finished"


def test_a_check_on_import_leaves_the_threads_session_alone(run):
    shop = DATABASE + "sessions.execute(text('SELECT 1'))\ncheck()\nassert sessions().in_transaction()"
    assert run(SESSIONS, shop, "import shop") == "finished"


def test_a_named_module_can_end_with_the_async_check(run):
    shop = """
import asyncio
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import create_async_engine

sessions = create_async_engine("sqlite+aiosqlite:///shop.db", poolclass=NullPool)
asyncio.run(check())
"""
    assert run(SESSIONS, shop, "import shop", api="async") == "finished"


def test_a_caller_does_not_import_the_application_on_its_event_loop(run):
    shop = DATABASE + "import asyncio\nasyncio.run(asyncio.sleep(0))"
    assert run(SESSIONS, shop, "import asyncio", "async def start(): check()", "asyncio.run(start())") == "finished"


def test_a_check_on_import_finds_a_missing_context(run):
    shop = FLASK + "sessions = db.session\nwith new_app().app_context():\n    check()"
    assert "cannot open a session: RuntimeError: Working outside of application" in run(SESSIONS, shop, "import shop")


def test_each_teardown_follows_the_whole_context(run):
    shop = f"""{FLASK}
from contextlib import contextmanager

app = new_app()
app.teardown_appcontext(lambda error: g.pop("tenant"))

@contextmanager
def context():
    g.tenant = "default"
    yield
"""
    assert run(f"{FLASK_INSTANCE}, context: 'shop:context'", shop, "check()") == "finished"


@pytest.mark.parametrize(
    ("app", "shop", "setup"),
    [
        pytest.param(FLASK_FACTORY, PLAIN_FACTORY, "shop.create_app().app_context().push()", id="factory"),
        pytest.param(FLASK_INSTANCE, PLAIN_FACTORY + INSTANCE, "shop.create_app().app_context().push()", id="instance"),
        pytest.param(SESSIONS, DATABASE, "", id="without Flask"),
    ],
)
def test_uncommitted_writes_in_memory_survive(run, app, shop, setup):
    main = [
        "import shop",
        setup,
        "session = shop.sessions" if app == SESSIONS else "session = shop.db.session",
        "session.execute(text('CREATE TABLE posts (id INTEGER)'))",
        "session.execute(text('INSERT INTO posts VALUES (1)'))",
        "check()",
        "assert session.scalar(text('SELECT count(*) FROM posts')) == 1, 'rolled back'",
    ]
    assert run(app, shop, *main) == "finished"
