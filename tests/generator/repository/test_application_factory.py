"""An application that calls `create_all()` even before a migration gets a way to record the revision."""

import re

import pytest

from tests.generator.repository import histories
from tests.generator.repository.applications import SPEC, repository
from tests.support.alembic_projects import write
from tests.support.printed import run_command, run_printed
from tests.support.repositories import count, value

INI = "[alembic]\nscript_location = migrations\npath_separator = os\nprepend_sys_path = .\n"
MODELS = "from sqlalchemy.orm import DeclarativeBase\n\n\nclass Base(DeclarativeBase):\n    pass\n"
FACTORY = """\
from shop.models import Base


def start(engine):
    # the printed step
    Base.metadata.create_all(engine)
"""
ENV = """\
import os

from alembic import context
from sqlalchemy import create_engine

from shop.app import start
from shop.models import Base

engine = create_engine(os.environ["DATABASE_URL"])
start(engine)
with engine.connect() as connection:
    context.configure(connection=connection, target_metadata=Base.metadata)
    with context.begin_transaction():
        context.run_migrations()
"""
FILES = {
    "alembic.ini": INI,
    "migrations/env.py": ENV,
    "migrations/versions/.keep": "",
    "shop/__init__.py": "",
    "shop/models.py": MODELS,
}
STANDALONE = f"{SPEC}runtime: none\n"
SHARED = "app: {metadata: 'shop.models:Base.metadata'}\n"
ADVICE = "If the migration fails because create_all() has already built the inbox"


@pytest.mark.parametrize(
    ("setting", "step"),
    [
        (SHARED, "import orders_inbox.models"),
        ("", "from orders_inbox.models import Marker; Marker.metadata.create_all(engine)"),
    ],
    ids=["app.metadata", "own metadata"],
)
def test_the_printed_commands_record_the_revision_and_skip_no_other(tmp_path, sqlite_url, setting, step):
    tree = repository(tmp_path, {**FILES, "shop/app.py": FACTORY})
    histories.add_table(tree, "pending")
    output = tree.generate("--configure", spec=STANDALONE + setting)
    write(tmp_path, {"shop/app.py": FACTORY.replace("# the printed step", step)})
    assert "table inbox already exists" in tree.alembic(sqlite_url, "upgrade head").stderr

    (advice,) = (line for line in output.splitlines() if ADVICE in line)
    for command in re.findall(r"`(alembic .*?)`", advice):
        run_command(command, cwd=tmp_path, env={"DATABASE_URL": str(sqlite_url)})
    tree.migrate(sqlite_url, "upgrade head")
    assert (count(sqlite_url, "pending"), count(sqlite_url, "inbox")) == (1, 0)


def test_a_new_environment_gets_the_command_too(tmp_path, sqlite_url):
    tree = repository(tmp_path, {"shop/app.py": FACTORY})
    output = tree.generate("--init-alembic", spec=STANDALONE)
    run_printed(output, "alembic stamp", cwd=tmp_path, env={"DATABASE_URL": str(sqlite_url)})
    assert value(sqlite_url, "SELECT version_num FROM alembic_version") == tree.lock.head


@pytest.mark.parametrize(
    ("path", "spec"),
    [
        ("tests/conftest.py", STANDALONE + SHARED),
        ("shop/app.py", f"{STANDALONE}{SHARED}migrations: none\n"),
        ("shop/app.py", f"{SPEC}{SHARED}table: {{name: inbox, was: inbox}}\n"),
        ("shop/app.py", f"{SPEC.replace('sqlite', 'postgresql')}{SHARED}table: {{partition: {{by: message_id}}}}\n"),
    ],
    ids=["only in tests", "no revision", "adopted", "partitioned"],
)
def test_no_stamp_is_advised_where_it_is_useless_or_skips_work(tmp_path, path, spec):
    output = repository(tmp_path, {**FILES, path: FACTORY}).generate("--configure", spec=spec)
    assert "builds a database without the migrations" in output
    assert "stamp" not in output.partition("Next:")[2]


def test_no_stamp_is_advised_for_a_later_revision(tmp_path):
    tree = repository(tmp_path, {**FILES, "shop/app.py": FACTORY})
    assert ADVICE in tree.generate("--configure", spec=STANDALONE + SHARED)
    assert ADVICE not in tree.generate(spec=f"{tree.spec}extra_columns: {{topic: string(50)}}\n")
