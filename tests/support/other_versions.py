"""Install other versions of dependencies, next to those that the tests run on."""

import os
import subprocess
import sys
import zlib

from tests.conftest import missing

OLDEST_PYTHON = "3.11"  # of a generated package


def oldest_python():
    """Return the oldest interpreter that runs generated code. It cannot import inboxgen."""
    find = [sys.executable, "-m", "uv", "python", "find", "--no-project", "--system", OLDEST_PYTHON]
    done = subprocess.run(find, capture_output=True, text=True)
    if done.returncode:
        missing(f"cannot find Python {OLDEST_PYTHON}: {done.stderr.strip()}")
    return done.stdout.strip()


def installed(config, name, *requirements, python=sys.executable):
    """Return a directory with `requirements` and their dependencies. It is kept in pytest's cache under `name`."""
    checksum = zlib.crc32(repr((python, sys.version, requirements)).encode())
    folder = config.cache.mkdir(f"{name}-{checksum:x}")
    if not any(folder.glob("*.dist-info")):
        pip = [sys.executable, "-m", "pip", "--python", python, "install", "--quiet", "--no-compile"]
        unpinned = {key: value for key, value in os.environ.items() if key != "PIP_CONSTRAINT"}
        done = subprocess.run([*pip, "--target", folder, *requirements], env=unpinned, capture_output=True, text=True)
        if done.returncode:
            missing(f"cannot install {' '.join(requirements)}: {done.stderr.strip()}")
    return folder
