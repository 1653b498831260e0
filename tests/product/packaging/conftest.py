import os
import re
import shutil
import sys
from pathlib import Path

import pytest

from tests.product.packaging.tools import run

ROOT = Path(__file__).parents[3]
PAGES = ("README.md", "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md")
SOURCES = ("inboxgen", "templates", "docs", "pyproject.toml", "LICENSE", *PAGES)
UV_VARIABLES_BY_PIP_SETTING = {"index-url": "UV_DEFAULT_INDEX", "cert": "SSL_CERT_FILE"}


@pytest.fixture(scope="module")
def checkout(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Copy the published files, so that building does not modify the checkout."""
    folder = tmp_path_factory.mktemp("checkout")
    for name in SOURCES:
        source = ROOT / name
        if source.is_dir():
            shutil.copytree(source, folder / name, ignore=shutil.ignore_patterns("__pycache__"))
        elif source.exists():
            shutil.copy(source, folder)
    return folder


@pytest.fixture(scope="module")
def shell():
    """Return a function that runs a command line in a folder. pip and uv install into that folder's `.venv`."""
    pytest.importorskip("uv")
    variables = {
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "PIP_COMPILE": "0",
        "UV_HTTP_TIMEOUT": "300",
        "UV_PYTHON": sys.executable,
    }
    # uv does not read pip's configuration. Environment variables, listed as ":env:", must be applied last.
    settings = run([sys.executable, "-m", "pip", "config", "list"], ROOT)
    for _, name, value in sorted(re.findall(r"(?m)^(.+)\.(index-url|cert)='(.*)'$", settings), reverse=True):
        variables[UV_VARIABLES_BY_PIP_SETTING[name]] = value

    def run_line(line, folder, **extra_variables):
        return run(["sh", "-ec", line], folder, PIP_PYTHON=str(folder / ".venv"), **(variables | extra_variables))

    return run_line
