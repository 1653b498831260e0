"""The first `new` compares a project's requirements and lock file with what the generated code needs."""

import re

import pytest

from tests.generator.repository.applications import repository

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


POETRY = "[tool.poetry.dependencies]\nSQLAlchemy = {}\n"


@pytest.mark.parametrize(
    ("name", "text", "shown"),
    [
        ("pyproject.toml", POETRY.format("'^1.4.46'"), "<2"),
        ("pyproject.toml", POETRY.format("{version = '~1.4', extras = ['asyncio']}"), "<1.5"),
        ("pyproject.toml", POETRY.format("'1.4.46'"), "1.4.46"),
        ("pyproject.toml", POETRY.format("'^2.0.1'"), None),
        ("pyproject.toml", POETRY.format("'^1.4 || ^2'"), None),
        ("Pipfile", "[packages]\nsqlalchemy = '~=1.4'\n", "~=1.4"),
        ("setup.py", "setup(install_requires=['flask', 'SQLAlchemy[asyncio]>=1.4, <2'])", "<2"),
        ("setup.py", "setup(install_requires=['Flask-SQLAlchemy<2'])  # 'sqlalchemy<2'", None),
        ("setup.cfg", "[options]\ninstall_requires =\n    sqlalchemy<2\n", "<2"),
        ("functions/credit/requirements.txt", "boto3\nSQLAlchemy==1.4.46\n", "1.4.46"),
    ],
)
def test_a_pin_in_another_format_or_place_gets_a_step_that_names_its_file(tmp_path, name, text, shown):
    assert steps(tmp_path, {name: text}) == ([f"{UPGRADE.format(shown)} (see {name})"] if shown else [])


def test_a_subdirectory_does_not_count_if_the_project_declares_sqlalchemy(tmp_path):
    assert steps(tmp_path, {"requirements.txt": "sqlalchemy", "legacy/requirements.txt": "sqlalchemy<2"}) == []
