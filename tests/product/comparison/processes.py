"""Runs the programs in a new process for each release, because a package adds listeners to SQLAlchemy's classes."""

import json
import os
import subprocess
import sys
from pathlib import Path

from inboxgen.targets.rendering.sync_variant import to_sync
from tests.product.comparison.packages import packages_folder
from tests.product.comparison.verdicts import Result
from tests.support.generated import ROOT, python_path
from tests.support.shared_folders import shared_folder
from tests.support.warm_start import warm

TIMEOUT_SECONDS = 400  # A program that hangs ends the comparison.


def results_of(release, url, name_pattern, variants, skipped, scratch):
    """Return the result of each program and variant, except the `skipped` pairs. `url` names an empty database."""
    packages = packages_folder(release, url.get_backend_name())
    sync_programs = shared_folder("comparison_programs", _derive_sync_programs)
    output = scratch / f"{release}.json"
    request = {"url": url.render_as_string(hide_password=False), "variants": variants, "skipped": skipped}
    process = subprocess.run(
        [sys.executable, "-m", "tests.product.comparison.worker", name_pattern, output],
        input=json.dumps(request),
        env=warm({**os.environ, "PYTHONPATH": python_path(packages, sync_programs, ROOT)}),
        text=True,
        capture_output=True,
        timeout=TIMEOUT_SECONDS,
    )
    assert process.returncode == 0, f"{release}:\n{process.stderr}"
    return {(program, variant): Result(*result) for program, variant, *result in json.loads(output.read_text())}


def _derive_sync_programs(folder):
    target = folder / "sync_programs"
    target.mkdir()
    for module in Path(__file__).with_name("programs").glob("*.py"):
        (target / module.name).write_text(to_sync(module.read_text()))
