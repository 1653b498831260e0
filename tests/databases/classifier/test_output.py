"""The generated classifier passes linters, and is limited to the spec's dialects and drivers."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.databases.classifier import shapes
from tests.databases.classifier.rendered import DRIVERS, MODULES, classifier_of, make_inbox, sources, write

SPECS = {
    "smallest": make_inbox(("postgresql", "sqlite"), ("psycopg", "psycopg2", "pg8000", "sqlite3")),
    "all": make_inbox(),
    "awaited": make_inbox(drivers=("psycopg", "asyncpg", "aiosqlite", "aiomysql", "asyncmy", "aioodbc")),
    "schema": make_inbox(schema="messaging"),
    "tenants": make_inbox(schema="messaging", per_tenant=True),
    "odd_names": make_inbox(table="in\"b`o]x.'1", dedup_key='it\'s "the" key{0}'),
    **{f"only_{dialect}": make_inbox((dialect,), drivers[:1]) for dialect, drivers in DRIVERS.items()},
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Write each spec's classifier as a package."""
    folder = tmp_path_factory.mktemp("output")
    for name, inbox in SPECS.items():
        write(folder / name, sources(inbox))
    return folder


def _accepts(folder: Path, *command: str) -> None:
    pytest.importorskip(command[0])
    done = subprocess.run([sys.executable, "-m", *command], cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_ruff(folder: Path) -> None:
    _accepts(folder, "ruff", "check", "--isolated", "--select", "E4,E7,E9,F,I,UP,B,SIM,RUF,PTH,C4,PIE,RET", ".")


def test_mypy(folder: Path, mypy_cache: str) -> None:
    _accepts(folder, "mypy", "--strict", "--cache-dir", mypy_cache, *SPECS)


@pytest.mark.parametrize("dialect", DRIVERS)
def test_classifier_has_no_code_for_other_dialects(dialect: str) -> None:
    files = sources(make_inbox((dialect,)))
    assert f"_core/claims/{MODULES[dialect]}.py" in files
    others = set(MODULES.values()) - {MODULES[dialect]}
    assert not [other for other in others if other in " ".join([*files, files["classifier.py"]])]


@pytest.mark.parametrize(
    ("dialect", "driver", "deadlock"),
    [
        ("postgresql", "pg8000", shapes.pg8000("40P01")),
        ("postgresql", "psycopg", shapes.psycopg("40P01")),
        ("postgresql", "asyncpg", shapes.asyncpg("40P01")),
        ("mysql", "mariadb", shapes.mariadb(1213, "")),
        ("mssql", "pymssql", shapes.pymssql(1205)),
        ("mssql", "mssql-python", shapes.mssql_python("", "Serialization failure")),
    ],
)
def test_errors_of_unused_drivers_are_not_read(dialect: str, driver: str, deadlock: Exception) -> None:
    """They come from another database that the handler uses."""
    others = [name for name in DRIVERS[dialect] if name != driver]
    assert classifier_of(make_inbox((dialect,))).diagnose(deadlock).name == "RETRY"
    assert classifier_of(make_inbox((dialect,), others)).diagnose(deadlock).name == "OTHER"
