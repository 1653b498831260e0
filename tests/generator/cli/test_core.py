"""The folder `_core/`: what it holds, when it changes, and how the commands report it."""

import subprocess
import sys
from pathlib import Path

import pytest

from inboxgen.targets.package.core import RUNTIME, core_files
from tests.generator.cli.git import git
from tests.support.generated import ROOT
from tests.support.trees import text_files

SPEC = "inbox: orders\nruntime: copy\ndialects: [postgresql]\nconsumers: [credit]\nmigrations: none\n"
CORE = Path("orders_inbox/_core")


@pytest.fixture(autouse=True)
def first_run(tmp_path, monkeypatch, inboxgen):
    monkeypatch.chdir(tmp_path)
    Path("orders.yaml").write_text(SPEC)
    answer = inboxgen("new", "orders.yaml")
    assert answer.code == 0, answer.err
    return answer


def lines_about_core(output):
    return [line for line in output.splitlines() if "_core/" in line and ".lock" not in line]


def test_modules_are_copied_unchanged():
    modules = {path: text for path, text in text_files(CORE).items() if path.endswith(".py")}
    assert "claims/classifier.py" in modules
    assert modules == {path: (RUNTIME / path).read_text(encoding="utf-8") for path in modules}


def test_it_carries_the_whole_license():
    lines = (CORE / "__init__.py").read_text().splitlines()
    comments = "\n".join(line.removeprefix("#").strip() for line in lines if line.startswith("#"))
    assert (ROOT / "LICENSE").read_text().strip() in comments


def test_only_needed_modules_are_copied():
    assert {"mssql", "mysql", "postgresql", "sqlite"} & {path.stem for path in (CORE / "claims").iterdir()} == {
        "postgresql"
    }
    assert not {"brokers", "dead_letters", "worker", "caller"} & {path.name for path in CORE.iterdir()}
    assert not list(CORE.rglob("*_async.py"))


def test_imports_of_submodules_and_inside_functions_are_followed():
    copies = core_files({"a/b.py": "def load():\n    from .._core.claims import keys\n"})
    modules = [path for path in copies if path.endswith(".py")]
    assert modules == ["_core/__init__.py", "_core/claims/__init__.py", "_core/claims/keys.py"]


@pytest.mark.parametrize(
    "change",
    [
        "consumers: [credit, refund]",
        "consumers: {credit: {handles: Credit}}\nmessages: {Credit: {amount: int}}",
        "consumers: [credit]\ntable: {name: seen}",
        "consumers: [credit]\nkey: {tenant: ascii(20), number: bigint, source: digest}",
    ],
)
def test_names_and_keys_do_not_change_it(change, inboxgen):
    Path("other").mkdir()
    Path("other/orders.yaml").write_text(SPEC.replace("consumers: [credit]", change))
    answer = inboxgen("new", "other/orders.yaml")
    assert answer.code == 0, answer.err
    assert text_files("other" / CORE) == text_files(CORE)


def test_git_knows_that_it_is_generated():
    git("init", "--quiet")
    paths = [f"{CORE.as_posix()}/faults/postgresql.py", "orders_inbox/classifier.py"]
    output = git("check-attr", "linguist-generated", *paths)
    assert [line.rpartition(": ")[2] for line in output.splitlines()] == ["set", "unspecified"]


@pytest.mark.parametrize("command", [("check", "--select=ALL"), ("format", "--check", "--line-length=40")])
def test_ruff_leaves_it_alone(command):
    """pre-commit passes each file by name, with --force-exclude."""
    ruff = [sys.executable, "-m", "ruff", *command, "--no-cache", "--force-exclude"]
    assert subprocess.run([*ruff, CORE / "claims/classifier.py"], capture_output=True, check=False).returncode == 0
    assert subprocess.run([*ruff, "orders_inbox/models.py"], capture_output=True, check=False).returncode == 1


