"""Run Git without a shell."""

import shutil
import subprocess

from tests.conftest import missing


def git(*arguments: str, stdin: str = "") -> str:
    """Run Git in the working directory, and return its output. Line endings are not converted on any system."""
    program = shutil.which("git") or missing("git is not installed")
    return subprocess.check_output([program, "-c", "core.autocrlf=false", *arguments], input=stdin.encode()).decode()
