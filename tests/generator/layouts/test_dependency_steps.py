"""The first `new` compares a project's requirements and lock file with what the generated code needs."""

import re

import pytest

from tests.generator.layouts.applications import repository

SPEC = "inbox: orders\nruntime: none\ndialects: [sqlite]\nconsumers: [credit]\n"
UPGRADE = "upgrade SQLAlchemy from {} to 2.0.23 or later"


def lock(*versions, name="SQLAlchemy"):
    return "".join(f"[[package]]\nversion = {version!r}\nname = {name!r}\n" for version in versions)


def steps(folder, files):
    output = repository(folder, files).generate(spec=f"{SPEC}migrations: none\n")
    return re.findall("in your dependencies, (.*)", output)


@pytest.mark.parametrize(
    ("constraint", "shown"),
    [
        *((older, older) for older in ("<2", "<2.0.23", "<=2.0.22", "~=1.4")),
        ("[asyncio] >=1.4, <2  # for now", "<2"),
        ("==1.4.*", "1.4.*"),
        ("==2.0.9 --hash=sha256:00", "2.0.9"),
        ("==2.0.9 ; python_version >= '3.9' \\\n  --hash=sha256:00", "2.0.9"),
        *((allowed, None) for allowed in ("<=2.0.23", "==2.0.*", "~=2.1", ">=2.1,<3", "!=2.0.23")),
        *((unclear, None) for unclear in ("==${VERSION}", "===old", " @ file:///sqlalchemy")),
    ],
)
def test_a_range_gets_a_step_if_it_allows_only_older_versions(tmp_path, constraint, shown):
    assert steps(tmp_path, {"requirements.txt": f"sqlalchemy{constraint}"}) == (
        [UPGRADE.format(shown)] if shown else []
    )


@pytest.mark.parametrize(
    ("requirement", "name", "versions", "shown"),
    [
        ("sqlalchemy>=2", "uv.lock", ["2.0.9"], "2.0.9"),
        ("sqlalchemy", "poetry.lock", ["2.0.9"], "2.0.9"),
        ("sqlmodel", "pdm.lock", ["2.0.9"], "2.0.9"),
        ("sqlalchemy<2", "uv.lock", ["2.0.40"], "<2"),
        ("sqlalchemy>=2.0.40", "uv.lock", ["2.0.9"], None),
        ("sqlalchemy", "uv.lock", ["2.0.40", "2.0.9"], None),
    ],
)
def test_a_locked_version_counts_if_the_requirements_allow_it(tmp_path, requirement, name, versions, shown):
    assert steps(tmp_path, {"requirements.txt": requirement, name: lock(*versions)}) == (
        [UPGRADE.format(shown)] if shown else []
    )


@pytest.mark.parametrize("text", [lock("2.0.9") + "<<<<<<<", "package = 1", "package = [1, {}]", lock("old", 1)])
def test_an_invalid_lock_file_gives_no_step(tmp_path, text):
    assert steps(tmp_path, {"requirements.txt": "sqlalchemy", "uv.lock": text}) == []


@pytest.mark.parametrize(
    ("files", "is_missing"),
    [
        ({"requirements.txt": "sqlalchemy"}, True),
        ({"requirements.txt": "Alembic"}, False),
        ({"requirements.txt": "sqlalchemy", "uv.lock": lock("1.14", name="alembic")}, False),
    ],
)
def test_a_new_alembic_environment_needs_alembic_in_the_project(tmp_path, files, is_missing):
    output = repository(tmp_path, files).generate("--init-alembic", spec=SPEC)
    assert ("in your dependencies, add alembic" in output) == is_missing
