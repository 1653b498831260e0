import errno
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from inboxgen.cli.output import has_color
from inboxgen.diagnostics.report import Exit
from tests.generator.cli.conftest import Run
from tests.support.printed import run_printed
from tests.support.trees import SPEC_PATHS, files

COMMAND = [sys.executable, "-m", "inboxgen"]


def test_help_lists_every_subcommand_and_imports_nothing_heavy(inboxgen: Run) -> None:
    program = (
        "import sys; from inboxgen.cli import run; run(['--help']); "
        "print([each for each in ('sqlalchemy', 'jinja2', 'black', 'sqlglot', 'pydantic', 'yaml', 'alembic', "
        "'inboxgen.repository.plan.planner', 'inboxgen.spec', 'inboxgen.cli.commands.new') if each in sys.modules])"
    )
    answer = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert answer.stdout.splitlines()[-1] == "[]"
    for verb in ("init", "new", "regenerate", "diff", "check", "schema", "explain"):
        assert f"\n  {verb} " in answer.stdout
        assert inboxgen(verb, "--help").code == 0


def test_new_imports_the_formatters_only_on_a_cache_miss(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program = (
        "import sys; from inboxgen.cli import run; assert run(['new', 'smallest.yaml', '--init-alembic']) == 0; "
        "print([each for each in ('black', 'ruff', 'sqlglot', 'alembic') if each in sys.modules])"
    )
    monkeypatch.setenv("INBOXGEN_CACHE_DIR", str(tmp_path / "cache"))
    for name, imported in (("cold", "['black', 'ruff']"), ("warm", "[]")):
        folder = tmp_path / name
        folder.mkdir()
        shutil.copy(SPEC_PATHS["smallest"], folder)
        answer = subprocess.run([sys.executable, "-c", program], cwd=folder, capture_output=True, text=True, check=True)
        assert answer.stdout.splitlines()[-1] == imported
    assert files(tmp_path / "cold") == files(tmp_path / "warm")


def test_version(inboxgen: Run) -> None:
    answer = inboxgen("--version")
    assert answer.code == 0
    assert answer.out.startswith("inboxgen ")


@pytest.mark.parametrize("arguments", [["nwe", "x"], ["new"], ["new", "--frce", "x"], ["check", "--format", "xml"]])
def test_usage_error_exits_with_2(inboxgen: Run, arguments: list[str]) -> None:
    answer = inboxgen(*arguments)
    assert (answer.code, answer.out) == (2, "")
    assert "Error: " in answer.err


def test_a_mistyped_subcommand_or_option_gets_a_suggestion(inboxgen: Run) -> None:
    assert "Did you mean 'regenerate'?" in inboxgen("regenrate").err
    assert "--force" in inboxgen("new", "--frce", "x").err


def test_an_internal_error_exits_70_and_saves_the_traceback(
    project: Path, inboxgen: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(project))
    monkeypatch.setattr("inboxgen.pipeline.loading.load_tolerating", lambda *arguments: 1 / 0)
    answer = inboxgen("new", "orders.yaml")
    assert answer.code == 70
    assert "internal error" in answer.err
    assert "Traceback" not in answer.err
    (written,) = project.glob("inboxgen-*.txt")
    assert str(written) in answer.err
    assert "ZeroDivisionError" in written.read_text()


def test_interrupt_exits_with_130(project: Path, inboxgen: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*arguments: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("inboxgen.pipeline.loading.load_tolerating", interrupt)
    answer = inboxgen("new", "orders.yaml")
    assert (answer.code, answer.out) == (130, "")
    assert "Traceback" not in answer.err


@pytest.mark.parametrize("arguments", [["schema"], ["--help"]])
def test_a_broken_pipe_prints_no_error(arguments: list[str]) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    process = subprocess.run([*COMMAND, *arguments], stdout=writer, stderr=subprocess.PIPE, text=True, check=False)
    os.close(writer)
    assert (process.returncode, process.stderr) == (Exit.BROKEN_PIPE, "")


def test_a_windows_error_is_not_taken_for_a_broken_pipe(project, inboxgen, monkeypatch):
    def fail(*arguments):
        raise OSError(errno.EINVAL, "This program is blocked by group policy", None, 1260)

    monkeypatch.setattr("inboxgen.pipeline.loading.load_tolerating", fail)
    answer = inboxgen("new", "orders.yaml")
    assert (answer.code, answer.err) == (Exit.REJECTED, "inboxgen: This program is blocked by group policy\n")


def test_completion_offers_subcommands_and_options() -> None:
    def complete(words: str, position: int) -> list[str]:
        environment = os.environ | {
            "_INBOXGEN_COMPLETE": "bash_complete",
            "COMP_WORDS": words,
            "COMP_CWORD": str(position),
        }
        answer = subprocess.run(COMMAND, env=environment, capture_output=True, text=True, check=True)
        return answer.stdout.split()

    assert complete("inboxgen re", 1) == ["plain,regenerate"]
    assert "plain,--init-alembic" in complete("inboxgen new --i", 2)
    assert complete("inboxgen new or", 2) == ["file,or"]
    assert "plain,R404" in complete("inboxgen explain r4", 2)


@pytest.mark.parametrize(("variable", "value"), [("NO_COLOR", "1"), ("TERM", "dumb")])
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: pseudo-terminals")
def test_color_needs_a_terminal_and_can_be_disabled(monkeypatch: pytest.MonkeyPatch, variable: str, value: str) -> None:
    main, terminal = os.openpty()
    with os.fdopen(terminal, "w") as stream:
        monkeypatch.setattr(sys, "stdout", stream)
        monkeypatch.setenv("TERM", "xterm")
        monkeypatch.delenv("NO_COLOR", raising=False)
        assert has_color()
        monkeypatch.setenv(variable, value)
        assert not has_color()
    os.close(main)


def test_init_writes_a_spec_that_is_never_overwritten(
    tmp_path: Path, inboxgen: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    answer = inboxgen("init", "payments.yaml")
    assert (answer.code, answer.out) == (0, "create payments.yaml\n")
    assert "inboxgen new payments.yaml" in answer.err
    (tmp_path / "payments.yaml").write_text("mine\n")
    answer = inboxgen("init", "payments.yaml")
    assert (answer.code, answer.out) == (3, "")
    assert (tmp_path / "payments.yaml").read_text() == "mine\n"
    assert inboxgen("init", "no/folder.yaml").code == 3


@pytest.mark.parametrize("name", ["payments.yaml", "my-orders.yaml", "7.yaml", "über.yaml"])
def test_starter_spec_is_valid(tmp_path: Path, inboxgen: Run, name: str) -> None:
    from inboxgen.spec import load

    assert inboxgen("init", str(tmp_path / name)).code == 0
    inbox = load(tmp_path / name)
    assert [str(dialect) for dialect in inbox.dialects] == ["postgresql", "sqlite"]


def test_the_schema_is_json(inboxgen: Run) -> None:
    import json

    assert json.loads(inboxgen("schema").out)["title"]


def test_every_code_about_the_repository_is_explained(inboxgen: Run) -> None:
    from inboxgen.repository.diagnostics import CODES

    for code in (*CODES, "R401", "R402", "R413"):
        assert inboxgen("explain", code).out.startswith(f"# {code}: ")
    assert inboxgen("explain", "r404").code == 0


def test_an_unknown_code_gets_a_suggestion(inboxgen: Run) -> None:
    answer = inboxgen("explain", "R4O4")
    assert answer.code == 2
    assert "Did you mean R424, R414, R404?" in answer.err
    assert "Topics:" in run_printed(inboxgen("explain", "zzz").err.splitlines()[-1], "inboxgen explain")


@pytest.mark.parametrize("name", ["help", "version"])
def test_help_and_version_point_to_their_options(inboxgen: Run, name: str) -> None:
    answer = inboxgen(name)
    assert answer.code == 2
    assert f"Did you mean '--{name}'?" in answer.err
