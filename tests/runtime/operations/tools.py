"""Run a command-line tool or a database's client."""

import shutil
import subprocess

import pytest

from inboxgen.model import MYSQL_DIALECTS
from tests.databases.migrations.clients import run_script
from tests.databases.migrations.databases import Database
from tests.runtime.external_effects.conftest import skip_without_server


def run_tool(name, *arguments):
    if not shutil.which(name):
        pytest.skip(f"{name} is not installed")
    result = subprocess.run([name, *arguments], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    return result


def execute(engine, script):
    if engine.name in MYSQL_DIALECTS:
        script += "CALL purge_orders();"
    with skip_without_server():
        assert not run_script(Database(engine.name, engine.url, engine.url), script)
