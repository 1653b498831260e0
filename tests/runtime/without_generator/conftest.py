"""Provide a virtual environment that has the runtime, but neither the generator nor the libraries that it needs."""

import os
import re
import subprocess
import sysconfig
import venv
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.generated import ROOT
from tests.support.library import install_runtime

GENERATOR_FILES = re.compile(r"inboxgen|^(alembic|black|jinja2|ruff|sqlglot|tomlkit)\b", re.IGNORECASE)
# What the tests read from the checkout. The checkout itself must stay off the import path.
PROJECT_FILES = ("docs", "pyproject.toml", "tests")


@dataclass(frozen=True)
class Deployment:
    """A working directory with a virtual environment in `.venv`."""

    folder: Path

    def start(self, *arguments, import_path="", **options):
        """Start the environment's Python, and return its process."""
        variables = {**os.environ, "PYTHONPATH": str(import_path)}
        command = [self.folder / ".venv/bin/python", *arguments]
        return subprocess.Popen(command, cwd=self.folder, env=variables, text=True, **options)


@pytest.fixture(scope="session")
def deployment(tmp_path_factory):
    folder = tmp_path_factory.mktemp("deployment")
    venv.create(folder / ".venv", symlinks=True)
    (site_packages,) = folder.glob(".venv/lib/*/site-packages")
    for installed in Path(sysconfig.get_path("purelib")).iterdir():
        if not GENERATOR_FILES.search(installed.name):
            (site_packages / installed.name).symlink_to(installed)
    install_runtime(site_packages)
    for name in PROJECT_FILES:
        (folder / name).symlink_to(ROOT / name)

    deployment = Deployment(folder)
    _, errors = deployment.start("-c", "import inboxgen", stderr=subprocess.PIPE).communicate()
    assert "No module named 'inboxgen'" in errors
    return deployment
