"""The runtime's version identifies its code, and a package with `runtime: library` accepts no other."""

import os
import runpy
import shutil
import subprocess
import sys

import pytest

import inboxgen
from inboxgen.runtime import version
from tests.support.library import LIBRARY, install_runtime
from tests.support.trees import generate

SPEC = f"inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n{LIBRARY}"
OTHER_COMMIT = f"{version.RELEASE}+h0123456789"
ARGUMENTS = {
    "application": ("-c", "import orders_inbox.consumers"),
    "alembic": ("-m", "alembic", "upgrade", "head"),
    "test": ("-m", "pytest", "--tb=native", "tests"),
}


def test_release_is_the_generators():
    assert inboxgen.__version__ == version.RELEASE


def test_version_follows_the_code_but_not_its_location_or_line_endings(tmp_path):
    def version_of(folder, name, source):
        module = tmp_path / folder / "guards" / name
        module.parent.mkdir(parents=True)
        module.write_bytes(source)
        copy = shutil.copy(version.__file__, tmp_path / folder)
        return runpy.run_path(copy)["exact_version"]()

    original = version_of("original", "a.py", b"LIMIT = 1\n")
    assert version_of("windows", "a.py", b"LIMIT = 1\r\n") == original
    assert version_of("edited", "a.py", b"LIMIT = 2\n") != original
    assert version_of("renamed", "b.py", b"LIMIT = 1\n") != original


@pytest.mark.parametrize(
    ("program", "transaction", "installed"),
    [
        ("application", "managed", None),
        ("application", "caller", OTHER_COMMIT),
        ("alembic", "managed", "99.0.0"),
        ("test", "managed", None),
        ("test", "caller", None),
    ],
)
def test_missing_or_different_runtime_gives_one_error(program, transaction, installed, tmp_path):
    generate(f"{SPEC}transaction: {transaction}\n".encode(), "orders.yaml", tmp_path)
    if installed:
        install_runtime(tmp_path / "site", installed)
    environment = os.environ | {"PYTHONPATH": str(tmp_path / "site"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    environment.pop("PYTEST_ADDOPTS", None)
    command = [sys.executable, *ARGUMENTS[program]]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    output = done.stdout + done.stderr
    found = f"version {installed} is" if installed else "it is not"
    assert done.returncode != 0
    assert f"orders_inbox needs inboxgen's runtime {version.exact_version()}, but {found} installed." in output
    assert "inboxgen explain library" in output
    # Such an error would invite installing the name from an index.
    assert "NotFoundError" not in output
