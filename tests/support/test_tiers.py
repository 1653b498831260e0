"""Which cases the fast tier selects."""

import subprocess
import sys
from types import SimpleNamespace

import pytest

from tests.support.tiers import FAST_CASES, TESTS, is_in_tier


@pytest.mark.parametrize(
    ("module", "name", "is_fast"),
    [
        ("runtime/standalone/test_keys.py", "test_presets[kafka]", True),
        ("runtime/standalone/test_keys.py", "test_a_postgresql_key", True),
        ("runtime/standalone/caller/test_claims.py", "test_claim[aiosqlite-none]", True),
        ("runtime/standalone/caller/test_claims.py", "test_claim[asyncpg-none]", False),
        ("runtime/standalone/managed/test_races.py", "test_violation[postgresql-all extras-sqlite]", False),
        ("runtime/guards/test_async.py", "test_guard[sqlite]", True),
        ("runtime/guards/test_async.py", "test_guard", False),
        ("runtime/guards/test_async.py", "test_guard[sqlite-mariadb]", False),
    ],
)
def test_a_case_is_in_exactly_one_tier(module, name, is_fast):
    item = SimpleNamespace(path=TESTS / module, name=name, fixturenames=(), get_closest_marker=lambda _: None)
    assert (is_in_tier("fast", item), is_in_tier("slow", item)) == (is_fast, not is_fast)


@pytest.mark.slow
def test_the_named_cases_exist_and_are_the_only_fast_ones_of_their_modules():
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "--tier", "fast", *FAST_CASES]
    listed = subprocess.run(command, cwd=TESTS, capture_output=True, text=True, check=True).stdout.splitlines()
    assert {line.partition("::")[2] for line in listed if "::" in line} == set().union(*FAST_CASES.values())
