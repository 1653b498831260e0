"""Run packaging tools outside the checkout, and read what they build."""

import os
import subprocess
import zipfile
from pathlib import Path

from tests.support.warm_start import STARTUP

PYPROJECT = '[project]\nname = "shop"\nversion = "1"\nrequires-python = ">=3.11"\n'
COMMIT = "git add . && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm Test"


def run(command: list[str | Path], cwd: Path, **variables: str) -> str:
    unset = ("PYTHONHOME", "PYTHONDONTWRITEBYTECODE")
    environment = {key: value for key, value in os.environ.items() if key not in unset}
    # This folder has no package. It shares compiled modules, or each new environment would compile its libraries.
    environment["PYTHONPATH"] = str(STARTUP)
    done = subprocess.run(
        list(map(str, command)), cwd=cwd, env=environment | variables, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def contents(wheel: Path) -> dict[str, bytes]:
    with zipfile.ZipFile(wheel) as archive:
        return {name: archive.read(name) for name in archive.namelist()}
