"""After `--configure`, the spell checker `typos` changes no generated file, and still reads the user's."""

import os
import shutil
import subprocess
import sysconfig
from pathlib import Path

import pytest

from tests.conftest import missing
from tests.generator.repository.applications import repository

pytestmark = pytest.mark.tier("slow")

SPEC = "inbox: orders\ndialects: [sqlite, mssql]\nconsumers: [credit]\nretention: 30d\n"
KEY = "key: {message_id: string(100)}\n"
# The migration to this key has the SQL function `IIF`.
WIDER_KEY = "key: {message_id: string(100), tenant: {type: string(40), backfill: main}}\n"
SETTINGS = [
    ("typos.toml", ""),
    ("_typos.toml", "[files]\nextend-exclude = ['vendor']\n"),
    (".typos.toml", "[default]\nlocale = 'en'\n"),
    ("Cargo.toml", "[workspace.metadata.typos]\n"),
    ("Cargo.toml", "[package]\nname = 'shop'\n\n[package.metadata.typos]\n"),
    ("pyproject.toml", "[tool.typos]\n"),
]


@pytest.fixture
def typos(tmp_path):
    program = shutil.which("typos", path=os.pathsep.join((sysconfig.get_path("scripts"), os.environ["PATH"])))
    if not program:
        missing("typos is not installed")
    return lambda *arguments: subprocess.run([program, *arguments], cwd=tmp_path, capture_output=True, text=True)


def assert_only_the_users_files_are_read(tree, typos):
    listed = typos("--files")
    assert listed.returncode == 0, listed.stderr
    read = {Path(line).as_posix() for line in listed.stdout.splitlines()}
    generated = {entry.path for entry in tree.lock.entries if entry.kind != "yours"}
    assert read & generated == {"orders_inbox/handlers/__init__.py"}  # It has only a fixed docstring.
    assert {"orders.yaml", "orders_inbox/handlers/credit.py", "migrations/env.py"} <= read
    before = tree.files()
    assert typos("--write-changes").returncode == 0
    assert typos("--write-changes", "--force-exclude", "orders.lock", *generated).returncode == 0
    assert tree.files() == before


@pytest.mark.parametrize(("file", "settings"), SETTINGS)
def test_each_settings_file_gets_the_exclusions(tmp_path, typos, file, settings):
    tree = repository(tmp_path, {file: settings})
    tree.generate("--init-alembic", "--configure", spec=SPEC + KEY)
    assert_only_the_users_files_are_read(tree, typos)
    assert file not in tree.generate("--configure")


@pytest.mark.parametrize("runtime", ["none", "copy", "library"])
def test_the_exclusions_cover_later_revisions_and_dialects(tmp_path, typos, runtime):
    tree = repository(tmp_path, {"typos.toml": ""})
    spec = f"{SPEC}runtime: {runtime}\n"
    tree.generate("--init-alembic", "--configure", spec=spec + KEY)
    spec = spec.replace("mssql", "mssql, postgresql")
    tree.generate(spec=spec + KEY)
    tree.generate(spec=spec + WIDER_KEY)
    assert "`IIF`" in typos("--isolated", "--format=brief").stdout
    assert_only_the_users_files_are_read(tree, typos)


def test_scripts_that_stay_in_an_earlier_directory_are_excluded(tmp_path, typos):
    tree = repository(tmp_path, {})
    spec = f"{SPEC}{KEY}runtime: copy\n"
    tree.generate("--init-alembic", spec=spec)
    (tmp_path / "typos.toml").write_text("")
    tree.generate("--configure", spec=f"{spec}golden: db/sql\n")
    assert list(tmp_path.glob("golden/orders/sqlite/0001_*.sql"))
    assert_only_the_users_files_are_read(tree, typos)


@pytest.mark.parametrize("first", range(1, len(SETTINGS)))
def test_the_file_that_typos_prefers_is_edited(tmp_path, typos, first):
    files = {"Cargo.toml": "[package]\nname = 'shop'\n"} | dict(reversed(SETTINGS[first:]))
    tree = repository(tmp_path, files)
    tree.generate("--init-alembic", "--configure", spec=SPEC + KEY)
    assert [name for name, text in files.items() if tree.files()[name] != text] == [SETTINGS[first][0]]
    assert_only_the_users_files_are_read(tree, typos)
