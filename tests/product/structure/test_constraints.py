"""CI pins every dependency, so that another project's release cannot make it fail. `.ci/pin` writes the pins."""

import re
import tomllib
from itertools import chain

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tests.support.generated import ROOT

LINES = (ROOT / ".ci/constraints.txt").read_text().splitlines()


def test_the_file_has_only_names_and_versions():
    assert [line for line in LINES if not re.fullmatch(r"[a-z0-9-]+==[\w.]+", line)] == []


def test_every_requirement_is_pinned_to_a_version_that_it_allows():
    pins = dict(line.split("==") for line in LINES)
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text())
    project = settings["project"]
    groups = [settings["build-system"]["requires"], project["dependencies"], *project["optional-dependencies"].values()]
    for requirement in map(Requirement, chain(*groups)):
        version = pins.get(canonicalize_name(requirement.name))
        assert version and version in requirement.specifier, f"run .ci/pin for {requirement}"
