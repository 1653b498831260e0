"""Printed Alembic commands use the application's own way to run Alembic."""

import pytest

from tests.generator.repository.applications import ENV, SPEC, repository
from tests.support.alembic_projects import write, write_stock_environment
from tests.support.printed import CHANGE_FOLDER, run_printed
from tests.support.releases import Tree

TEMPLATE = "revision = ${repr(up_revision)}\ndown_revision = ${repr(down_revision)}\n"
FLASK = """from flask import Flask
from flask_sqlalchemy import SQLAlchemy

app = Flask(__name__)
app.config["SQLALCHEMY_DATABASE_URI"] = "sqlite://"
db = SQLAlchemy(app)
"""


def two_heads(folder):
    return {f"{folder}/{name}.py": f"revision = '{name}'\ndown_revision = None\n" for name in ("aaa", "bbb")}


EXTENSIONS = {
    "flask_migrate": {
        "app.py": f"{FLASK}from flask_migrate import Migrate\nMigrate(app, db)\n",
        "db/alembic.ini": "[alembic]\n",
        "db/env.py": "from flask import current_app\ndb = current_app.extensions['migrate'].db\n",
        "db/script.py.mako": TEMPLATE,
        **two_heads("db/versions"),
    },
    "flask_alembic": {
        "app.py": f"{FLASK}from flask_alembic import Alembic\nAlembic(app)\n",
        "migrations/script.py.mako": TEMPLATE,
        **two_heads("migrations"),
    },
}


@pytest.mark.tier("slow")
@pytest.mark.parametrize("extension", EXTENSIONS)
def test_flask_merges_the_heads(tmp_path, extension):
    pytest.importorskip(extension)
    tree = repository(tmp_path, EXTENSIONS[extension])
    run_printed(tree.new(SPEC).output, "flask db merge", cwd=tmp_path)
    tree.generate()


def test_no_alembic_command_is_suggested_without_a_configuration_file(tmp_path):
    tree = repository(tmp_path, {"db/env.py": ENV, **two_heads("db/versions")})
    assert "`merge aaa bbb` with your application's migration command" in tree.new(SPEC).output


def test_upgrade_from_a_subdirectory_can_import_the_package(tmp_path, sqlite_url):
    write_stock_environment(tmp_path, "generic", sqlite_url)
    write(tmp_path, {".git": "", "specs/orders.yaml": f"{SPEC}package: ../orders_inbox\n"})
    tree = Tree(tmp_path / "specs")
    output = run_printed(tree.generate(), CHANGE_FOLDER, cwd=tree.root)
    assert "orders: create inbox" in output
