from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import pytest

from inboxgen.cli import run
from tests.support import fake_product


@dataclass(frozen=True)
class Answer:
    code: int
    out: str
    err: str


Run = Callable[..., Answer]


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Change into an empty repository that contains a spec."""
    fake_product.use(monkeypatch)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "orders.yaml").write_text(fake_product.SPEC)
    return tmp_path


@pytest.fixture
def inboxgen(capsys: pytest.CaptureFixture[str]) -> Run:
    """Run the command line in this process."""

    def call(*arguments: str) -> Answer:
        code = run(list(arguments))
        captured = capsys.readouterr()
        return Answer(code, captured.out, captured.err)

    return call
