"""The generated test passes only with the unique key, and leaves nothing behind."""

import asyncio
import importlib
import os
import runpy
import subprocess
import sys

import pytest
import sqlalchemy as sa

from tests.runtime.dead_letters.harness import ASYNC_DRIVERS
from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.operations.markers import left
from tests.support.databases import database
from tests.support.trees import generate, text_files

pytestmark = [pytest.mark.tier("slow"), pytest.mark.usefixtures("full_shutdown")]

SPEC = """
inbox: {name}
dialects: [{dialect}]
key: {{message_id: uuid, source: string(20)}}
consumers: [credit]
retention: 30d
runtime: none
api: {api}
transaction: {transaction}
"""


def project(folder, dialect, api, transaction):
    """Generate a project, and return the name of its package."""
    name = f"alone_{dialect}_{api}"
    generate(SPEC.format(name=name, dialect=dialect, api=api, transaction=transaction).encode(), "spec.yaml", folder)
    return f"{name}_inbox"


@pytest.mark.parametrize(
    ("dialect", "api", "transaction"),
    [
        ("postgresql", "sync", "caller"),
        ("postgresql", "async", "managed"),
        ("mysql", "sync", "managed"),
        ("mariadb", "async", "caller"),
    ],
)
def test_it_fails_without_the_unique_key(dialect, api, transaction, tmp_path, monkeypatch):
    name = project(tmp_path, dialect, api, transaction)
    monkeypatch.syspath_prepend(tmp_path)
    package = importlib.import_module(name)
    with skip_without_server(), database(dialect, package, tmp_path) as engine, asyncio.Runner() as other_tests:
        url = engine.url.set(drivername=ASYNC_DRIVERS[dialect]) if api == "async" else engine.url
        monkeypatch.setenv(f"{name.upper()}_TEST_URL", url.render_as_string(hide_password=False))
        test = runpy.run_path(str(tmp_path / "tests" / f"test_{name}.py"))["test_concurrent_deliveries"]
        test()
        assert left(package, engine) == 0
        assert asyncio.get_event_loop() is other_tests.get_loop()

        (key,) = package.Marker.__table__.indexes
        key.drop(engine)
        if dialect == "postgresql" or api == "async":  # The async test asserts on the deliveries' errors.
            failure = pytest.raises((AssertionError, sa.exc.ProgrammingError))
        else:
            failure = pytest.raises(package.AtomicityError, match="has lost its unique key")
        with failure:
            test()
        assert left(package, engine) == 0


def test_pytest_needs_no_database_fixture_or_plugin(tmp_path):
    project(tmp_path / "a", "sqlite", "sync", "managed")
    project(tmp_path / "b", "sqlite", "async", "caller")
    project(tmp_path / "c", "mssql", "sync", "managed")
    for path, text in text_files(tmp_path).items():
        assert "python -m" not in text and "purge.sql" not in path, path
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    command = [sys.executable, "-m", "pytest", "-q", "-W", "error"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert "2 passed, 1 skipped" in done.stdout, done.stdout + done.stderr