def test_new_reports_it_in_one_line(first_run, inboxgen):
    assert lines_about_core(first_run.out) == [f"create {CORE.as_posix()}/ ({len(text_files(CORE))} files)"]

    (CORE / "claims/classifier.py").unlink()
    assert lines_about_core(inboxgen("new", "orders.yaml").out) == [f"update {CORE.as_posix()}/ (1 file)"]


def test_moving_the_package_moves_it(inboxgen):
    count = len(text_files(CORE))
    Path("orders.yaml").write_text(f"{SPEC}package: moved\n")
    Path("moved/handlers").mkdir(parents=True)
    Path("orders_inbox/handlers/credit.py").rename("moved/handlers/credit.py")
    answer = inboxgen("new", "orders.yaml")
    assert lines_about_core(answer.out) == [
        f"create moved/_core/ ({count} files)",
        f"delete {CORE.as_posix()}/ ({count} files)",
    ]
    assert not CORE.exists()


def test_diff_shows_it_on_request(inboxgen):
    before = text_files(CORE)
    lines = before["claims/classifier.py"].count("\n") + before["claims/postgresql.py"].count("\n")
    (CORE / "claims/classifier.py").unlink()
    (CORE / "claims/postgresql.py").unlink()

    answer = inboxgen("diff", "orders.yaml")
    summary = f"{CORE.as_posix()}/: 2 files would change. Pass --core to show the changes.\n"
    assert (answer.code, answer.out) == (1, summary)
    stat = inboxgen("diff", "orders.yaml", "--stat").out
    assert stat == f" {CORE.as_posix()}/ | +{lines} -0\n 2 files changed, {lines} added, 0 removed\n"

    git("apply", "-", stdin=inboxgen("diff", "orders.yaml", "--core").out)
    assert text_files(CORE) == before


def test_git_apply_skips_the_summary(inboxgen):
    Path("orders_inbox/key.py").unlink()
    (CORE / "claims/classifier.py").unlink()
    git("apply", "-", stdin=inboxgen("diff", "orders.yaml").out)
    assert Path("orders_inbox/key.py").exists()


def test_an_edit_is_detected(inboxgen):
    module = CORE / "claims/classifier.py"
    module.write_text(module.read_text() + "EDITED = True\n")
    answer = inboxgen("check")
    assert answer.code == 3
    assert module.as_posix() in answer.out
    assert "R406" in answer.out


def test_check_reports_it_once(inboxgen):
    (CORE / "claims/classifier.py").unlink()
    (CORE / "claims/hold.py").unlink()
    answer = inboxgen("check")
    assert (answer.code, answer.out.splitlines()[-1]) == (1, "1 problem")
    assert answer.out.startswith(f"{CORE.as_posix()}: stale[S304]: this folder is out of date")


@pytest.mark.combine("path", "command")
@pytest.mark.parametrize("path", ["mine.py", "claims/hold/__init__.py"])
@pytest.mark.parametrize("command", [("check",), ("new", "orders.yaml", "--force")])
def test_a_foreign_module_is_rejected(path, command, inboxgen):
    (CORE / path).parent.mkdir(exist_ok=True)
    (CORE / path).write_text("")
    answer = inboxgen(*command)
    assert answer.code == 3
    assert f"{CORE.as_posix()}/{path}: error[R425]" in answer.out + answer.err
    assert (CORE / path).exists()


@pytest.mark.parametrize("spec_comment", ["", "# This makes `check` render the files.\n"])
def test_formatting_is_not_an_edit(spec_comment, inboxgen):
    before = text_files(CORE)
    formatter = [sys.executable, "-m", "ruff", "format", "--isolated", "--no-cache", "--line-length=120", CORE]
    subprocess.run(formatter, check=True, capture_output=True)
    assert text_files(CORE) != before
    Path("orders.yaml").write_text(SPEC + spec_comment)
    assert inboxgen("check").code == 0
