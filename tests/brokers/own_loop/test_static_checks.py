"""The loops pass ruff and `mypy --strict`, against the packages that their specs generate."""

import os
import subprocess
import sys

import pytest

from tests.brokers.own_loop.harness import EXAMPLE

# aiokafka has no type information.
MYPY_CONFIG = """
[mypy]
[mypy-aiokafka.*]
ignore_missing_imports = True
"""


def test_the_example_passes_ruff():
    options = ["--no-cache", "--isolated", "--target-version=py311"]
    for command in (["check", "--select=E,F,UP,B,SIM,RUF,RET,W"], ["format", "--diff"]):
        subprocess.run([sys.executable, "-m", "ruff", *command, *options, *EXAMPLE.glob("*.py")], check=True)


def test_the_example_passes_strict_mypy(generate, mypy_cache, tmp_path):
    pytest.importorskip("faststream")
    (tmp_path / "mypy.ini").write_text(MYPY_CONFIG)
    packages = os.pathsep.join(str(generate(spec.read_text())) for spec in EXAMPLE.glob("*.yaml"))
    command = [sys.executable, "-m", "mypy", "--strict", f"--cache-dir={mypy_cache}", *EXAMPLE.glob("*.py")]

    subprocess.run(command, cwd=tmp_path, env=os.environ | {"MYPYPATH": packages}, check=True)
