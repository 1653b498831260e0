"""A test of SQLAlchemy's compliance suite that passes without an inbox also passes inside a claim."""

import pytest

from tests.runtime.claims.compliance.differences import problems
from tests.runtime.claims.compliance.runs import Setup, compare

# Each takes about 20 seconds. Together they have each kind of database, both APIs and both kinds of package.
SETUPS = (
    Setup("psycopg", "none"),
    Setup("asyncpg", "copy", beside_managed=True),
    Setup("pymysql", "none"),
    Setup("sqlite3", "none", beside_managed=True),
)
# A little below today's numbers, so that a run in which few tests reach a claim cannot pass.
MIN_PASSED_IN_CLAIM = {"postgresql": 1150, "sqlite": 1100, "mariadb": 900}


@pytest.mark.parametrize("setup", SETUPS, ids=str)
def test_only_the_intended_tests_differ(setup, tmp_path):
    comparison = compare(setup, tmp_path)

    if found := problems(comparison.differences, setup.dialect):
        summary = f"Problems: {len(found)}. The tracebacks are in {tmp_path / 'claims/results.json'}."
        pytest.fail("\n\n".join([summary, *found[:20]]), pytrace=False)
    assert len(comparison.passed_in_claim) >= MIN_PASSED_IN_CLAIM[setup.dialect]


def test_listed_test_that_no_longer_differs_is_reported():
    assert any(text.startswith("ExceptionTest::test_integrity_error no longer") for text in problems({}, "sqlite"))


def test_listed_test_with_another_error_is_reported():
    found = problems({"ExceptionTest::test_integrity_error": "KeyError: 1"}, "sqlite")

    assert "ExceptionTest::test_integrity_error fails only inside a claim:\nKeyError: 1" in found
