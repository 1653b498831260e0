"""Install another version of a dependency, next to the one that the tests run on."""

import os
import subprocess
import sys

from tests.conftest import missing


def installed(config, name, requirement):
    """Return a directory with only `requirement` in it. It is kept in pytest's cache under `name`."""
    folder = config.cache.mkdir(name)
    if not any(folder.glob("*.dist-info")):
        pip = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--target", str(folder)]
        unpinned = {key: value for key, value in os.environ.items() if key != "PIP_CONSTRAINT"}
        done = subprocess.run([*pip, requirement], env=unpinned, capture_output=True, text=True)
        if done.returncode:
            missing(f"cannot install {requirement}: {done.stderr.strip()}")
    return folder
