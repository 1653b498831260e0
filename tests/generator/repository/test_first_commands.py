"""In a project without an Alembic environment, each printed first command creates one that the project can use."""

import re
import sqlite3
from contextlib import closing

import pytest

from tests.generator.repository.applications import repository
from tests.support.printed import run_command

SPEC = "dialects: [sqlite]\nkey: {event_id: string(255)}\nconsumers: [credit]\n"
TABLE = "CREATE TABLE hooks (event_id varchar(50) NOT NULL PRIMARY KEY, received_at timestamp NOT NULL)"
FLASK = """import os

from flask import Flask
from flask_sqlalchemy import SQLAlchemy

app = Flask(__name__)
app.config["SQLALCHEMY_DATABASE_URI"] = os.environ["DATABASE_URL"]
db = SQLAlchemy(app)
"""
MIGRATE = f"{FLASK}\nfrom flask_migrate import Migrate\n\nMigrate(app, db)\n"
ADOPT = ("adopt", "hooks.sql", "--dialect", "sqlite", "--output", "orders.yaml")
COMMANDS = {
    "R412": ("new", "orders.yaml"),
    "init": ("init", "orders.yaml", "--standalone"),
    "adopt": ADOPT,
    "adopt --standalone": (*ADOPT, "--standalone"),
}


def advice(root, command, files):
    """Run one of `COMMANDS` in a new project, and return its output."""
    spec = {"orders.yaml": SPEC} if command == "R412" else {}
    return repository(root, {"hooks.sql": TABLE, **spec, **files}).inboxgen(*COMMANDS[command]).output


def first_commands(output):
    """Return the commands in the first line that suggests generating the spec."""
    line = next(line for line in output.splitlines() if "`inboxgen new orders.yaml" in line)
    return re.findall("`((?:flask|inboxgen) .*?)`", line)


def follow(root, output, *then):
    """Run the suggested commands and `then`, on a database that has the table to adopt."""
    with closing(sqlite3.connect(root / "shop.db")) as connection:
        connection.execute(TABLE)
    variables = {"DATABASE_URL": f"sqlite:///{(root / 'shop.db').as_posix()}", "FLASK_APP": "shop"}
    for command in (*first_commands(output), *then):
        run_command(command, cwd=root, env=None if command.startswith("inboxgen") else variables)


@pytest.mark.tier("slow")
@pytest.mark.parametrize("command", COMMANDS)
def test_flask_db_works_after_the_printed_commands(tmp_path, command):
    pytest.importorskip("flask_migrate")
    output = advice(tmp_path, command, {"requirements.txt": "Flask-Migrate\n", "shop/__init__.py": MIGRATE})
    follow(tmp_path, output, "flask db upgrade", "inboxgen check")
    with closing(sqlite3.connect(tmp_path / "shop.db")) as connection:
        assert connection.execute("SELECT count(*) FROM alembic_version").fetchone() == (1,)


@pytest.mark.parametrize("command", COMMANDS)
def test_flask_without_that_extension_gets_an_environment(tmp_path, command):
    output = advice(tmp_path, command, {"requirements.txt": "Flask-SQLAlchemy\n", "shop/__init__.py": FLASK})
    assert first_commands(output) == ["inboxgen new orders.yaml --init-alembic"]
    assert "--configure" not in output
    follow(tmp_path, output, "alembic upgrade head", "inboxgen check")


@pytest.mark.combine("command", "files")
@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize(
    "files",
    [
        {"requirements/prod.txt": "flask_migrate==4.1.0\n"},
        {"Pipfile": '[packages]\nflask-migrate = "*"\n', "shop/__init__.py": MIGRATE},
        {"backend/requirements.txt": "Flask-Migrate\n", "backend/shop/__init__.py": MIGRATE},
    ],
    ids=["no code yet", "Pipfile", "below the spec"],
)
def test_flask_migrate_is_never_sent_to_init_alembic(tmp_path, command, files):
    output = advice(tmp_path, command, files)
    assert first_commands(output) == ["flask db init", "inboxgen new orders.yaml --configure"]
    assert "--init-alembic" not in output


def test_neither_is_a_generated_spec_that_starts_to_use_alembic(tmp_path):
    tree = repository(tmp_path, {"shop/__init__.py": MIGRATE})
    tree.generate(spec=f"{SPEC}migrations: none\n")
    output = tree.new(tree.spec.replace("migrations: none\n", "")).output
    assert first_commands(output) == ["flask db init", "inboxgen new orders.yaml --configure"]
    assert "set `migrations: none`" in output
    assert "`migrations: {alembic: FOLDER}`" in output


def test_flask_migrate_in_another_service_does_not_count(tmp_path):
    admin = {"admin/requirements.txt": "Flask-Migrate\n", "admin/app.py": MIGRATE}
    tree = repository(tmp_path, {**admin, "shop/requirements.txt": "", "shop/orders.yaml": SPEC})
    assert "`inboxgen new shop/orders.yaml --init-alembic`" in tree.inboxgen("new", "shop/orders.yaml").output
