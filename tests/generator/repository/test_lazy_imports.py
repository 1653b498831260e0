"""The readers of an application's code understand `lazy import`, which imports nothing until the name is used."""

import pytest

from inboxgen.repository.application.import_names import imported_names
from inboxgen.repository.lock.fingerprint import fingerprint, same_code
from tests.generator.repository.applications import repository
from tests.support.alembic_projects import run_python, write
from tests.support.repositories import Repository

FIRST_SPEC = "dialects: [sqlite]\nconsumers: [credit]\n"
SPEC = f"inbox: orders\n{FIRST_SPEC}runtime: none\n"
ON_OWN_METADATA = f"{SPEC}app: {{metadata: shop.db:Base.metadata}}\n"
MODELS = "from sqlalchemy.orm import declarative_base\nBase = declarative_base()\n"
ENV = """\
import os
import sqlalchemy as sa
lazy from alembic import context
lazy from shop.db import Base
{}
with sa.create_engine(os.environ["DATABASE_URL"]).begin() as connection:
    context.configure(connection=connection, target_metadata=Base.metadata)
    context.run_migrations()
"""


def application(root, env_line=""):
    files = {
        "alembic.ini": "[alembic]\nscript_location = db\npath_separator = os\nprepend_sys_path = .\n",
        "db/env.py": ENV.format(env_line),
        "db/versions/.keep": "",
        "shop/__init__.py": "",
        "shop/db.py": MODELS,
    }
    return repository(root, files)


@pytest.mark.parametrize(
    ("spec", "env_line"),
    [
        pytest.param(SPEC, "", id="wrapped metadata"),
        pytest.param(ON_OWN_METADATA, "", id="own metadata"),
        pytest.param(ON_OWN_METADATA, "lazy import orders_inbox.models", id="a lazy import declares no tables"),
    ],
)
def test_configure_makes_autogenerate_see_the_inbox(tmp_path, sqlite_url, spec, env_line):
    tree = application(tmp_path, env_line)
    tree.generate("--configure", spec=spec)
    assert tree.inboxgen("check").output == "orders.yaml: up to date\n"
    tree.migrate(sqlite_url)


def test_a_lazy_import_is_not_circular(tmp_path):
    package = {"__init__.py": "", "db.py": f"lazy from orders_inbox import MessageKey\n{MODELS}"}
    write(tmp_path / "shop", package)
    made = Repository(tmp_path).new(ON_OWN_METADATA, "--init-alembic")
    assert made.code == 0, made.output
    assert "move this import" not in made.output
    assert run_python(tmp_path, "import orders_inbox").status == 0


ASYNC = "import sqlalchemy\nengine = create_async_engine(URL)\n"
BOTH_ENGINES = {"shop/db.py": ASYNC + "other = create_engine(URL)\n"}
BOTH_DRIVERS = {"requirements.txt": "psycopg\npymysql\n"}


@pytest.mark.parametrize(
    "files",
    [
        {"shop/db.py": "{}" + ASYNC},
        {"shop/tasks.py": "{}import celery\n", **BOTH_ENGINES},
        {"shop/db.py": "{}from sqlalchemy.dialects import mysql\n", **BOTH_DRIVERS},
        {"shop/app.py": "{}from flask_migrate import Migrate\n"},
        {"shop/app.py": "{}from flask_alembic import Alembic\n", "shop/migrations/script.py.mako": ""},
        {"shop/db/env.py": "{}from alembic import context\n", "shop/db/versions/.keep": ""},
    ],
    ids=["ORM", "tasks", "dialect", "Flask-Migrate", "Flask-Alembic", "env.py"],
)
def test_the_project_is_detected_as_with_plain_imports(tmp_path, files):
    def output(name, prefix):
        sources = {path: text.format(prefix) for path, text in files.items()}
        tree = repository(tmp_path / name / "project", {"pyproject.toml": "", "shop/__init__.py": "", **sources})
        return tree.inboxgen("init", "first.yaml").output + tree.new(FIRST_SPEC, "--dry-run").output

    assert output("lazy", "lazy ") == output("plain", "") != output("without", "# ")


def test_lazy_imports_name_modules():
    assert list(imported_names("lazy import shop.db\nlazy from shop import app\n")) == ["shop.db", "shop", "shop.app"]


@pytest.mark.parametrize("text", ["import json\n", "if ready:\n    import json\n"])
def test_making_an_import_lazy_is_an_edit(text):
    assert not same_code(fingerprint("module.py", text), "module.py", text.replace("import", "lazy import"))


@pytest.mark.parametrize(
    "code_hash",
    [pytest.param("de6cf8f21d371447", id="Python 3.14"), pytest.param("25914f664d4344b3", id="Python 3.15")],
)
def test_a_fingerprint_of_release_0_23_still_ignores_formatting(code_hash):
    assert same_code(f"{'0' * 64}/{code_hash}", "module.py", "def load( ):\n    import  json\n")
