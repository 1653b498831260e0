"""Provide a virtual environment that has the runtime, but neither the generator nor the libraries that it needs."""

import re
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from tests.runtime.without_generator.deployments import Deployment
from tests.support.library import install_runtime

GENERATOR_FILES = re.compile(r"inboxgen|^(alembic|black|jinja2|ruff|sqlglot|tomlkit)\b", re.IGNORECASE)


@pytest.fixture(scope="session")
def deployment(tmp_path_factory):
    deployment = Deployment.create(tmp_path_factory.mktemp("deployment"), sys.executable)
    for installed in Path(sysconfig.get_path("purelib")).iterdir():
        if not GENERATOR_FILES.search(installed.name):
            (deployment.site_packages / installed.name).symlink_to(installed)
    install_runtime(deployment.site_packages)

    _, errors = deployment.start("-c", "import inboxgen", stderr=subprocess.PIPE).communicate()
    assert "No module named 'inboxgen'" in errors
    return deployment
