"""A flat setuptools project builds with the lines that the deployment guide gives."""

import re
import subprocess
import zipfile

import pytest

from tests.generator.repository.applications import repository
from tests.support.pages import section

pytestmark = pytest.mark.tier("slow")

SECTION = section("operations.md", "What to put in an image")
SPEC = "dialects: [sqlite]\nkey: {event_id: string(255)}\nconsumers: [credit]\n"
PYPROJECT = """[build-system]
requires = ["setuptools"]
build-backend = "setuptools.build_meta"

[project]
name = "shop"
version = "1"
"""


@pytest.fixture(scope="module")
def isolated_python():
    """Provide an environment that has only setuptools, like the one that pip creates for each build."""
    with pytest.importorskip("build.env").DefaultIsolatedEnv() as environment:
        environment.install(["setuptools"])
        yield environment.python_executable


def build_wheel(python, root):
    command = [python, "-P", "-c", "from setuptools import build_meta; build_meta.build_wheel('dist')"]
    return subprocess.run(command, cwd=root, capture_output=True, text=True, timeout=300, check=False)


@pytest.mark.parametrize(
    ("code", "settings", "listed"),
    [
        ("shop/__init__.py", "migrations: none\n", "golden"),
        ("shop/__init__.py", "package: orders_inbox\ngolden: tests/golden\n", "migrations"),
        ("app.py", "", "migrations"),
    ],
    ids=["golden", "migrations", "top-level module"],
)
def test_the_wheel_has_the_application_and_the_inbox(isolated_python, tmp_path, code, settings, listed):
    tree = repository(tmp_path, {"pyproject.toml": PYPROJECT, code: "import sqlalchemy\n"})
    tree.generate("--init-alembic", spec=SPEC + settings)
    failed = build_wheel(isolated_python, tmp_path)
    (error,) = re.findall("If setuptools reports `(.*?)`", SECTION)
    assert re.search(f"{error}.*'{listed}'", failed.stdout + failed.stderr), failed.stdout + failed.stderr

    packages, module = (f"{table}\n{line}\n" for line, table in re.findall("write `(.*?)` under `(.*?)`", SECTION))
    lines = packages + module if code == "app.py" else packages
    (tmp_path / "pyproject.toml").write_text(f"{PYPROJECT}\n{lines}")
    built = build_wheel(isolated_python, tmp_path)
    assert built.returncode == 0, built.stdout + built.stderr

    (wheel,) = tmp_path.glob("dist/*.whl")
    with zipfile.ZipFile(wheel) as archive:
        shipped = {name for name in archive.namelist() if ".dist-info/" not in name}
    package = (tmp_path / tree.inbox().package).rglob("*.py")
    modules = {code, *(path.relative_to(tmp_path).as_posix() for path in package)}
    assert {name for name in shipped if not name.endswith("py.typed")} == modules
