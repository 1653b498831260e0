from collections.abc import Callable
from pathlib import Path

import pytest

from inboxgen.pipeline.flags import Flags
from inboxgen.pipeline.planning import prepare
from inboxgen.pipeline.workspace import open_workspace
from inboxgen.repository.plan.planner import Plan
from tests.support import fake_product

Planner = Callable[..., Plan]


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Change into a repository with an Alembic environment and a spec."""
    fake_product.use(monkeypatch)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "orders.yaml").write_text(fake_product.SPEC)
    (tmp_path / "alembic.ini").write_text(fake_product.INI)
    (tmp_path / "migrations" / "versions").mkdir(parents=True)
    (tmp_path / "migrations" / "versions" / "README").touch()
    (tmp_path / "migrations" / "env.py").write_text("# Includes the package under each name: orders_inbox, orders.\n")
    return tmp_path


@pytest.fixture
def planned(project: Path) -> Planner:
    """Provide a function that plans a run of `new`."""

    def plan(**flags: object) -> Plan:
        return prepare(open_workspace("orders.yaml"), Flags(**flags))[1]

    return plan
