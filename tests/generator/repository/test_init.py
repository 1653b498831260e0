"""`init` fills in the starter spec from the application's files."""

import pytest

from inboxgen.spec import load
from tests.generator.repository.applications import ENV, NEVER_IMPORTED, SPEC, repository

FACTORY = "def create_app(config=None):\n    app = Flask(__name__)\n    db.init_app(app)\n    return app\n"
APPLICATION = "app = Flask(__name__)\n"
ASYNC_SUBPROJECT = {
    "api/pyproject.toml": "project.dependencies = ['AsyncPG>=0.29']\ntool.pytest.ini_options.testpaths = ['checks']\n",
    "api/checks/conftest.py": "",
    "api/db/env.py": ENV,
    "api/scripts/__init__.py": "",
    "api/src/shop/__init__.py": NEVER_IMPORTED,
    "api/src/shop/db.py": "from sqlalchemy.ext.asyncio import async_sessionmaker\n",
}


def init(tree, *arguments):
    answer = tree.inboxgen("init", "billing.yaml", *arguments)
    assert answer.code == 0, answer.output
    return load(tree.root / "billing.yaml")


@pytest.mark.parametrize("arguments", [(), ("--producer", "stripe")])
def test_async_subproject(tmp_path, arguments):
    inbox = init(repository(tmp_path, ASYNC_SUBPROJECT), *arguments)
    assert (inbox.dialects, inbox.api, inbox.migrations.ini) == (("postgresql",), "async", "api/db")
    assert (str(inbox.package), inbox.layout.tests) == ("api/src/shop/billing_inbox", "api/checks")


@pytest.mark.parametrize(
    ("arguments", "api"), [((), "sync"), (("--standalone",), "sync"), (("--producer", "stripe"), "async")]
)
def test_sync_tasks_decide_unless_a_generated_route_receives_the_messages(tmp_path, arguments, api):
    tasks = "from celery import Celery\nfrom sqlalchemy import create_engine\nengine = create_engine(URL)\n"
    routes = "from sqlalchemy.ext.asyncio import AsyncSession\n"
    tree = repository(tmp_path, ASYNC_SUBPROJECT | {"api/src/shop/tasks.py": tasks, "api/src/shop/routes.py": routes})
    assert init(tree, *arguments).api == api
    assert ("api: sync  # your sync tasks" in (tree.root / "billing.yaml").read_text()) == (api == "sync")


def test_sync_application_with_requirements_and_a_url(tmp_path):
    files = {
        "pyproject.toml": "[invalid",
        "requirements.txt": "# asyncpg\nPyMySQL[rsa]==1.1.0\n",
        "settings.py": "URL = 'sqlite:///shop.db'\n",
        "shop/__init__.py": "from flask_sqlalchemy import SQLAlchemy\n",
    }
    inbox = init(repository(tmp_path, files))
    assert (set(inbox.dialects), inbox.api, inbox.module) == ({"mysql", "sqlite"}, "sync", "shop.billing_inbox")


def test_several_environments_are_left_to_choose_from(tmp_path):
    assert init(repository(tmp_path, {"main/env.py": ENV, "2024/env.py": ENV})).migrations.ini == ""
    choices = "# migrations: {alembic: '2024'}\n# migrations: {alembic: main}\n"
    assert (tmp_path / "billing.yaml").read_text().endswith(choices)


def test_another_inbox_is_not_mistaken_for_the_application(tmp_path):
    tree = repository(tmp_path, {})
    tree.generate("--init-alembic", spec=SPEC)
    assert init(tree).module == "billing_inbox"


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("from sqlmodel import *\nengine = create_engine(URL)", ["shop:engine", "sqlmodel:Session"]),
        ("engine = create_engine(URL)\nLocal = orm.sessionmaker(engine)", ["shop:Local"]),
        (f"db = SQLAlchemy()\n{FACTORY}", ["shop:db.session", "wsgi:app"]),
        ("main = sessionmaker(one)\nreplica = sessionmaker(two)", None),
        ("Unbound = sessionmaker()", None),
    ],
)
def test_sessions_are_detected_unless_ambiguous(tmp_path, source, expected):
    files = {"requirements.txt": "", "shop/__init__.py": source, "wsgi.py": "app = create_app()"}
    files["shop/jobs.py"] = "app = create_app()"
    app = init(repository(tmp_path, files)).app
    assert (app and list(filter(None, (app.sessions, app.session_class, app.flask, app.context)))) == expected


