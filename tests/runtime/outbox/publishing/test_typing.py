"""`publish` accepts only the published classes under `mypy --strict`, also when one is a Pydantic model."""

import re
import shutil
import subprocess
import sys

import pytest

from tests.support.generated import ROOT, package_sources
from tests.support.mypy_cache import copy_library_cache

EXAMPLE = ROOT / "examples" / "two_services"
CALLS = """\
from pydantic import BaseModel
from sqlalchemy.orm import Session

from contracts import Credited
from orders_inbox import Paid, publish


class Lookalike(BaseModel):
    account: str
    cents: int


def calls(session: Session) -> None:
    publish(session, Credited(account="a", cents=1))
    publish(session, Lookalike(account="a", cents=1))
    publish(session, Paid(account="a", cents=1))
"""


@pytest.mark.tier("slow")
def test_mypy_reports_only_the_wrong_classes(tmp_path):
    pytest.importorskip("mypy")
    sources = package_sources((EXAMPLE / "orders.yaml").read_text())
    sources["handlers/credit.py"] = (EXAMPLE / "credit.py").read_text()
    for path, source in sources.items():
        target = tmp_path / "orders_inbox" / path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(source, encoding="utf-8")
    shutil.copy(EXAMPLE / "contracts.py", tmp_path)
    (tmp_path / "calls.py").write_text(CALLS)
    copy_library_cache(tmp_path / "cache")

    command = [sys.executable, "-m", "mypy", "--strict", "--cache-dir=cache", "calls.py", "orders_inbox/handlers"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert re.findall(r"error: (.*)", result.stdout) == [
        f'Argument 2 to "publish" has incompatible type "{name}"; expected "Credited"  [arg-type]'
        for name in ("Lookalike", "Paid")
    ], (result.stdout + result.stderr)
