"""`new --configure` edits env.py and the lint settings."""

import subprocess
import sys
import tomllib

import pytest
from ruff.__main__ import find_ruff_bin

from inboxgen.repository.configure.edits import add_metadata
from tests.generator.repository.applications import ENV, WITH_RUNTIME, repository

CONFIGURE = "context.configure(tag='é', target_metadata=Base.metadata)\n"


def test_edits_are_made_once_and_leave_only_the_handlers_to_lint(tmp_path):
    settings = "[tool.ruff]\nextend-exclude = ['db']  # Keep this.\n[tool.coverage.report]\n"
    files = {"pyproject.toml": settings, "db/env.py": ENV + CONFIGURE}
    tree = repository(tmp_path, files)

    def contents():
        return {name: (tmp_path / name).read_text(encoding="utf-8") for name in files}

    tree.generate(spec=WITH_RUNTIME)
    assert "update db/env.py\nupdate pyproject.toml\n" in tree.generate("--configure", "--dry-run", spec=WITH_RUNTIME)
    assert contents() == files
    assert "Next" not in tree.generate("--configure", spec=WITH_RUNTIME)
    edited = contents()
    assert "(tag='é', target_metadata=with_orders_inbox(Base.metadata))" in edited["db/env.py"]
    assert "# Keep this." in edited["pyproject.toml"]
    assert "orders_inbox/_core/**" in tomllib.loads(edited["pyproject.toml"])["tool"]["coverage"]["run"]["omit"]
    checked = subprocess.check_output([find_ruff_bin(), "check", "--show-files"], cwd=tmp_path, text=True)
    expected = [tmp_path / "pyproject.toml", *tmp_path.glob("orders_inbox/handlers/*.py")]
    assert set(checked.splitlines()) == set(map(str, expected))
    tree.generate("--configure", spec=WITH_RUNTIME)
    assert contents() == edited
    assert tree.inboxgen("check").code == 0


def test_environment_still_passes_the_projects_ruff(tmp_path):
    script = f"{ENV}\ncontext.configure(target_metadata=Base.metadata)\n"
    settings = "line-length = 60\nlint.select = ['I']\n"
    tree = repository(tmp_path, {"ruff.toml": settings, "db/env.py": script})

    def ruff(*arguments):
        subprocess.run([find_ruff_bin(), *arguments, "--no-cache", "db/env.py"], cwd=tmp_path, check=True)

    ruff("check", "--fix")
    ruff("format")
    assert "update db/env.py" in tree.generate("--configure", spec=WITH_RUNTIME)
    ruff("check")
    ruff("format", "--check")


@pytest.mark.parametrize(
    "setting", ["", "force-exclude = '^/old/'\n", "force-exclude = '''\n^/old/  # Vendored.\n'''\n"]
)
def test_project_still_passes_its_black(tmp_path, setting):
    call = "context.configure(connection=connection, target_metadata=Base.metadata, tag=None)\n"
    files = {"pyproject.toml": f"[tool.black]\nline-length = 100\n{setting}", "db/env.py": ENV + call}
    tree = repository(tmp_path, files | ({"old/code.py": "unformatted=1"} if setting else {}))

    def black(*arguments):
        return subprocess.run(
            [sys.executable, "-m", "black", *arguments, "."], cwd=tmp_path, capture_output=True, text=True, check=False
        )

    black()
    assert "pyproject.toml [tool.black]: " in tree.generate(spec=WITH_RUNTIME)
    tree.generate("--configure")
    assert "pyproject.toml" not in tree.generate("--configure", spec=WITH_RUNTIME + "uniqueness: alternate-key\n")
    checked = black("--diff", "--check")
    assert checked.returncode == 0, checked.stdout
    (tmp_path / "orders_inbox/handlers/credit.py").write_text("unformatted=1")
    assert "credit.py" in black("--check").stderr


@pytest.mark.tier("slow")
def test_isort_skips_the_generated_files_only(tmp_path):
    isort = pytest.importorskip("isort")
    repository(tmp_path, {"pyproject.toml": "[tool.isort]\nprofile = 'google'\n", "db/env.py": ENV}).generate(
        "--configure", spec=WITH_RUNTIME
    )
    settings = isort.Config(settings_path=str(tmp_path))
    checked = {path for path in tmp_path.rglob("*.py") if not settings.is_skipped(path)}
    assert checked == {tmp_path / "db/env.py", *tmp_path.glob("orders_inbox/handlers/*.py")}


@pytest.mark.parametrize("indent", ["  ", "    ", "\t"])
@pytest.mark.parametrize("setting", ["", "extend-exclude = []\n", 'extend-exclude = [\n{indent}"old",\n]\n'])
def test_toml_arrays_follow_the_files_indentation(tmp_path, indent, setting):
    text = f'[project]\ndependencies = [\n{indent}"sqlalchemy",\n]\n\n[tool.ruff]\n{setting.format(indent=indent)}'
    repository(tmp_path, {"pyproject.toml": text, "db/env.py": ENV}).generate("--configure", spec=WITH_RUNTIME)
    edited = (tmp_path / "pyproject.toml").read_text()
    items = tomllib.loads(edited)["tool"]["ruff"]["extend-exclude"]
    assert "tests/test_orders_inbox.py" in items
    assert edited.endswith("extend-exclude = [\n" + "".join(f'{indent}"{item}",\n' for item in items) + "]\n")


@pytest.mark.parametrize("rest", ["context.configure(target_metadata=other)", "sys.path.append('src')", "invalid("])
def test_unusual_environment_is_not_edited(rest):
    script = ENV + CONFIGURE + rest
    assert add_metadata(script, "orders_inbox") == script


@pytest.mark.parametrize(
    ("text", "section"),
    [
        pytest.param("[tool]\ncoverage.report.fail_under = 90\nmypy.strict = true\n", "coverage", id="dotted keys"),
        pytest.param(
            "[tool.coverage.report]\nfail_under = 90\n[tool.mypy]\nstrict = true\n[tool.coverage.html]\ntitle = 'x'\n",
            "coverage",
            id="separated tables",
        ),
        pytest.param("[tool.mypy]\nstrict = true\n[tool.ruff]\n[tool.fit]\nlimit = nan\n", "ruff", id="nan"),
    ],
)
def test_an_edit_changes_only_the_exclusion_or_is_left_to_the_user(tmp_path, text, section):
    output = repository(tmp_path, {"pyproject.toml": text, "db/env.py": ENV}).generate("--configure", spec=WITH_RUNTIME)
    before, after = (
        tomllib.loads(version, parse_float=str)["tool"] for version in (text, (tmp_path / "pyproject.toml").read_text())
    )
    added = after[section].pop("run", None) or after[section].pop("extend-exclude", None)
    assert after == before
    assert ("update pyproject.toml" in output) == bool(added)
    assert bool(added) != ("[tool.coverage.run]" in output)


def test_a_regular_expression_of_several_lines_gains_one_line(tmp_path):
    text = "[tool.black]\nforce-exclude = '''\n^/legacy/  # old code\n'''\n"
    repository(tmp_path, {"pyproject.toml": text, "db/env.py": ENV}).generate("--configure", spec=WITH_RUNTIME)
    lines = (tmp_path / "pyproject.toml").read_text().splitlines()
    assert lines.pop(3).startswith("|^/(orders_inbox/")
    assert lines == text.splitlines()