@pytest.mark.parametrize(
    ("source", "candidates"),
    [
        (f"db = SQLAlchemy()\n{FACTORY}", "admin:app, wsgi:app"),
        ("main = sessionmaker(one)\nreplica = sessionmaker(two)", "shop:main, shop:replica"),
    ],
)
def test_several_candidates_for_app_are_listed(tmp_path, source, candidates):
    files = {"requirements.txt": "", "shop/__init__.py": source}
    files |= dict.fromkeys(["wsgi.py", "admin.py"], "app = create_app()")
    answer = repository(tmp_path, files).inboxgen("init", "billing.yaml")
    assert f"found several candidates for `app` ({candidates})" in answer.output


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"shop/web.py": FACTORY}, "shop.web:create_app"),
        ({"shop/web.py": FACTORY.replace("=None", "")}, None),
        ({"shop/web.py": FACTORY, "wsgi.py": "from shop.web import create_app as build\napp = build(1)"}, "wsgi:app"),
        ({"shop/web.py": f"from .data import db as store\n{APPLICATION}store.init_app(app)"}, "shop.web:app"),
        ({"shop/web.py": APPLICATION, "shop/data.py": "from .web import app\ndb = SQLAlchemy(app)"}, "shop.web:app"),
        (
            {
                "shop/web.py": "from . import plugins\n" + FACTORY.replace("db.", "plugins."),
                "shop/plugins.py": "def init_app(app):\n    db.init_app(app)",
            },
            "shop.web:create_app",
        ),
        ({}, None),
    ],
    ids=["factory", "required argument", "factory's result", "alias", "constructor", "helper", "none"],
)
def test_only_a_flask_application_that_initializes_the_database_is_detected(tmp_path, files, expected):
    project = {"requirements.txt": "", "shop/__init__.py": "", "shop/data.py": "db = SQLAlchemy()"}
    unrelated = {"preview.py": APPLICATION, "status.py": FACTORY.replace("db.", "cors.") + "app = create_app()"}
    app = init(repository(tmp_path, project | unrelated | files)).app
    assert (app and app.flask) == expected


SESSIONS = "from sqlalchemy.orm import sessionmaker\nLocal = sessionmaker(engine)\n"


@pytest.mark.parametrize(
    ("folder", "files", "name"),
    [
        ("src/shop", {}, "shop"),
        ("shop", {"shop/__init__.py": ""}, "shop"),
        ("lib/my_shop", {"pyproject.toml": "project.name = 'My-Shop'"}, "my_shop"),
        ("lib/shop", {"db/env.py": f"{ENV}from shop import (\n    models,\n)\n"}, "shop"),
        ("src/acme/shop", {"src/acme/shop/__init__.py": ""}, "acme.shop"),
        ("src/shop", {"src/shop/__init__.py": "", "main.py": "import src.shop.models"}, "src.shop"),
    ],
)
def test_import_names_in_namespace_packages(tmp_path, folder, files, name):
    modules = {f"{folder}/models.py": "", f"{folder}/database/repo/__init__.py": SESSIONS}
    inbox = init(repository(tmp_path, {"requirements.txt": ""} | modules | files))
    assert (str(inbox.package), inbox.module) == (f"{folder}/billing_inbox", f"{name}.billing_inbox")
    assert inbox.app.sessions == f"{name}.database.repo:Local"


@pytest.mark.parametrize("path", ["lib/shop/repo/__init__.py", "lib/shop/db.py"])
def test_an_unknown_import_name_is_asked_for(tmp_path, path):
    output = repository(tmp_path, {"requirements.txt": "", path: SESSIONS}).inboxgen("init", "billing.yaml").output
    assert "detected" not in output
    assert f"could not find the import name of {path}: set `package`" in output
    assert f"found a candidate for `app` ({path}:Local)" in output
