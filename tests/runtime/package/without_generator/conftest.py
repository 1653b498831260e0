"""Provide a virtual environment that has the runtime's wheel, but neither the generator nor its libraries."""

import re
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from tests.runtime.package.without_generator.deployments import Deployment
from tests.support.library import RUNTIME

GENERATOR_FILES = re.compile(r"inboxgen|^(alembic|black|jinja2|ruff|sqlglot|tomlkit)\b", re.IGNORECASE)


def install_wheel(deployment, folder):
    """Build and install the runtime, as the printed commands for pip do."""
    pip = [sys.executable, "-m", "pip", "--quiet"]
    subprocess.run([*pip, "wheel", "--no-deps", "--wheel-dir", folder, RUNTIME], check=True)
    (wheel,) = folder.iterdir()
    subprocess.run([*pip, "--python", deployment.folder / ".venv", "install", "--no-deps", wheel], check=True)


@pytest.fixture(scope="session")
def deployment(tmp_path_factory):
    deployment = Deployment.create(tmp_path_factory.mktemp("deployment"), sys.executable)
    for installed in Path(sysconfig.get_path("purelib")).iterdir():
        if not GENERATOR_FILES.search(installed.name):
            (deployment.site_packages / installed.name).symlink_to(installed)
    install_wheel(deployment, tmp_path_factory.mktemp("wheel"))

    _, errors = deployment.start("-c", "import inboxgen", stderr=subprocess.PIPE).communicate()
    assert "No module named 'inboxgen'" in errors
    return deployment
