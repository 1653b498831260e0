"""A virtual environment without the generator, and the running of tests in it."""

import os
import re
import subprocess
from contextlib import suppress
from dataclasses import dataclass
from multiprocessing import Pipe
from pathlib import Path

from tests.runtime.package.without_generator import remote_run
from tests.support.generated import ROOT, package_sources

# What the tests read from the checkout. The checkout itself must stay off the import path.
PROJECT_FILES = ("docs", "pyproject.toml", "tests")


@dataclass(frozen=True)
class Deployment:
    """A working directory with a virtual environment in `.venv`."""

    folder: Path

    @classmethod
    def create(cls, folder, python):
        subprocess.run([python, "-m", "venv", "--without-pip", folder / ".venv"], check=True)
        for name in PROJECT_FILES:
            (folder / name).symlink_to(ROOT / name)
        return cls(folder)

    @property
    def site_packages(self):
        (site_packages,) = self.folder.glob(".venv/lib/*/site-packages")
        return site_packages

    def start(self, *arguments, import_path="", **options):
        """Start the environment's Python, and return its process."""
        variables = {**os.environ, "PYTHONPATH": str(import_path)}
        command = [self.folder / ".venv/bin/python", *arguments]
        return subprocess.Popen(command, cwd=self.folder, env=variables, text=True, **options)

    def run_tests(self, *arguments, left_out, scratch, settings=""):
        """Run pytest, except for the cases whose name contains one of `left_out`, and return the specs that it used.

        This process renders each package, with `settings` added to its spec.
        """
        own_end, other_end = Pipe()
        with other_end:
            descriptor = other_end.fileno()
            pattern = "|".join(map(re.escape, left_out))
            options = ["--quiet", "--tb=short", f"--basetemp={scratch}", *arguments]
            process = self.start("-m", remote_run.__name__, str(descriptor), pattern, *options, pass_fds=[descriptor])
        specs = set()
        with process, own_end, suppress(EOFError):
            while True:
                spec, legacy = own_end.recv()
                specs.add(spec)
                own_end.send(package_sources(_with_settings(spec, settings), legacy))
        assert process.returncode == 0, "see pytest's report in the captured output"
        return specs


def _with_settings(spec, settings):
    """Add the settings to a spec. Their `runtime` replaces a copied runtime, and leaves a standalone package alone."""
    if "runtime:" in settings:
        if "runtime: none" in spec:
            return spec
        spec = spec.replace("runtime: copy\n", "")
    return f"{spec}\n{settings}"
