"""A sample of the core's tests passes on the oldest Python that generated code supports.

The sample has each kind of call, sync and async, on SQLite and PostgreSQL, with and without the runtime. Its modules,
and the support modules that they import, must run on that Python and must not import the generator.
"""

from importlib.metadata import version

import pytest

from tests.runtime.package.without_generator.deployments import Deployment
from tests.support.other_versions import installed, oldest_python

LIBRARIES = (
    *("sqlalchemy", "greenlet", "aiosqlite", "asyncpg", "psycopg", "psycopg-binary", "psycopg2-binary", "pg8000"),
    *("flask-sqlalchemy", "hypothesis", "pika", "pymysql", "pytest", "pytest-xdist", "sqlmodel", "zope.sqlalchemy"),
)
OTHER_DATABASES = ("mysql", "mariadb", "asyncmy", "mssql", "odbc")
SAMPLE = (
    # claim_*, claim_*_batch and consume_*
    "claims/hold/test_batch_block.py",
    "claims/hold/test_given_session.py",
    "claims/hold/test_mistakes.py::test_in_a_handler_and_in_a_block",
    "claims/hold/test_savepoints.py",
    "claims/hold/test_statements.py",
    "claims/hold/test_transactions.py",
    # simulate_commits and service_session
    "claims/hold/test_rollback_fixtures.py",
    "claims/standalone/caller/test_services.py",
    # consume_*_batch, after_commit, deduplicate_* and app.context
    "batches/test_outcomes.py",
    "caller/test_after_commit.py",
    "caller/test_block.py",
    "claims/hold/test_deduplicate.py",
    "package/test_context_annotations.py",
)
# Before Python 3.14, the application's own module fails at such an annotation.
UNQUOTED_ANNOTATION = "type_checking_import"


@pytest.fixture(scope="module")
def oldest(tmp_path_factory, pytestconfig):
    python = oldest_python()
    requirements = [f"{name}=={version(name)}" for name in LIBRARIES]
    libraries = installed(pytestconfig, "oldest-python", *requirements, python=python)
    deployment = Deployment.create(tmp_path_factory.mktemp("oldest"), python)
    (deployment.site_packages / "libraries.pth").write_text(str(libraries))
    return deployment


def test_the_sample_passes(oldest, tmp_path):
    modules = [f"tests/runtime/{module}" for module in SAMPLE]
    specs = oldest.run_tests(*modules, left_out=(*OTHER_DATABASES, UNQUOTED_ANNOTATION), scratch=tmp_path)
    assert any("runtime: none" in spec and "api: async" in spec for spec in specs)
    assert any("runtime: copy" in spec and "api: sync" in spec for spec in specs)
