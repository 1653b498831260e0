"""Run one of the README's commands in this system's shell: python .ci/readme.py {"main job",tests}."""

import argparse
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", choices=("main job", "tests"))
    name = parser.parse_args().name
    page, marker = ("CONTRIBUTING.md", f"{name} on Windows") if sys.platform == "win32" else ("README.md", name)

    _, after_marker = (ROOT / page).read_text(encoding="utf-8").split(f"<!-- {marker} -->")
    _language, *commands = after_marker.split("```")[1].splitlines()
    for command in commands:
        if exit_code := subprocess.call(command, shell=True, cwd=ROOT):
            return exit_code
    return 0


if __name__ == "__main__":
    sys.exit(main())
