"""The generated test deletes the outbox rows that it published, and no others."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support import trees
from tests.support.warm_start import warm

HANDLER = """\
from uuid import UUID
from .. import Credited, publish

async def handle(session, *_):
    await publish(session, Credited(account="own", amount=1))
    await publish(session, Credited(account="own", amount=2), message_id=UUID("{message_id}"))
"""
CONFTEST = """\
import pytest
import sqlalchemy as sa

@pytest.fixture
def credit_message():
    from {package}.outbox import OUTBOX
    yield None
    with sa.create_engine("{url}", poolclass=sa.NullPool).begin() as connection:
        assert len(connection.execute(OUTBOX.table.select()).all()) == 3
        row = dict(id="{message_id}", aggregatetype="credits", aggregateid="later", type="Credited", payload="1")
        connection.execute(OUTBOX.inserts[OUTBOX.inbox.backend(connection.dialect).database], row)
"""


@pytest.mark.parametrize("example", ["outbox", "outbox_async"])
def test_only_its_own_rows_are_deleted(deploy, postgresql_url, tmp_path, example):
    url = postgresql_url.set(drivername="postgresql+psycopg").render_as_string(hide_password=False)
    outbox = deploy(url, trees.package(example))
    (message_id,) = outbox.add(key="earlier")
    inbox = trees.inbox(example)
    tree = shutil.copytree(trees.tree(example), tmp_path / "tree")
    handler = HANDLER if example == "outbox_async" else HANDLER.replace("async ", "").replace("await ", "")
    (tree / inbox.package / "handlers/credit.py").write_text(handler.format(message_id=message_id))
    (tree / "conftest.py").write_text(CONFTEST.format(package=inbox.module, url=url, message_id=message_id))

    command = [sys.executable, "-m", "pytest", "-k", "applies_a_message_once and credit"]
    environment = {**os.environ, inbox.test_variable: url, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    result = subprocess.run(command, cwd=tree, env=warm(environment), capture_output=True, text=True, check=False)
    assert result.returncode == 0 and "1 passed" in result.stdout, result.stdout + result.stderr
    with outbox.engine.connect() as connection:
        assert sorted(row.aggregateid for row in connection.execute(outbox.table.select())) == ["earlier", "later"]
