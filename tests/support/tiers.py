"""Split the tests into two tiers, selected with `--tier`.

The fast tier needs no server and only the `test` extra. The slow tier is every other test, so that the two together
run each test once. A test is slow unless a rule here makes it fast.
"""

from __future__ import annotations

import re
from fnmatch import fnmatch
from pathlib import Path

import pytest

TESTS = Path(__file__).parents[1]

# Folders and modules whose tests are fast, except those marked `slow` and those with a server fixture.
FAST = (
    "brokers/transport/test_decisions.py",
    "brokers/transport/test_decoding.py",
    "brokers/worker",
    "databases/alembic",
    "databases/classifier/test_codes.py",
    "databases/classifier/test_mssql.py",
    "databases/classifier/test_sqlite.py",
    "databases/scaling/test_revision_text.py",
    "databases/scaling/test_spec.py",
    "generator/adoption/test_files.py",
    "generator/cli",
    "generator/golden_files",
    "generator/layouts",
    "generator/plan",
    "generator/rendering",
    "generator/spec",
    "product/docs",
    "product/structure",
    "runtime/decoding",
    "runtime/package",
    "support",
)
# Folders and modules whose tests run on every database. Their SQLite cases are fast.
FAST_ON_SQLITE = (
    "databases/probe",
    "generator/changes/test_upgrade.py",
    "product/upgrades",
    "runtime/batches",
    "runtime/content",
    "runtime/dead_letters",
    "runtime/external",
    "runtime/guards",
    "runtime/operations",
    "runtime/publishing",
)
SERVER_FIXTURES = {"postgresql_url", "mariadb_url", "mysql_url", "mssql_url"}
ANY_DATABASE_FIXTURE = "engine_url"
SQLITE_CASE = re.compile(r"\[.*sqlite")


def add_tier_option(parser: pytest.Parser) -> None:
    parser.addoption(
        "--tier",
        choices=("fast", "slow", "all"),
        help="fast: the tests that need no server; slow: the others (default: fast, or all for named paths)",
    )


def selected_tier(config: pytest.Config) -> str:
    has_selection = config.args_source is pytest.Config.ArgsSource.ARGS or config.getoption("--update-golden")
    return config.getoption("--tier") or ("all" if has_selection else "fast")


def has_fast_tests(module: Path) -> bool:
    return _is_listed(module, FAST + FAST_ON_SQLITE)


def tier_of(item: pytest.Function) -> str:
    if not has_fast_tests(item.path) or item.get_closest_marker("slow") or SERVER_FIXTURES & set(item.fixturenames):
        return "slow"
    if _is_listed(item.path, FAST_ON_SQLITE) or ANY_DATABASE_FIXTURE in item.fixturenames:
        return "fast" if SQLITE_CASE.search(item.name) else "slow"
    return "fast"


def _is_listed(module: Path, patterns: tuple[str, ...]) -> bool:
    name = module.relative_to(TESTS).as_posix()
    return any(fnmatch(name, pattern) or name.startswith(f"{pattern}/") for pattern in patterns)
