"""Generate some examples into build/examples, then run ruff and mypy on them.

Run: python -m tests.product.examples.lint smallest async_api path/to/spec.yaml
"""

import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path

from inboxgen.spec import load
from tests.support.library import runtime_folder
from tests.support.trees import SPEC_PATHS, SPECS, generate

RULES = "E4,E7,E9,F,I,UP,B,SIM,RUF"
OUTPUT = SPECS.parent / "build" / "examples"


def main() -> int:
    """Return 1 if either tool reports a problem."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("specs", nargs="+", help="the name of an example, or the path of a spec")
    parser.add_argument("--no-mypy", action="store_true", help="run only ruff")
    arguments = parser.parse_args()
    exit_codes = []
    sources = []
    for name in arguments.specs:
        spec = Path(name) if name.endswith(".yaml") else SPEC_PATHS[name]
        inbox = load(spec)
        folder = OUTPUT / spec.stem
        shutil.rmtree(folder, ignore_errors=True)
        # Otherwise the specs of this repository would count as the same project's.
        subprocess.run(["git", "init", "--quiet", folder], check=True)
        generate(spec.read_bytes(), spec.name, folder)
        options = ["--isolated", "--no-cache", "--no-respect-gitignore", f"--select={RULES}"]
        options += [f"--target-version=py3{inbox.python[1]}", f"--config=src=['{inbox.package.parent}']"]
        exit_codes.append(subprocess.call([sys.executable, "-m", "ruff", "check", *options], cwd=folder))
        sources += [folder / inbox.package, *folder.glob("tests/*.py"), *folder.glob("migrations/versions/*.py")]
    if sources and not arguments.no_mypy:
        mypy = [sys.executable, "-m", "mypy", "--strict", "--config-file="]
        environment = os.environ | {"MYPYPATH": str(runtime_folder())}
        exit_codes.append(subprocess.call([*mypy, *sources], cwd=OUTPUT, env=environment))
    return int(any(exit_codes))


if __name__ == "__main__":
    sys.exit(main())
