"""Run the suite in a child process, first inside claims, and then its failed tests without an inbox."""

import json
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

import pytest
import sqlalchemy as sa

from tests.conftest import missing
from tests.runtime.claims.compliance import child
from tests.runtime.guards.claim_counts import DRIVERS, MODULES
from tests.support.generated import environment, generated
from tests.support.servers import (
    MARIADB_DRIVER,
    POSTGRESQL_DRIVER,
    NoServer,
    autocommit_engine,
    mariadb_database,
    postgresql_database,
)

_SERVERS = {
    "postgresql": (postgresql_database, POSTGRESQL_DRIVER),
    "mariadb": (mariadb_database, MARIADB_DRIVER),
}
_SETUP_CFG = f"""\
[tool:pytest]
[sqla_testing]
requirement_cls = {child.__name__}.features:Requirements
profile_file = profiles.txt
"""
_TIMEOUT_SECONDS = 540  # Less than CI allows a test, so that no child is left behind.


class Setup(NamedTuple):
    """A driver, and the package that claims."""

    driver: str
    runtime: str
    # Whether the process has also used a managed package, which listens on every engine and session.
    beside_managed: bool = False

    @property
    def dialect(self):
        return DRIVERS[self.driver][0]

    def __str__(self):
        return f"{self.driver}-{self.runtime}" + "-beside_managed" * self.beside_managed


class Comparison(NamedTuple):
    passed_in_claim: list[str]
    # The error of each test that fails inside a claim, and passes without an inbox.
    differences: dict[str, str]


def compare(setup, folder):
    pytest.importorskip(MODULES.get(setup.driver, setup.driver))
    with _database(setup) as url, _marker_schema(setup, url) as schema:
        package = generated(_spec(setup, schema, "caller"))
        options = ["-p", f"{child.__name__}.claims", f"--package={package.__name__}"]
        if schema:
            package.Marker.metadata.create_all(_engine(setup, url))
        if setup.beside_managed:
            managed = generated(_spec(setup, schema, "managed"))
            options += ["-p", f"{child.__name__}.managed", f"--managed-package={managed.__name__}"]
        with_claims = _run_suite(folder / "claims", url, *options)

    errors = {name: result["error"] for name, result in with_claims.items() if result["error"]}
    without_inbox = {}
    if errors:
        (folder / "failed.json").write_text(json.dumps(list(errors)))
        # In the same database, what a failed test has left behind could fail it again, and so hide a difference.
        with _database(setup) as url:
            without_inbox = _run_suite(folder / "plain", url, f"--only={folder / 'failed.json'}")
    return Comparison(
        passed_in_claim=[name for name, result in with_claims.items() if result["passed"] and result["claims"]],
        differences={name: error for name, error in errors.items() if not without_inbox[name]["error"]},
    )


def _spec(setup, schema, transaction):
    spec = {
        "inbox": "orders",
        "runtime": setup.runtime,
        "transaction": transaction,
        "api": "async" if DRIVERS[setup.driver][2] else "sync",
        "dialects": [setup.dialect],
        "table": {"name": "inbox", "schema": schema} if schema else "inbox",
        "key": {"message_id": "string(100)"},
        "consumers": ["credit"],
    }
    return json.dumps(spec)


def _run_suite(folder, url, *options):
    folder.mkdir()
    (folder / "setup.cfg").write_text(_SETUP_CFG)
    (folder / "test_suite.py").write_text("from sqlalchemy.testing.suite import *\n")
    command = [sys.executable, "-m", "pytest", "--quiet", "--tb=native", "--assert=plain", "--results=results.json"]
    command += ["-p", "sqlalchemy.testing.plugin.pytestplugin", "-p", f"{child.__name__}.results"]
    command += [f"--dburi={url.render_as_string(hide_password=False)}", *options]
    variables = environment() | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    run = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, timeout=_TIMEOUT_SECONDS)
    if run.returncode not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED):
        pytest.fail(f"the suite did not finish:\n{run.stdout[-3000:]}\n{run.stderr[-3000:]}")
    return json.loads((folder / "results.json").read_text())


@contextmanager
def _database(setup):
    """Yield the URL of a new database, with the schemas that the suite expects."""
    drivername = DRIVERS[setup.driver][1]
    if setup.dialect == "sqlite":
        yield sa.URL.create(drivername)
        return
    with _new_database(setup.dialect) as url:
        if setup.dialect == "postgresql":
            with _engine(setup, url).connect() as connection:
                connection.exec_driver_sql("CREATE SCHEMA test_schema")
                connection.exec_driver_sql("CREATE SCHEMA test_schema_2")
                connection.exec_driver_sql(f"ALTER DATABASE {url.database} SET synchronous_commit = off")
        yield url.set(drivername=drivername)


@contextmanager
def _marker_schema(setup, url):
    """Yield a schema for the inbox's table, where the reflection tests do not look."""
    if setup.dialect == "sqlite":
        yield None  # The child attaches one to each connection.
    elif setup.dialect == "postgresql":
        with _engine(setup, url).connect() as connection:
            connection.exec_driver_sql("CREATE SCHEMA markers")
        yield "markers"
    else:
        with _new_database(setup.dialect) as other:
            yield other.database


@contextmanager
def _new_database(dialect):
    create, _ = _SERVERS[dialect]
    with ExitStack() as stack:
        try:
            url = stack.enter_context(create())
        except NoServer as error:
            missing(str(error))
        yield url


def _engine(setup, url):
    _, drivername = _SERVERS[setup.dialect]
    return autocommit_engine(url.set(drivername=drivername))
