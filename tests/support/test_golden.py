import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.golden import Golden


def test_changed_missing_and_extra_files_are_detected(tmp_path: Path) -> None:
    Golden(True, tmp_path).check("case", {"a": "1\r\n", "b/c": "2\n"})
    golden = Golden(False, tmp_path)
    golden.check("case", {"a": "1\r\n", "b/c": "2\n"})
    for produced in ({"a": "1\n", "b/c": "2\n"}, {"a": "1\r\n"}, {"a": "1\r\n", "b/c": "2\n", "d": ""}):
        with pytest.raises(AssertionError):
            golden.check("case", produced)


def test_an_update_removes_obsolete_files(tmp_path: Path) -> None:
    Golden(True, tmp_path).check("case", {"a": "1\n", "b/c/d": "2\n"})
    Golden(True, tmp_path).check("case", {"a": "3\n"})
    assert Golden(False, tmp_path).read("case") == {"a": "3\n"}
    assert not (tmp_path / "case/b").exists()


def test_an_update_selects_only_snapshot_tests(monkeypatch):
    monkeypatch.delenv("CI", raising=False)
    command = [sys.executable, "-m", "pytest", "--update-golden", "--collect-only", "-q", "tests/generator/spec"]
    output = subprocess.check_output(command, text=True, cwd=Path(__file__).parents[2])
    assert [line.partition("::")[2] for line in output.splitlines() if "::" in line] == ["test_diagnostics_snapshot"]


def test_an_update_is_rejected_in_ci(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CI", "true")
    command = [sys.executable, "-m", "pytest", "--update-golden", "--collect-only", "-q", __file__]
    refused = subprocess.run(command, capture_output=True, text=True, check=False, cwd=Path(__file__).parents[2])
    assert refused.returncode == pytest.ExitCode.USAGE_ERROR
    assert "refused in CI" in refused.stderr
